// SPDX-License-Identifier: GPL-2.0-only
/* With this in LD_PRELOAD, the wall clock is a day ahead while the file "jump" exists. */
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *now)
{
	int ret = syscall(SYS_clock_gettime, clock, now);

	if (clock == CLOCK_REALTIME && !access("jump", F_OK))
		now->tv_sec += 86400;
	return ret;
}
