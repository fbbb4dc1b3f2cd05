// SPDX-License-Identifier: GPL-2.0-or-later
/* The start and the signals of a daemon; see service.h. */
#include <err.h>
#include <fcntl.h>
#include <getopt.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/version.h"
#include "log.h"
#include "oom.h"
#include "service.h"

#define RUN_DIR		"/run/kbroker"
/* Exit status without --daemon if another daemon is already running in this network namespace */
#define RUNS		3
/* Exit status after a signal, with --supervised */
#define SIGNALLED	4

static void exit_with_usage(const struct kt_service *service, int status)
{
	fprintf(status ? stderr : stdout,
		"usage: kbroker-%s [--daemon] [--supervised]\n\n%s\n"
		"      --daemon       run in the background after startup, and log to syslog\n"
		"      --supervised   exit with status 4 after SIGTERM or SIGINT\n"
		"  -h, --help         show this text\n"
		"      --version      show the version\n", service->name, service->about);
	exit(status);
}

/* Return: whether --daemon is among them. */
static bool read_options(struct kt_service *service, int argc, char **argv)
{
	static const struct option options[] = {
		{ "daemon", no_argument, NULL, 'D' },
		{ "supervised", no_argument, NULL, 'S' },
		{ "help", no_argument, NULL, 'h' },
		{ "version", no_argument, NULL, 'V' },
		{ 0 }
	};
	bool background = false;
	int opt;

	while ((opt = getopt_long(argc, argv, "h", options, NULL)) >= 0) {
		if (opt == 'V')
			exit(printf("kbroker-%s " KBR_VERSION "\n", service->name) < 0);
		if (opt != 'D' && opt != 'S')
			exit_with_usage(service, opt == 'h' ? 0 : 2);
		background |= opt == 'D';
		service->supervised |= opt == 'S';
	}
	if (optind < argc)
		exit_with_usage(service, 2);
	return background;
}

static void catch_signals(struct kt_service *service)
{
	sigset_t set;

	signal(SIGPIPE, SIG_IGN);
	sigemptyset(&set);
	sigaddset(&set, SIGTERM);
	sigaddset(&set, SIGINT);
	sigaddset(&set, SIGHUP);
	sigprocmask(SIG_BLOCK, &set, NULL);
	signal(SIGHUP, SIG_DFL);
	service->signals = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
	if (service->signals < 0)
		err(1, "cannot catch signals");
}

/* Lock a pid file, so that only one daemon runs per network namespace. */
static int take_pid_file(const char *name, int if_running)
{
	char path[64];
	struct stat ns;
	int fd;

	if (stat("/proc/self/ns/net", &ns))
		err(1, "cannot read /proc/self/ns/net");
	mkdir(RUN_DIR, 0755);
	snprintf(path, sizeof(path), RUN_DIR "/%s-%lu.pid", name, (unsigned long)ns.st_ino);
	fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0)
		err(1, "cannot open %s", path);
	if (flock(fd, LOCK_EX | LOCK_NB))
		errx(if_running, "the daemon of this network namespace is already running");
	if (ftruncate(fd, 0))
		err(1, "cannot write %s", path);
	return fd;
}

void kt_service_start(struct kt_service *service, int argc, char **argv)
{
	bool background = read_options(service, argc, argv);
	int pid_file = take_pid_file(service->name, background ? 0 : RUNS);

	/* Keep secrets out of core dumps, and away from debuggers of other users. */
	prctl(PR_SET_DUMPABLE, 0);
	setvbuf(stderr, NULL, _IOLBF, 0);
	if (background && daemon(0, 1))
		err(1, "cannot go to the background");
	/* The command sends SIGHUP as soon as it finds the pid. */
	catch_signals(service);
	if (dprintf(pid_file, "%d\n", (int)getpid()) < 0)
		err(1, "cannot write the pid file");
	if (background) {
		kt_log_to_syslog();
		if (!freopen("/dev/null", "r+", stderr) || dup2(STDERR_FILENO, STDIN_FILENO) < 0 ||
		    dup2(STDERR_FILENO, STDOUT_FILENO) < 0)
			exit(1);
	}
	kt_oom_avoid();
}

void kt_service_take_signals(struct kt_service *service)
{
	struct signalfd_siginfo info;

	while (read(service->signals, &info, sizeof(info)) == sizeof(info)) {
		if (info.ssi_signo == SIGHUP)
			service->renew = true;
		else
			service->stopped = true;
	}
}

int kt_service_status(const struct kt_service *service)
{
	return service->stopped && service->supervised ? SIGNALLED : 0;
}
