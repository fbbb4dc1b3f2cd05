// SPDX-License-Identifier: GPL-2.0-only
/* Runs an input, step by step; see machine.h. */
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/time.h>
#include <time.h>

#include "machine.h"

/* An input may sleep for so long in all, ms */
#define SLEEP_MAX	700000
#define TURNS_MAX	(brief ? 10 : 2000)
/* It ends when it has waited for the module so often, which is what takes the time. */
#define NAPS_MAX	(brief ? 250 : 1500)
/* 4096 ticks */
#define WHEEL_US	40960000
#define FIRST_SECOND	1800000000

static int namespaces[BROKERS];
static s64 slept, naps;

void enter(unsigned int broker)
{
	if (setns(namespaces[broker], CLONE_NEWNET))
		finding("setns: %m");
}

static void nap(s64 us)
{
	struct timespec left = { us / 1000000, us % 1000000 * 1000 };

	naps++;
	while (nanosleep(&left, &left) && errno == EINTR)
		;
}

void settle(s64 us)
{
	static bool inside;
	unsigned int rounds = 0;
	bool more;

	nap(us);
	if (inside)
		return;
	inside = true;
	do {
		more = kafka_pump();
		more |= login_pump();
		more |= tier_pump();
		more |= controller_pump();
		more |= rules_busy();
		if (more)
			nap(500);
	} while (more && ++rounds < 400);
	inside = false;
}

static void run_sleep(const void *unused)
{
	s64 ms = ask_range("ms", "1000", 0, SLEEP_MAX - slept);

	slept += ms;
	/* in parts, so that the controller answers in time */
	for (s64 part = 16; ms > 0; ms -= part, part *= 2)
		settle((ms < part ? ms : part) * 1000);
	step->op->served = true;
}

static void run_clock(const void *unused)
{
	struct timespec now;

	clock_gettime(CLOCK_REALTIME, &now);
	now.tv_sec += ask_range("seconds", "700000", -100000000, 100000000);
	step->op->served |= !clock_settime(CLOCK_REALTIME, &now);
}

/*
 * Each input begins on the same day and at the same turn of the kernel's timer wheel, so that it repeats. The one
 * before it sleeps until then, so that a timer that it has left behind counts for it.
 */
static void reset_clocks(void)
{
	struct itimerval often = { { 3, 0 }, { 3, 0 } };
	struct timespec now;

	setitimer(ITIMER_REAL, &(struct itimerval) {}, NULL);
	clock_gettime(CLOCK_MONOTONIC, &now);
	nap(WHEEL_US - (now.tv_sec * 1000000 + now.tv_nsec / 1000) % WHEEL_US);
	clock_settime(CLOCK_REALTIME, &(struct timespec) { .tv_sec = FIRST_SECOND });
	/* Its signal ends the calls that wait. */
	setitimer(ITIMER_REAL, &often, NULL);
}

static void interrupted(int signal)
{
}

void machine_init(void)
{
	struct sigaction action = { .sa_handler = interrupted };
	char path[32];

	verbose = getenv("KBROKER_FUZZ_VERBOSE");
	for (unsigned int i = 0; i < BROKERS; i++) {
		sprintf(path, "/run/netns/fuzz-%c", 'a' + i);
		namespaces[i] = open(path, O_RDONLY);
	}
	enter(0);
	signal(SIGPIPE, SIG_IGN);
	sigaction(SIGALRM, &action, NULL);

	op_add("sleep", run_sleep, NULL, 30);
	op_add("clock", run_clock, NULL, 4);
	kafka_init();
	login_init();
	tls_init();
	unix_client_init();
	tier_init();
	device_init();
	netlink_init();
	controller_init();
	brokers_init();
	rules_init();
	reset_clocks();
}

static bool run_step(void)
{
	/* With wait=0 the next step comes before the module has looked at this one. */
	bool waits = ask_number("wait", "1");
	unsigned int turns = ask_range("times", "1", 1, TURNS_MAX);

	for (step->turn = 0; step->turn < turns; step->turn++) {
		step->op->run(step->op->data);
		step->element = 0;
		if (waits)
			settle(500);
		if (!rules_check_step() || steps_exhausted() || naps > NAPS_MAX)
			return false;
	}
	return true;
}

void machine_run(const void *input, size_t size)
{
	char *text, *line, *rest;
	unsigned int steps = 0;
	struct step current;

	steps_reset();
	slept = 0;
	naps = 0;
	text = memcpy(scratch(size), input, size);
	rules_begin();
	brokers_begin(!strncmp(text, "cluster\n", 8));
	for (line = strtok_r(text, "\n", &rest); line && steps < STEPS_MAX; line = strtok_r(NULL, "\n", &rest)) {
		trace("%s\n", line);
		brief |= !strcmp(line, "brief");
		if (!step_parse(&current, line))
			continue;
		steps++;
		current.slot %= SLOTS;
		step = &current;
		if (!run_step())
			break;
	}
	step = NULL;
	faults_end();
	brokers_end();
	rules_check_end();
	reset_clocks();
}
