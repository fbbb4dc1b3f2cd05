// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * kbroker-tlsd: accepts the clients of the broker's TLS listeners, makes their handshakes
 * and hands them over to the module. Certificates and private keys stay in this process.
 *
 *	kbroker-tlsd [--daemon] [--supervised]
 *
 * The module has the list of listeners. This daemon has no state of its own, so it can be
 * started again at any time; it exits when there are no such listeners any more.
 */
#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/bulletin.h"
#include "common/oom.h"
#include "common/sandbox.h"
#include "handshake.h"
#include "kernel.h"

#define RUN_DIR		"/run/kbroker"
/* Exit status if another daemon is already running in this network namespace */
#define RUNS		3
/* Exit status after a signal, with --supervised */
#define SIGNALLED	4
/* Interval for checking the certificate files, and for retrying listeners that could not be opened */
#define REFRESH_MS	10000
/* Retry delay after a failed request to the kernel */
#define RETRY_MS	1000
/* The daemon exits after this time without a listener. */
#define IDLE_MS		5000

static const char usage[] =
	"usage: kbroker-tlsd [--daemon] [--supervised]\n"
	"\n"
	"Accepts the clients of the broker's TLS listeners and makes their handshakes.\n"
	"'kbroker listener add --tls' starts it.\n"
	"\n"
	"      --daemon       go to the background after the start, and log to syslog\n"
	"      --supervised   exit with status 4 after SIGTERM or SIGINT\n"
	"  -h, --help         show this text\n";

static bool stopped, renew = true;
static int bulletin;

static void take_signal(struct kt_source *source)
{
	struct signalfd_siginfo info;

	while (read(source->fd, &info, sizeof(info)) == sizeof(info)) {
		if (info.ssi_signo == SIGHUP)
			renew = true;
		else
			stopped = true;
	}
}

static int catch_signals(void)
{
	static struct kt_source signals = { .ready = take_signal };
	sigset_t set;

	signal(SIGPIPE, SIG_IGN);
	sigemptyset(&set);
	sigaddset(&set, SIGTERM);
	sigaddset(&set, SIGINT);
	sigaddset(&set, SIGHUP);
	sigprocmask(SIG_BLOCK, &set, NULL);
	signal(SIGHUP, SIG_DFL);
	signals.fd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
	return signals.fd < 0 ? -errno : kt_loop_watch(&signals, false);
}

/* Lock a pid file, so that only one daemon runs per network namespace. Returns 0 or the exit status. */
static int take_pid_file(void)
{
	char path[64], pid[16];
	struct stat ns;
	int fd, len;

	if (stat("/proc/self/ns/net", &ns)) {
		fprintf(stderr, "kbroker-tlsd: cannot read /proc/self/ns/net: %s\n", strerror(errno));
		return 1;
	}
	mkdir(RUN_DIR, 0755);
	snprintf(path, sizeof(path), RUN_DIR "/tlsd-%lu.pid", (unsigned long)ns.st_ino);
	fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0) {
		fprintf(stderr, "kbroker-tlsd: cannot open %s: %s\n", path, strerror(errno));
		return 1;
	}
	if (flock(fd, LOCK_EX | LOCK_NB)) {
		fprintf(stderr, "kbroker-tlsd: the daemon of this network namespace is already running\n");
		return RUNS;
	}
	len = snprintf(pid, sizeof(pid), "%d\n", (int)getpid());
	if (ftruncate(fd, 0) || pwrite(fd, pid, (size_t)len, 0) != len) {
		fprintf(stderr, "kbroker-tlsd: cannot write %s: %s\n", path, strerror(errno));
		return 1;
	}
	return 0;
}

/* Raise the open file limit, because each handshake needs a descriptor. */
static void allow_files(void)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_NOFILE, &limit))
		return;
	limit.rlim_cur = limit.rlim_max;
	setrlimit(RLIMIT_NOFILE, &limit);
}

/* Keep the capabilities to use the module, bind privileged ports, and read keys that belong to other users. */
static int confine(void)
{
	struct kt_sandbox sandbox = {
		.capabilities = KT_CAP(NET_ADMIN) | KT_CAP(NET_BIND_SERVICE) | KT_CAP(DAC_READ_SEARCH),
		.report = kt_log_in_handler,
	};
	int err = kt_sandbox_enter(&sandbox);

	if (err)
		kt_log("cannot drop privileges: %s", strerror(-err));
	else if (sandbox.lacks)
		kt_log("%s", sandbox.lacks);
	return err;
}

static int pause_ms(int64_t next_ms)
{
	int expire_ms = kt_handshakes_expire(), left_ms = (int)(next_ms - kt_now_ms());

	if (left_ms < 0)
		left_ms = 0;
	return expire_ms >= 0 && expire_ms < left_ms ? expire_ms : left_ms;
}

static void refresh(struct kt_listener *listeners)
{
	struct kt_expiries expiries = { 0 };
	struct kt_listener *listener;

	for (listener = listeners; listener; listener = listener->next) {
		kt_listener_refresh(listener, renew);
		kt_listener_list_expiries(listener, &expiries);
	}
	kt_expiries_post(&expiries, bulletin);
	kt_expiries_free(&expiries);
	for (listener = listeners; listener; listener = listener->next)
		kt_kernel_report(listener);
	renew = false;
}

static int serve(void)
{
	int64_t next_ms = 0, retry_ms = 0, idle_ms = kt_now_ms(), now_ms;
	struct kt_listener *listeners = NULL, *next;
	int err;

	while (!stopped) {
		now_ms = kt_now_ms();
		if (now_ms >= retry_ms && (renew || kt_kernel_has_news() || now_ms >= next_ms)) {
			err = kt_kernel_look(&listeners);
			if (err == -ENOENT) {
				kt_log("the module is not loaded");
				break;
			}
			refresh(listeners);
			next_ms = now_ms + (listeners ? REFRESH_MS : IDLE_MS);
			if (err) {
				kt_log("cannot ask the kernel for the listeners: %s", strerror(-err));
				retry_ms = now_ms + RETRY_MS;
				next_ms = retry_ms;
			}
		}
		if (listeners)
			idle_ms = now_ms;
		else if (now_ms - idle_ms >= IDLE_MS)
			break;
		kt_loop_run(pause_ms(next_ms));
	}
	while (listeners) {
		next = listeners->next;
		kt_handshakes_drop(listeners);
		kt_listener_free(listeners);
		listeners = next;
	}
	return 0;
}

int main(int argc, char **argv)
{
	static const struct option options[] = {
		{ "daemon", no_argument, NULL, 'D' },
		{ "supervised", no_argument, NULL, 'S' },
		{ "help", no_argument, NULL, 'h' },
		{ 0 }
	};
	bool background = false, supervised = false;
	int opt, status;

	while ((opt = getopt_long(argc, argv, "h", options, NULL)) >= 0) {
		if (opt == 'h') {
			fputs(usage, stdout);
			return 0;
		}
		if (opt != 'D' && opt != 'S') {
			fputs(usage, stderr);
			return 2;
		}
		background |= opt == 'D';
		supervised |= opt == 'S';
	}
	if (optind < argc) {
		fputs(usage, stderr);
		return 2;
	}
	/* Keep private keys out of core dumps, and away from debuggers of other users. */
	prctl(PR_SET_DUMPABLE, 0);
	setvbuf(stderr, NULL, _IOLBF, 0);
	if (background && daemon(0, 1)) {
		fprintf(stderr, "kbroker-tlsd: cannot go to the background: %s\n", strerror(errno));
		return 1;
	}
	/* The command sends SIGHUP as soon as it finds the pid. */
	signal(SIGHUP, SIG_IGN);
	status = take_pid_file();
	if (status)
		return status;
	if (background) {
		kt_log_to_syslog();
		if (!freopen("/dev/null", "r+", stderr) || dup2(STDERR_FILENO, STDIN_FILENO) < 0 ||
		    dup2(STDERR_FILENO, STDOUT_FILENO) < 0)
			return 1;
	}
	allow_files();
	bulletin = kt_bulletin_open(KT_BULLETIN_LISTENERS);
	if (bulletin < 0)
		kt_log("cannot publish the dates of the certificates: %s", strerror(-bulletin));
	kt_oom_avoid();
	if (kt_loop_init() || catch_signals()) {
		kt_log("cannot start: %s", strerror(errno));
		return 1;
	}
	if (kt_handshakes_init() || confine())
		return 1;
	status = serve();
	return stopped && supervised ? SIGNALLED : status;
}
