// SPDX-License-Identifier: GPL-2.0-only
/*
 * A library for LD_PRELOAD that makes the clocks of a user-mode kernel as cheap as those of a real
 * one. There each reading is a slow system call, and librdkafka makes several for each record.
 *
 * Each thread asks the kernel now and then, and goes by the processor's cycles in between.
 */
#include <stdint.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>
#include <x86intrin.h>

#define SECOND		1000000000
#define ASK_AFTER_NS	20000000

struct reading {
	uint64_t cycles;
	int64_t ns;
};

static double ns_per_cycle;

static struct reading ask(clockid_t clock)
{
	struct timespec now;

	syscall(SYS_clock_gettime, clock, &now);
	return (struct reading){ __rdtsc(), now.tv_sec * SECOND + now.tv_nsec };
}

__attribute__((constructor))
static void calibrate(void)
{
	struct reading first = ask(CLOCK_MONOTONIC), second;

	usleep(100000);
	second = ask(CLOCK_MONOTONIC);
	ns_per_cycle = (double)(second.ns - first.ns) / (second.cycles - first.cycles);
}

int clock_gettime(clockid_t clock, struct timespec *now)
{
	static __thread struct reading asked[CLOCK_MONOTONIC + 1];
	static __thread int64_t told[CLOCK_MONOTONIC + 1];
	int64_t passed;

	if (clock == CLOCK_REALTIME_COARSE)
		clock = CLOCK_REALTIME;
	if (!ns_per_cycle || (clock != CLOCK_REALTIME && clock != CLOCK_MONOTONIC))
		return syscall(SYS_clock_gettime, clock, now);
	passed = (int64_t)(__rdtsc() - asked[clock].cycles) * ns_per_cycle;
	if (passed > ASK_AFTER_NS) {
		asked[clock] = ask(clock);
		passed = 0;
	}
	if (told[clock] < asked[clock].ns + passed)
		told[clock] = asked[clock].ns + passed;
	*now = (struct timespec){ told[clock] / SECOND, told[clock] % SECOND };
	return 0;
}

int gettimeofday(struct timeval *now, void *zone)
{
	struct timespec fine;

	clock_gettime(CLOCK_REALTIME, &fine);
	*now = (struct timeval){ fine.tv_sec, fine.tv_nsec / 1000 };
	return 0;
}
