/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs the probes of the disk and the listeners for a watch. Each round has its own process,
 * because it may hang with the disk. A probe starts no round while its previous process exists.
 */
#ifndef KBROKER_TOOL_PROBES_H
#define KBROKER_TOOL_PROBES_H

#include <sys/types.h>

#include "common/probe/probe.h"
#include "watch/snapshot.h"

enum kb_probing {
	KB_PROBING_LIVE,	/* a look waits at most a second for the probes */
	KB_PROBING_ONCE,	/* the first look waits for their results or their timeout */
	KB_PROBING_FORCED,	/* the same, even without the rights, or if the daemon probes */
};

enum kb_probe_kind {
	KB_PROBE_DISK,
	KB_PROBE_LISTENERS,
	KB_PROBE_KINDS,
};

/** struct kb_tries - the outcomes of a round; the last may say why the round itself failed */
struct kb_tries {
	size_t count;
	struct kt_try list[KT_PROBE_LISTENERS + 1];
};

/**
 * struct kb_probe - a probe; all zeros before its first round
 * @pid: its process, or 0
 * @fd: the socket for that process's outcomes
 * @running: a round has neither ended nor timed out
 * @has_passed: a try has succeeded in some round
 * @no_metadata: the last round has found a standalone broker without its metadata log
 * @began_ms: the start of the last round, by the monotonic clock; 0 if the probe is not in use
 * @coming: the outcomes of the running round
 * @done: the outcomes of the last complete round
 */
struct kb_probe {
	pid_t pid;
	int fd;
	bool running;
	bool has_passed;
	bool no_metadata;
	int64_t began_ms;
	struct kb_tries coming;
	struct kb_tries done;
};

/** struct kb_probes - all probes of a watch */
struct kb_probes {
	enum kb_probing mode;
	struct kb_probe of[KB_PROBE_KINDS];
};

/** kb_probes_run() - collect earlier rounds, start the rounds that are due, and wait for these */
void kb_probes_run(struct kb_probes *probes, const struct kb_snap *now);
/** kb_probes_end() - end the processes without waiting for them */
void kb_probes_end(struct kb_probes *probes);
/** kb_probe_name() - the word for a probe in tables, JSON and metrics */
const char *kb_probe_name(enum kb_probe_kind kind);

#endif /* KBROKER_TOOL_PROBES_H */
