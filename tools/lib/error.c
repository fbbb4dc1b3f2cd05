// SPDX-License-Identifier: LGPL-2.1-or-later
/* Messages for errors; see kbroker/error.h. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <kbroker/error.h>

#include "device_major.h"

/* The module never refuses an open with EPERM; the kernel does, for the device rules of a cgroup. */
static const char *kbl_device_rules_text(void)
{
	static __thread char text[256];
	unsigned int major = kbl_device_major();
	char number[16] = "MAJOR";

	if (major)
		snprintf(number, sizeof(number), "%u", major);
	snprintf(text, sizeof(text),
		 "the device rules of this container or service forbid it; give a container --device-cgroup-rule='c %s:* rw', and a service DeviceAllow=char-kbroker rw",
		 number);
	return text;
}

int kbroker_perhaps_stored(int error)
{
	error = abs(error);
	return error == ETIMEDOUT || error == EREMOTE || error == ENODEV || error == EIO;
}

const char *kbroker_strerror(int error)
{
	switch (abs(error)) {
	case EPERM:
		return kbl_device_rules_text();
	case EREMOTE:
		return "the partition has no leader that this node can reach, or its leader has changed";
	case EHOSTDOWN:
		return "no leader or coordinator is available";
	case EHOSTUNREACH:
		return "the leader or coordinator cannot be reached";
	case ETIMEDOUT:
		return "no leader or coordinator has answered in time";
	case ENOTRECOVERABLE:
		return "this node has diverged from its cluster, or is a copy of a node";
	case ENOLINK:
		return "fewer replicas are in sync than the topic requires";
	case EAGAIN:
		return
		       "the partition has had no leader, too few replicas in sync, or no disk space for too long";
	case EBADE:
		return "the group does not order its jobs by key (share.order.by.key)";
	case ENOSPC:
		return "the disk is full";
	case ENOPKG:
		return "the loaded module is older than 0.7.0; 'kbroker upgrade' replaces it";
	default:
		return strerror(abs(error));
	}
}
