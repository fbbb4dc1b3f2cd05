/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Finding out why a reader gets no record. The results are enum kbroker_state, or -errno. */
#ifndef _KB_LIB_STATE_H
#define _KB_LIB_STATE_H

#include <kbroker/state.h>

#include "link.h"

/** struct kbl_why - the caller's buffer for the explanation, of @size bytes at @text */
struct kbl_why {
	char *text;
	size_t size;
};

/** kbl_state_tell() - write the explanation, and return @state */
__attribute__((format(printf, 3, 4)))
int kbl_state_tell(const struct kbl_why *why, int state, const char *format, ...);

/** kbl_state_of_link() - KBROKER_STATE_IDLE if the broker is there; takes the link's lock */
int kbl_state_of_link(struct kbl_link *link, const struct kbl_why *why);

/** kbl_state_find() - the state of @link, or else what @look finds, which runs with a pin */
int kbl_state_find(struct kbl_link *link,
		   int (*look)(void *reader, int fd, const struct kbl_why *why),
		   char *text, size_t size);

/** kbl_state_of_queue() - the state of @group on the topic of the worker's device @fd */
int kbl_state_of_queue(int fd, const char *group, const struct kbl_why *why);

/** kbl_state_of_partition() - whether the device @fd has read all that @partition has */
int kbl_state_of_partition(int fd, int32_t partition, const struct kbl_why *why);

#endif /* _KB_LIB_STATE_H */
