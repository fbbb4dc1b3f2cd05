/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Waiting for a topic whose broker is away, for KBROKER_OPEN_WAIT. */
#ifndef _KB_LIB_COMEBACK_H
#define _KB_LIB_COMEBACK_H

#include <errno.h>
#include <stdbool.h>
#include <stdint.h>

/* The time between two tries to open a topic, and between two looks whether its broker runs */
#define KBL_COMEBACK_MS	200
#define KBL_WATCH_MS	500

/**
 * struct kbl_comeback - a topic that is opened again and again; set the names, and zero the rest
 * @mount: where the devices are; NULL for the default
 * @topic: its name
 * @id: its id, from the first open
 * @known: @id is set
 * @refused_at: since when a running broker refuses the open; 0 if it does not
 */
struct kbl_comeback {
	const char *mount;
	const char *topic;
	uint8_t id[16];
	bool known;
	int64_t refused_at;
};

/** kbl_is_gone() - whether an open has failed with @err for lack of the topic or its broker */
static inline bool kbl_is_gone(int err)
{
	return err == -ENOENT || err == -ENODEV || err == -ENXIO;
}

/** kbl_broker_runs() - whether @mount, or the default for NULL, shows a running broker */
bool kbl_broker_runs(const char *mount);

/** kbl_device_ended() - whether the topic or the broker of the device @fd is gone, or overdue */
bool kbl_device_ended(int fd);

/** kbl_device_paused() - whether the device @fd waits for a broker that is restarting */
bool kbl_device_paused(int fd);

/** kbl_comeback_ready() - -EAGAIN if an open might wait in the kernel for a restart; else 0 */
int kbl_comeback_ready(const struct kbl_comeback *cb);

/** kbl_comeback_match() - 0 if the device @fd is of the same topic as the first; else -ENODEV */
int kbl_comeback_match(struct kbl_comeback *cb, int fd);

/** kbl_comeback_open() - kbl_node_open() and kbl_comeback_match() */
int kbl_comeback_open(struct kbl_comeback *cb, const char *node, int flags, uint32_t format);

/**
 * kbl_comeback_judge() - decide whether an attempt to open the topic is worth repeating
 * @cb: the topic
 * @ret: the result of the attempt; a negative errno if it has failed
 *
 * Return: -EAGAIN to try again after KBL_COMEBACK_MS; -ENODEV if the topic is gone; or @ret.
 */
int kbl_comeback_judge(struct kbl_comeback *cb, int ret);

/** kbl_comeback_try() - open "all" in the batch format; returns as kbl_comeback_judge() */
int kbl_comeback_try(struct kbl_comeback *cb, int flags);

/** kbl_comeback_wait() - repeat kbl_comeback_try() while it is -EAGAIN; -EINTR after a signal */
int kbl_comeback_wait(struct kbl_comeback *cb, int flags);

#endif /* _KB_LIB_COMEBACK_H */
