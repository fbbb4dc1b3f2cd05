// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * kbrokerd: the controller daemon of a cluster of brokers.
 *
 *	kbrokerd --dir DIR [--daemon]
 *	kbrokerd --ask ADDRESS:PORT --cluster-id UUID --secret-file FILE [--tls-conf FILE]
 *	kbrokerd --vacant ADDRESS:PORT --cluster-id UUID --secret-file FILE TEXT
 *	kbrokerd --dir DIR --probe [--tls-conf FILE] [ADDRESS:PORT]...
 *	kbrokerd --dir DIR --survey [ID,...]
 */
#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/base64.h"
#include "base/version.h"
#include "common/helper.h"
#include "common/notify.h"
#include "daemon.h"
#include "kbrokerd/net/ask.h"
#include "kbrokerd/net/ask_login.h"
#include "kbrokerd/net/resolver.h"
#include "kbrokerd/net/tls_files.h"
#include "kbrokerd/net/vacant.h"
#include "output.h"
#include "pid_file.h"
#include "priority.h"
#include "survivor.h"

/* Consecutive identical messages are logged only once in this many seconds. */
#define AGAIN_S	60
/* kbd_log_rarely() logs at most this many lines in AGAIN_S seconds. */
#define RARE_MAX	48
/* The share of one format, so that failed handshakes do not hide other messages */
#define RARE_ALIKE_MAX	16

static const char usage[] =
	"usage: kbrokerd --dir DIR [--daemon]\n"
	"       kbrokerd --ask ADDRESS:PORT --cluster-id UUID --secret-file FILE [--tls-conf FILE]\n"
	"       kbrokerd --ask-login[-tls] ADDRESS:PORT\n"
	"       kbrokerd --vacant ADDRESS:PORT --cluster-id UUID --secret-file FILE TEXT\n"
	"       kbrokerd --dir DIR --probe [--tls-conf FILE] [ADDRESS:PORT]...\n"
	"       kbrokerd --dir DIR --survey [ID,...]\n"
	"\n"
	"The controller daemon of a cluster of kbroker brokers. The daemons of all nodes elect\n"
	"a controller, which elects the leaders of partitions and keeps the cluster's topics;\n"
	"each daemon passes the decisions to its kernel. 'kbroker cluster init' and\n"
	"'kbroker cluster join' create the daemon's directory and start it.\n"
	"\n"
	"  -d, --dir DIR            the daemon's directory, with daemon.conf and secret\n"
	"      --daemon             run in the background after startup, and log to DIR/log\n"
	"      --ask ADDRESS:PORT   ask the daemon at this address for the cluster's brokers and\n"
	"                           daemons, and print them\n"
	"      --cluster-id UUID    with --ask: the cluster's id\n"
	"      --secret-file FILE   with --ask: file with the cluster's secret\n"
	"      --ask-login ADDRESS:PORT\n"
	"                           print whether a broker's listener asks clients to log in\n"
	"      --ask-login-tls ADDRESS:PORT\n"
	"                           the same for a listener with TLS\n"
	"      --vacant ADDRESS:PORT\n"
	"                           listen there, and answer each --ask with the error TEXT\n"
	"      --probe              check this node's certificate, and print whether the daemons at\n"
	"                           the addresses use TLS\n"
	"      --survey             print which nodes answer, and what a rescue of these or of the\n"
	"                           named ones may lose\n"
	"      --tls-conf FILE      with --ask or --probe: use the settings for TLS in this file\n"
	"  -h, --help               show this text\n"
	"      --version            show the version\n";

void kbd_log(const char *fmt, ...)
{
	static char last[512];
	static time_t last_s;
	struct timespec ts;
	struct tm tm;
	char stamp[32], line[512];
	size_t len;
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(line, sizeof(line), fmt, ap);
	va_end(ap);
	clock_gettime(CLOCK_REALTIME, &ts);
	/* Drop a repeat of the last line, so that an action that is retried for ever cannot fill the disk. */
	if (!strcmp(line, last) && ts.tv_sec >= last_s && ts.tv_sec - last_s < AGAIN_S)
		return;
	strcpy(last, line);
	last_s = ts.tv_sec;
	gmtime_r(&ts.tv_sec, &tm);
	len = strftime(stamp, sizeof(stamp), "%Y-%m-%dT%H:%M:%S", &tm);
	snprintf(stamp + len, sizeof(stamp) - len, ".%03ldZ", ts.tv_nsec / 1000000);
	kbd_output_line(stamp, line);
}

void kbd_log_rarely(const char *fmt, ...)
{
	static char lines[RARE_MAX + 1][384];
	static const char *formats[RARE_MAX];
	static unsigned int count;
	static u64 since_ns;
	unsigned int alike = 0, i;
	va_list ap;

	if (!count || uv_hrtime() - since_ns > AGAIN_S * 1000000000ULL) {
		since_ns = uv_hrtime();
		count = 0;
	}
	va_start(ap, fmt);
	vsnprintf(lines[count], sizeof(lines[0]), fmt, ap);
	va_end(ap);
	for (i = 0; strcmp(lines[i], lines[count]); i++)
		alike += formats[i] == fmt;
	if (i < count || count == RARE_MAX || alike == RARE_ALIKE_MAX)
		return;
	formats[count] = fmt;
	kbd_log("%s", lines[count++]);
}

/* Log a system call that the sandbox refused. This runs in a signal handler, in any thread. */
static void log_refusal(const char *line)
{
	struct iovec parts[] = { { "kbrokerd: ", 10 }, { (char *)line, strlen(line) }, { "\n", 1 } };

	while (writev(STDERR_FILENO, parts, 3) < 0 && errno == EINTR)
		;
}

int kbd_confine(struct kt_sandbox *sandbox)
{
	int err;

	sandbox->report = log_refusal;
	err = kt_sandbox_enter(sandbox);
	if (err)
		kbd_log("cannot drop privileges: %s", strerror(-err));
	return err;
}

#define READY		"READY=1"
#define STRANDED	"STATUS=waiting for another member\n" READY

/* The parent waits until the child listens; until then the child's messages go to the terminal. */
static int await_child(int fd, pid_t child)
{
	int status;
	char byte;

	if (read(fd, &byte, 1) == 1)
		return byte == STRANDED[0] ? KBD_EXIT_STRANDED : 0;
	if (waitpid(child, &status, 0) == child && WIFEXITED(status) && WEXITSTATUS(status))
		return WEXITSTATUS(status);
	return 1;
}

/**
 * struct start - descriptors opened before entering the sandbox, for use once the daemon listens; -1 if unused
 * @waiter: pipe or socket to the process that waits for the start
 * @log: DIR/log, when running in the background
 * @null: /dev/null, when running in the background
 * @lacks: warning to log if the daemon could not raise its priority, or NULL
 */
struct start {
	int waiter;
	int log;
	int null;
	const char *lacks;
};

/* Report readiness once the daemon listens. A background daemon logs to DIR/log from now on. */
static void started(void *arg, bool stranded)
{
	const char *ready = stranded ? STRANDED : READY;
	const struct start *start = arg;

	if (start->log >= 0) {
		dup2(start->log, STDERR_FILENO);
		close(start->log);
	}
	if (start->null >= 0) {
		dup2(start->null, STDIN_FILENO);
		dup2(start->null, STDOUT_FILENO);
		close(start->null);
	}
	if (start->lacks)
		kbd_log("%s", start->lacks);
	if (start->waiter < 0)
		return;
	if (write(start->waiter, ready, strlen(ready)) < 0)
		kbd_log("the process that started the daemon has exited");
	close(start->waiter);
}

static int serve(const char *dir, bool background)
{
	char why[KBD_WHY_CONF], *full = realpath(dir, NULL);
	struct start start = { -1, -1, -1, NULL };
	int ready[2] = { -1, -1 };
	struct kbd_conf conf;
	pid_t child;
	int status;

	/* SIGHUP asks a daemon to reload, and this one notices new certificates by itself. */
	signal(SIGHUP, SIG_IGN);
	if (!full || chdir(full)) {
		fprintf(stderr, "kbrokerd: cannot open directory %s: %s\n", dir, strerror(errno));
		return 1;
	}
	if (kbd_conf_read(&conf, full, why)) {
		fprintf(stderr, "kbrokerd: %s\n", why);
		return 1;
	}
	if (background) {
		if (pipe2(ready, O_CLOEXEC)) {
			fprintf(stderr, "kbrokerd: cannot go to the background: %s\n", strerror(errno));
			return 1;
		}
		child = fork();
		if (child < 0) {
			fprintf(stderr, "kbrokerd: cannot go to the background: %s\n", strerror(errno));
			return 1;
		}
		if (child) {
			close(ready[1]);
			return await_child(ready[0], child);
		}
		close(ready[0]);
		setsid();
	}
	status = kbd_pid_file_take(full) ?: kbd_survivor_obey(&conf);
	if (status)
		return status;
	/* Read the configuration again: kbd_survivor_obey() may have replaced the cluster's secret. */
	if (kbd_conf_read(&conf, full, why)) {
		fprintf(stderr, "kbrokerd: %s\n", why);
		return 1;
	}
	setvbuf(stderr, NULL, _IOLBF, 0);
	start.waiter = background ? ready[1] : kt_notify_connect();
	if (background) {
		start.log = open("log", O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
		start.null = open("/dev/null", O_RDWR | O_CLOEXEC);
	}
	start.lacks = kbd_priority_raise();
	return kbd_daemon_run(&conf, started, &start);
}

/* Load the TLS settings in @path into @conf->self; @wherever forces optional TLS. Returns 0 or the exit status. */
static int use_tls(struct kbd_conf *conf, const char *path, bool wherever)
{
	static struct kbd_tls tls;
	char why[KBD_WHY_CONF];
	int err = kbd_conf_read_tls(&tls.conf, path, why);

	_Static_assert(KBD_WHY_CONF >= KT_WHY_SIZE, "both kinds of reasons fit");
	signal(SIGPIPE, SIG_IGN);
	if (wherever)
		tls.conf.mode = KBROKER_CLUSTER_TLS_OPTIONAL;
	if (err || kbd_tls_load(&tls, conf, why)) {
		fprintf(stderr, "%s\n", why);
		return 1;
	}
	conf->self.tls = tls.conf.mode;
	conf->self.creds = tls.creds;
	return 0;
}

/* Enter a sandbox without capabilities or files: a query needs neither. Returns 0 or the exit status. */
static int confine_client(void)
{
	struct kt_sandbox sandbox = { 0 };
	int err = kbd_resolver_add(NULL) ?: kt_helpers_start(false);

	if (err)
		fprintf(stderr, "kbrokerd: cannot start a second process: %s\n", strerror(-err));
	return err || kbd_confine(&sandbox);
}

static int confine_listener(void)
{
	return kbd_confine(&(struct kt_sandbox){ 0 });
}

/* Asks the daemon at @address. With @vacancy it listens there instead, and gives that answer. */
static int ask(const char *address, const char *cluster, const char *file, const char *tls,
	       const char *vacancy)
{
	struct kbd_conf conf = { .self.id = -1 };
	char why[KBD_WHY_CONF];

	if (!cluster || !file) {
		fprintf(stderr, "kbrokerd: --%s needs --cluster-id and --secret-file\n",
			vacancy ? "vacant" : "ask");
		return 2;
	}
	if (kbr_uuid_parse(cluster, conf.self.cluster)) {
		fprintf(stderr, "kbrokerd: --cluster-id: '%s' is not a UUID of 22 characters\n", cluster);
		return 2;
	}
	if (kbd_secret_read(file, conf.secret, why, sizeof(why))) {
		fprintf(stderr, "kbrokerd: %s\n", why);
		return 1;
	}
	if (kbd_link_key(conf.secret, sizeof(conf.secret), conf.self.key)) {
		fprintf(stderr, "kbrokerd: cannot derive a key from the secret\n");
		return 1;
	}
	if (vacancy) {
		signal(SIGPIPE, SIG_IGN);
		return kbd_vacant_run(&conf.self, address, vacancy, confine_listener);
	}
	return (tls ? use_tls(&conf, tls, false) : 0) ?: confine_client() ?: kbd_ask_status(&conf.self, address);
}

static int ask_login(const char *address, bool tls)
{
	struct sockaddr_storage at;

	if (kbd_address(address, &at)) {
		fprintf(stderr, "kbrokerd: '%s' is not ADDRESS:PORT\n", address);
		return 2;
	}
	signal(SIGPIPE, SIG_IGN);
	kt_sandbox_prepare();
	return confine_client() ?: kbd_ask_login(&at, tls);
}

static int probe(const char *dir, const char *tls, char *const addresses[], unsigned int count)
{
	char why[KBD_WHY_CONF], path[256];
	struct kbd_conf conf;

	if (kbd_conf_read(&conf, dir, why)) {
		fprintf(stderr, "%s\n", why);
		return 1;
	}
	snprintf(path, sizeof(path), "%s/" KBD_TLS_CONF, conf.dir);
	return use_tls(&conf, tls ?: path, !tls) ?: confine_client() ?: kbd_ask_tls(&conf.self, addresses, count);
}

static int survey(const char *dir, const char *survivors)
{
	char why[KBD_WHY_CONF], full[PATH_MAX];
	struct kbd_conf conf;

	if (!realpath(dir, full) || chdir(full)) {
		fprintf(stderr, "cannot open directory %s: %s\n", dir, strerror(errno));
		return 1;
	}
	if (kbd_conf_read(&conf, full, why)) {
		fprintf(stderr, "%s\n", why);
		return 1;
	}
	return use_tls(&conf, KBD_TLS_CONF, false) ?: kbd_survivor_survey(&conf, survivors, confine_client);
}

int main(int argc, char **argv)
{
	static const struct option options[] = {
		{ "dir", required_argument, NULL, 'd' },
		{ "daemon", no_argument, NULL, 'D' },
		{ "ask", required_argument, NULL, 'a' },
		{ "vacant", required_argument, NULL, 'v' },
		{ "ask-login", required_argument, NULL, 'l' },
		{ "ask-login-tls", required_argument, NULL, 'L' },
		{ "cluster-id", required_argument, NULL, 'c' },
		{ "secret-file", required_argument, NULL, 's' },
		{ "probe", no_argument, NULL, 'p' },
		{ "survey", no_argument, NULL, 'S' },
		{ "tls-conf", required_argument, NULL, 't' },
		{ "help", no_argument, NULL, 'h' },
		{ "version", no_argument, NULL, 'V' },
		{ 0 }
	};
	const char *dir = NULL, *address = NULL, *cluster = NULL, *file = NULL, *tls = NULL;
	bool background = false, probes = false, surveys = false, vacant = false;
	int opt;

	while ((opt = getopt_long(argc, argv, "d:h", options, NULL)) >= 0) {
		switch (opt) {
		case 'd':
			dir = optarg;
			break;
		case 'D':
			background = true;
			break;
		case 'a':
		case 'v':
			address = optarg;
			vacant = opt == 'v';
			break;
		case 'l':
		case 'L':
			return ask_login(optarg, opt == 'L');
		case 'c':
			cluster = optarg;
			break;
		case 's':
			file = optarg;
			break;
		case 'p':
			probes = true;
			break;
		case 'S':
			surveys = true;
			break;
		case 't':
			tls = optarg;
			break;
		case 'V':
			return puts("kbrokerd " KBR_VERSION) < 0;
		case 'h':
			fputs(usage, stdout);
			return 0;
		default:
			fputs(usage, stderr);
			return 2;
		}
	}
	if (!dir == !address || (surveys && (!dir || probes)) ||
	    (vacant && (tls || optind == argc)) ||
	    (probes ? !dir : optind + surveys + vacant < argc || (dir && tls))) {
		fputs(usage, stderr);
		return 2;
	}
	/* Keep the cluster's secret out of core dumps, and away from debuggers of other users. */
	prctl(PR_SET_DUMPABLE, 0);
	kt_sandbox_prepare();
	if (tls && access(tls, R_OK)) {
		fprintf(stderr, "kbrokerd: cannot read %s: %s\n", tls, strerror(errno));
		return 1;
	}
	if (surveys)
		return survey(dir, argv[optind]);
	if (probes)
		return probe(dir, tls, argv + optind, argc - optind);
	return dir ? serve(dir, background) :
		     ask(address, cluster, file, tls, vacant ? argv[optind] : NULL);
}
