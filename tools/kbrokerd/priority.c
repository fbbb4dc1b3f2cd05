// SPDX-License-Identifier: GPL-2.0-or-later
/* The daemon's priority; see priority.h. */
#include <stdbool.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <linux/ioprio.h>

#include "common/oom.h"
#include "priority.h"

/* Avoid a real-time policy, because unauthenticated peers can keep the daemon busy with handshakes. */
#define NICE		(-10)

static bool write_number(const char *path, int number)
{
	FILE *file = fopen(path, "we");

	if (!file)
		return false;
	fprintf(file, "%d\n", number);
	return !fclose(file);
}

static bool raise_processor(void)
{
	/* Keep a nonzero nice value, because the administrator chose it. */
	if (getpriority(PRIO_PROCESS, 0))
		return true;
	/* With autogroups a nice value applies only within a session, so set the session's too: sched(7). */
	if (getsid(0) == getpid())
		write_number("/proc/self/autogroup", NICE);
	return !setpriority(PRIO_PROCESS, 0, NICE);
}

static bool raise_disk(void)
{
	long now = syscall(SYS_ioprio_get, IOPRIO_WHO_PROCESS, 0);

	if (now >= 0 && (IOPRIO_PRIO_CLASS(now) == IOPRIO_CLASS_RT || IOPRIO_PRIO_CLASS(now) == IOPRIO_CLASS_IDLE))
		return true;
	/* Try the real-time class first, because mq-deadline ignores the levels within a class. */
	if (!syscall(SYS_ioprio_set, IOPRIO_WHO_PROCESS, 0, IOPRIO_PRIO_VALUE(IOPRIO_CLASS_RT, 7)))
		return true;
	syscall(SYS_ioprio_set, IOPRIO_WHO_PROCESS, 0, IOPRIO_PRIO_VALUE(IOPRIO_CLASS_BE, 0));
	return false;
}

/* Lock memory only if RLIMIT_MEMLOCK can be lifted. Otherwise allocations would fail after dropping capabilities. */
static bool lock_memory(void)
{
	const struct rlimit none = { RLIM_INFINITY, RLIM_INFINITY };

	return !setrlimit(RLIMIT_MEMLOCK, &none) && !mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT);
}

const char *kbd_priority_raise(void)
{
	static char text[256];
	char lacks[96];

	if (!snprintf(lacks, sizeof(lacks), "%s%s%s%s", raise_processor() ? "" : ", nice value",
		      raise_disk() ? "" : ", I/O class", lock_memory() ? "" : ", locked memory",
		      kt_oom_avoid() ? "" : ", OOM score"))
		return NULL;
	snprintf(text, sizeof(text),
		 "the daemon may not raise its priority (%s), so a busy machine can delay its heartbeats: see PRIORITY in kbrokerd(8)",
		 lacks + 2);
	return text;
}
