// SPDX-License-Identifier: GPL-2.0-only
/*
 * What must hold after each step and after each input, and the faults that the probe makes. A module without
 * the probe runs the same inputs without these.
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>

#include "machine.h"
#include "probe/probe.h"

/*
 * Work is linear: a step may run so many blocks for itself, for each byte that the input has sent and received
 * so far, for each partition, and for each partition and second that has passed.
 */
#define WORK_STEP	1500000
#define WORK_BYTE	100
#define WORK_PARTITION	30000
#define WORK_SECOND	20000
/* An input ends when it has run so many blocks, or has sent and received so many bytes. */
#define WORK_INPUT	(brief ? 3000000 : 40000000)
#define BYTES_INPUT	(brief ? 4 << 20 : 32 << 20)

/* A step may take so much memory for a moment: for itself, for each byte, and for each partition. */
#define PEAK_STEP	(24 << 20)
#define PEAK_BYTE	64
#define PEAK_PARTITION	(64 << 10)

/*
 * A folder may hold what it has charged and one part in so many more, and some bytes: in all, for each allocation,
 * each connection, each partition, and each byte that is charged to the requests that wait.
 */
static const struct {
	const char *name;
	s64 part, fixed, piece, connection, partition, request;
} accounts[PROBE_ACCOUNTS] = {
	[PROBE_GROUPS] = { "groups", 16, 1 << 10, 128, 0, 0, 8 },
	[PROBE_TXN] = { "txn", 4, 4 << 10, 128, 0, 0, 8 },
	[PROBE_SERVER] = { "server", 2, 1 << 20, 0, 32 << 10, 1 << 10, 0 },
	/* The list of a worker's jobs, up to 24 KiB, counts only for its cgroup. */
	[PROBE_SHARE] = { "share", 16, SLOTS * (25 << 10), 256, 0, 0, 8 },
};

/* Fetch sessions have a limit of partitions instead of a charge, and an allocation of at most this size for each. */
#define SESSION_PIECE	700

int probe = -1;
/* How near a step has come to breaking each rule: the fuzzer keeps inputs that come nearer. */
unsigned char rule_grades[128];

static struct probe_status began, last;
static s64 bytes, last_second, step_peak, step_written;
static u32 most_partitions;
static bool fetched;

static struct probe_status status(void)
{
	struct probe_status now = {};

	if (probe >= 0 && ioctl(probe, PROBE_IOC_STATUS, &now))
		finding("the probe: %m");
	/* The probe begins these anew at each look, and a step may look several times. */
	step_peak = now.peak > step_peak ? now.peak : step_peak;
	now.peak = step_peak;
	step_written = now.written > step_written ? now.written : step_written;
	now.written = step_written;
	most_partitions = now.most_partitions > most_partitions ? now.most_partitions : most_partitions;
	return now;
}

static s64 second(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return now.tv_sec;
}

static void set_fault(u32 kind, u32 skip, u32 count)
{
	if (probe >= 0)
		ioctl(probe, PROBE_IOC_FAULT, &(struct probe_fault) { kind, skip, count });
}

static bool faulty;

static void run_fail(const void *unused)
{
	u32 kind = ask_choice("what", "alloc sync slow yield");

	set_fault(kind, ask_range("skip", "0", 0, 1000), ask_range("count", "1", 0, kind == PROBE_SLOW ? 20 : 2000));
	faulty = true;
	step->op->served = true;
}

void faults_end(void)
{
	for (u32 kind = 0; faulty && kind < PROBE_FAULTS; kind++)
		set_fault(kind, 0, 0);
	faulty = false;
}

bool rules_busy(void)
{
	return faulty && status().napping;
}

void rules_init(void)
{
	op_add("fail", run_fail, NULL, 60);
	probe = open(PROBE_PATH, O_RDONLY);
}

void rules_begin(void)
{
	if (probe >= 0)
		ioctl(probe, PROBE_IOC_RESEED);
	began = status();
	last = began;
	step_peak = 0;
	step_written = 0;
	last_second = second();
	bytes = 0;
	most_partitions = 0;
	fetched = false;
	memset(rule_grades, 0, sizeof(rule_grades));
}

void rules_count(size_t more)
{
	bytes += more;
}

static bool exceeds(unsigned int rule, s64 used, s64 limit)
{
	if (used > limit) {
		ioctl(probe, PROBE_IOC_SHOW);
		return true;
	}
	/* Each doubling is a grade. */
	if (used > 0 && limit / used < 256)
		rule_grades[rule * 16 + 63 - __builtin_clzll(limit / used)] = 1;
	return false;
}

static s64 uncharged(const struct probe_status *now, unsigned int i)
{
	return now->held[i] - now->charged[i];
}

static s64 allowance(const struct probe_status *now, unsigned int i)
{
	s64 piece = i == PROBE_SERVER && fetched ? SESSION_PIECE : accounts[i].piece;

	return now->charged[i] / accounts[i].part + accounts[i].fixed + piece * now->pieces[i] +
	       accounts[i].connection * now->connections + accounts[i].partition * now->partitions +
	       accounts[i].request * now->charged[PROBE_SERVER];
}

/* A broker that starts or stops tells no charges. */
static bool is_steady(const struct probe_status *now)
{
	return now->running == 1U + clustered;
}

static void check_charge(struct probe_status *now, unsigned int i)
{
	/* Work that is under way has memory that the rule for peaks bounds: it may end first. */
	if (is_steady(now) && uncharged(now, i) > allowance(now, i)) {
		faults_end();
		settle(1500000);
		*now = status();
	}
	if (is_steady(now) && exceeds(i, uncharged(now, i), allowance(now, i)))
		finding("charge: %s holds %lld bytes after %s, and has charged %lld", accounts[i].name, now->held[i],
			step->op->name, now->charged[i]);
}

static s64 held(const struct probe_status *of)
{
	s64 sum = 0;

	for (unsigned int i = 0; i < PROBE_ACCOUNTS; i++)
		sum += of->held[i];
	return sum;
}

bool rules_check_step(void)
{
	struct probe_status now = status();
	s64 seconds = second() - last_second, limit;

	if (probe < 0)
		return true;
	/* A large reply counts even if it does not arrive: it has outgrown its limit, or nobody reads it. */
	if (now.written > (1 << 20))
		bytes += now.written;
	fetched |= !strcmp(step->op->name, "Fetch");
	trace("  blocks %llu; held %lld; groups %lld of %lld, txn %lld of %lld, server %lld of %lld\n",
	      now.blocks - last.blocks, held(&now), now.held[PROBE_GROUPS], now.charged[PROBE_GROUPS],
	      now.held[PROBE_TXN], now.charged[PROBE_TXN], now.held[PROBE_SERVER], now.charged[PROBE_SERVER]);

	limit = WORK_STEP + WORK_BYTE * bytes + (s64)WORK_PARTITION * most_partitions +
		(s64)WORK_SECOND * seconds * (most_partitions + 1);
	/* The counters of lines are blocks, too. */
	if (getenv("KBROKER_FUZZ_COUNTS"))
		limit *= 2;
	if (exceeds(0, now.blocks - last.blocks, limit))
		finding("work: %s ran %llu blocks for %lld bytes and %u partitions", step->op->name,
			now.blocks - last.blocks, bytes, most_partitions);
	limit = PEAK_STEP + PEAK_BYTE * bytes + (s64)PEAK_PARTITION * most_partitions;
	if (exceeds(PROBE_ACCOUNTS, now.peak - held(&last), limit))
		finding("memory: %s took %lld bytes for %lld", step->op->name, now.peak - held(&last), bytes);
	for (unsigned int i = PROBE_OTHER + 1; i < PROBE_ACCOUNTS; i++)
		check_charge(&now, i);
	last = now;
	step_peak = 0;
	step_written = 0;
	last_second += seconds;
	return now.blocks - began.blocks < WORK_INPUT && bytes < BYTES_INPUT;
}

static bool is_idle(const struct probe_status *now)
{
	return now->references == began.references && now->allocations <= began.allocations;
}

void rules_check_end(void)
{
	struct probe_status now = status();

	if (probe < 0)
		return;
	/* Some things are freed after a grace period, and a connection lingers for three seconds. */
	for (s64 us = 1000; us < 100000000 && !is_idle(&now); us *= 4) {
		settle(us);
		now = status();
	}
	if (now.references != began.references)
		finding("leak: the module has %d references more", now.references - began.references);
	if (now.allocations > began.allocations) {
		ioctl(probe, PROBE_IOC_SHOW);
		finding("leak: %lld allocations are not freed", now.allocations - began.allocations);
	}
}
