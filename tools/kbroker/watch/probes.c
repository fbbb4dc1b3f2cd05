// SPDX-License-Identifier: GPL-2.0-or-later
/* The processes that probe the disk and the listeners; see probes.h. */
#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "kbroker.h"
#include "watch/probes.h"

/* A round that has passed is not repeated within this time. */
#define INTERVAL_MS	5000
#define LIVE_WAIT_MS	1000
/* The exit status of a process for which lacks_metadata() was true */
#define NO_METADATA	3

const char *kb_probe_name(enum kb_probe_kind kind)
{
	return kind == KB_PROBE_DISK ? "disk" : "listener";
}

static int by_id(const void *a, const void *b)
{
	const struct kt_try *one = a, *other = b;

	return (one->id > other->id) - (one->id < other->id);
}

/* @why is the reason for which the round itself has failed, or "". */
static void end_round(struct kb_probe *probe, const char *why)
{
	struct kb_tries *done = &probe->done;
	int64_t took_ms = kb_mono_ms() - probe->began_ms;

	if (!probe->running)
		return;
	probe->running = false;
	*done = probe->coming;
	qsort(done->list, done->count, sizeof(done->list[0]), by_id);
	if (!*why)
		return;
	done->list[done->count] = (struct kt_try){
		.latency_us = (took_ms < KT_ROUND_MS ? took_ms : KT_ROUND_MS) * 1000,
	};
	kt_try_end(&done->list[done->count++], KT_TRY_FAILED, "%s", why);
}

/* A restore that has failed on a full disk may leave an empty segment. */
static bool lacks_metadata(const char *top)
{
	char *path = kb_asprintf("%s/__cluster_metadata-0", top);
	DIR *dir = opendir(path);
	bool lacks = dir || errno == ENOENT;
	struct dirent *entry;
	struct stat st;

	free(path);
	if (!dir)
		return lacks;
	while (lacks && (entry = readdir(dir)))
		if (!fnmatch("*.log", entry->d_name, 0))
			lacks = !fstatat(dirfd(dir), entry->d_name, &st, 0) && !st.st_size;
	closedir(dir);
	return lacks;
}

static int run_round(enum kb_probe_kind kind, const struct kb_snap *now)
{
	bool lacks = kind == KB_PROBE_DISK && !now->cluster.member &&
		     lacks_metadata(now->broker.dir);

	kt_round_run(&(struct kt_round){ now->broker.name, STDIN_FILENO },
		     kind == KB_PROBE_DISK ? kt_probe_disk : kt_probe_listeners);
	return lacks ? NO_METADATA : 0;
}

static int spawn(struct kb_probe *probe, enum kb_probe_kind kind, const struct kb_snap *now)
{
	int ends[2], err;
	pid_t pid;

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends))
		return errno;
	pid = fork();
	if (!pid) {
		/* The reader of the command's output must not wait for this process. */
		dup2(ends[1], STDIN_FILENO);
		closefrom(STDIN_FILENO + 1);
		_exit(run_round(kind, now));
	}
	err = errno;
	close(ends[1]);
	if (pid < 0) {
		close(ends[0]);
		return err;
	}
	probe->pid = pid;
	probe->fd = ends[0];
	return 0;
}

static void start_round(struct kb_probe *probe, enum kb_probe_kind kind, const struct kb_snap *now)
{
	int err = spawn(probe, kind, now);
	char why[128];

	probe->running = true;
	probe->began_ms = kb_mono_ms();
	probe->coming.count = 0;
	if (!err)
		return;
	snprintf(why, sizeof(why), "cannot start a process: %s", strerror(err));
	end_round(probe, why);
}

static void receive(struct kb_probe *probe, enum kb_probe_kind kind)
{
	struct kt_try try;
	int status = 0;

	if (recv(probe->fd, &try, sizeof(try), 0) != sizeof(try))
		kt_try_end(&try, KT_TRY_END, "the probe's process was killed");
	/* A cluster takes such a disk for a hanging one, too. */
	if (kind == KB_PROBE_DISK && try.outcome == KT_TRY_OK &&
	    try.latency_us / 1000 >= KT_PROBE_MS)
		kt_try_end(&try, KT_TRY_FAILED, "a synced write took %u s",
			   try.latency_us / 1000000);
	probe->has_passed |= try.outcome == KT_TRY_OK;
	if (try.outcome == KT_TRY_END) {
		end_round(probe, try.why);
		close(probe->fd);
		waitpid(probe->pid, &status, 0);
		probe->no_metadata = WIFEXITED(status) && WEXITSTATUS(status) == NO_METADATA;
		probe->pid = 0;
	} else if (probe->coming.count < KT_PROBE_LISTENERS) {
		probe->coming.list[probe->coming.count++] = try;
	}
}

/* Take the outcomes that arrive before the round is @wait_ms old. */
static void collect(struct kb_probe *probe, enum kb_probe_kind kind, int64_t wait_ms)
{
	char why[64];

	while (probe->pid) {
		int64_t left_ms = probe->began_ms + wait_ms - kb_mono_ms();

		if (poll(&(struct pollfd){ probe->fd, POLLIN }, 1, left_ms > 0 ? left_ms : 0) == 1)
			receive(probe, kind);
		else if (left_ms <= 0 || kb_interrupted())
			break;
	}
	if (!probe->running || kb_mono_ms() - probe->began_ms < KT_ROUND_MS)
		return;
	kill(probe->pid, SIGKILL);
	snprintf(why, sizeof(why), "no answer within %d s", KT_ROUND_MS / 1000);
	end_round(probe, why);
}

static bool is_wanted(enum kb_probing mode, enum kb_probe_kind kind, const struct kb_snap *now)
{
	if (mode == KB_PROBING_FORCED)
		return now->broker.name;
	if (!kb_snap_is_running(now) || kb_snap_is_probed(now))
		return false;
	if (kind == KB_PROBE_LISTENERS)
		return now->listeners_count;
	/* A service may run as root without root's capabilities. */
	return !geteuid() && (!access(now->broker.dir, W_OK | X_OK) || errno != EACCES);
}

static bool is_due(const struct kb_probe *probe)
{
	const struct kt_try *try;

	if (probe->pid)
		return false;
	for (try = probe->done.list; try < probe->done.list + probe->done.count; try++)
		if (try->outcome != KT_TRY_OK && try->outcome != KT_TRY_SKIPPED)
			return true;
	return !probe->began_ms || kb_mono_ms() - probe->began_ms >= INTERVAL_MS;
}

static void forget(struct kb_probe *probe)
{
	if (probe->pid)
		kill(probe->pid, SIGKILL);
	probe->running = false;
	probe->no_metadata = false;
	probe->began_ms = 0;
	probe->done.count = 0;
}

void kb_probes_run(struct kb_probes *probes, const struct kb_snap *now)
{
	int64_t wait_ms[KB_PROBE_KINDS] = { 0 };
	enum kb_probe_kind kind;

	for (kind = 0; kind < KB_PROBE_KINDS; kind++) {
		struct kb_probe *probe = &probes->of[kind];
		bool patient = probes->mode != KB_PROBING_LIVE && !probe->began_ms;

		collect(probe, kind, 0);
		if (!is_wanted(probes->mode, kind, now)) {
			forget(probe);
		} else if (is_due(probe)) {
			wait_ms[kind] = patient ? KT_ROUND_MS : LIVE_WAIT_MS;
			start_round(probe, kind, now);
		}
	}
	for (kind = 0; kind < KB_PROBE_KINDS; kind++)
		collect(&probes->of[kind], kind, wait_ms[kind]);
}

void kb_probes_end(struct kb_probes *probes)
{
	struct kb_probe *probe;

	for (probe = probes->of; probe < probes->of + KB_PROBE_KINDS; probe++) {
		forget(probe);
		if (probe->pid)
			close(probe->fd);
		probe->pid = 0;
	}
}
