/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The users that keep the module from being unloaded: brokers, mounts and open devices. */
#ifndef KBROKER_TOOL_MODULE_USERS_H
#define KBROKER_TOOL_MODULE_USERS_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

/**
 * struct kb_user - something that uses the module
 * @kind: "broker", "mount" or "device"
 * @pid: process, 0 if it belongs to none; a mount has one if it is in another mount namespace
 * @command: the process's name
 * @what: path of the broker's directory, the mount point or the device
 * @broker: the broker's name, may be empty
 * @writes: the device is open for writing
 */
struct kb_user {
	const char *kind;
	int pid;
	char command[32];
	char *what;
	char *broker;
	bool writes;
};

/** struct kb_users - all users of the module */
struct kb_users {
	struct kb_user *list;
	size_t count;
};

/* Lists the module's users. Free the result with kb_users_free(). */
void kb_users_find(struct kb_users *users);
void kb_users_free(struct kb_users *users);

#endif /* KBROKER_TOOL_MODULE_USERS_H */
