// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Keeps the guest's clock with the host's.
 *
 * The user-mode kernel reads the host's monotonic clock, and only needs to know of jumps. A virtual
 * machine starts without the exact time and then drifts, so it asks for the time again and again.
 */
#include <stdlib.h>
#include <sys/param.h>
#include <sys/timex.h>
#include <time.h>

#include "common/clock.h"
#include "guest.h"

#define ASK_MS		10000
#define TOLERANCE_MS	20

/* These times are monotonic. @asked_ms is 0 unless a question is open. */
static int64_t asked_ms, due_ms;

static void step(int64_t ms)
{
	int64_t rest = (ms % 1000 + 1000) % 1000;
	struct timex step = { .modes = ADJ_SETOFFSET, .time = { (ms - rest) / 1000, rest * 1000 } };

	adjtimex(&step);
}

void clock_jumped(int64_t ms)
{
	if (machine == KS_USER_MODE)
		step(ms);
	else
		due_ms = 0;
}

/* Asks for the time if that is due. Returns the milliseconds until the next call, or -1. */
int clock_ask(int control)
{
	int64_t now = kt_now_ms();

	if (machine == KS_USER_MODE || asked_ms)
		return -1;
	if (now < due_ms)
		return due_ms - now;
	asked_ms = now;
	due_ms = now + ASK_MS;
	ks_send(control, KS_TIME, NULL, 0);
	return -1;
}

bool clock_is_asking(void)
{
	return asked_ms;
}

/*
 * The host has read @host_ms at some moment since the question. The clock moves only by as much as
 * it is surely wrong, so a late answer does no harm.
 */
void clock_answered(int64_t host_ms)
{
	int64_t own_ms = kt_wall_ms(), took = kt_now_ms() - asked_ms;
	int64_t error = own_ms - MIN(MAX(own_ms, host_ms), host_ms + took);

	asked_ms = 0;
	if (llabs(error) < TOLERANCE_MS)
		return;
	step(-error);
	due_ms = 0;
}
