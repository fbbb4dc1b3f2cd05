// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * "kbroker report": one file with what a maintainer needs to look into a problem.
 *
 * It is the output of the commands below. None of them prints records. The broker's configuration file is
 * not copied, since one from Kafka may have passwords and keys anywhere: it is shown as the options that it
 * stands for. In logs, what looks like a secret is masked. A command that hangs, as all may on a broken
 * kernel, is left behind.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "broker/config_file.h"
#include "cli/json.h"
#include "cli/served.h"
#include "kbroker.h"
#include "kernel/device.h"
#include "node/daemon.h"
#include "watch/cmd_report.h"

/* Bytes of one command's output, and how long it may take */
#define OUT_MAX		(1 << 20)
#define COMMAND_MS	20000

/* For the shell. $conf is the broker's configuration file, $dir the directory in it, $daemon its daemon's. */
static const char *const commands[] = {
	"kbroker version",
	"uname -srvm; grep -s PRETTY_NAME /etc/os-release; uptime; nproc",
	"cat /proc/sys/kernel/tainted /proc/meminfo",
	"grep -s . /proc/pressure/*",
	"dpkg-query -W 'kbroker*' 'libkbroker*' 'linux-image-*' 'linux-headers-*'",
	"dkms status kbroker; modinfo kbroker",
	"find /var/lib/dkms/kbroker -path '*/build/make.log' -exec tail -v -n 50 {} +",
	"kbroker module",
	"grep -s . /sys/module/kbroker/parameters/*",
	"kbroker broker describe",
	"kbroker broker status",
	"kbroker listener list",
	"kbroker connection list",
	"kbroker topic list",
	"kbroker topic list --deleted",
	"kbroker partition list",
	"kbroker group list",
	"kbroker transaction list",
	"kbroker mirror list",
	"kbroker user list",
	"kbroker acl list",
	"kbroker quota list",
	"kbroker op list",
	"kbroker cluster status",
	"kbroker cluster show",
	"kbroker peer list",
	"kbroker replica list",
	"kbroker request list",
	"kbroker broker start --config \"$conf\" --dry-run",
	"cat \"$daemon/daemon.conf\"",
	("used=$(kbroker broker describe 2>/dev/null | sed -n 's/^ *directory[[:space:]]\\{1,\\}//p'); "
	 "cd \"${used:-$dir}\" && pwd && df -hT . && df -hi . && ls -la"),
	"systemctl --no-pager status kbroker kbrokerd kbroker-tlsd kbroker-tokend kbroker-tier",
	"journalctl --no-hostname -q -n 1000 -u kbroker -u kbrokerd -u kbroker-tlsd -u 'kbroker-mirror@*'",
	"journalctl --no-hostname -q -n 200 -u kbroker-tokend -u kbroker-tier",
	"tail -n 1000 \"$daemon/log\"",
	"journalctl --no-hostname -q -n 3000 -k || dmesg | tail -n 3000",
	"journalctl --no-hostname -q -n 500 -k -b -1",
};

/* kbroker-serve has no packages, units or configuration file, and its logs are elsewhere. */
static bool needs_host(const char *command)
{
	static const char *const starts[] = {
		"dpkg-query", "dkms", "find /var/lib/dkms", "systemctl", "journalctl",
		"kbroker broker start", "tail -n 1000",
	};

	for (size_t i = 0; i < ARRAY_SIZE(starts); i++)
		if (!strncmp(command, starts[i], strlen(starts[i])))
			return true;
	return false;
}

/* The end of a setting's name that has a secret, as in "ssl.keystore.password" */
static const char *const secrets[] = { "password", "passwd", "secret", "token", "jaas.config", "credentials" };

/* Returns the first secret value of @line, as in "password=X" or "--password X", or NULL. */
static char *secret_in(char *line)
{
	char *found, *first = NULL;
	size_t i;

	for (i = 0; i < ARRAY_SIZE(secrets); i++) {
		for (found = line; (found = strcasestr(found, secrets[i]));) {
			found += strlen(secrets[i]);
			if (strchr("=: \t", *found) && *found) {
				found += strspn(found, "=: \t");
				if (*found && (!first || found < first))
					first = found;
			}
		}
	}
	return first;
}

void kb_report_add(FILE *out, char *text)
{
	char *line, *next, *secret;

	for (line = text; *line; line = next) {
		next = strchrnul(line, '\n');
		if (*next)
			*next++ = '\0';
		secret = secret_in(line);
		if (secret)
			fprintf(out, "%.*s***\n", (int)(secret - line), line);
		else
			fprintf(out, "%s\n", line);
	}
}

/* read what a command prints until it ends or its time is over; returns the reason to stop early, or NULL */
static const char *read_all(int fd, char *text)
{
	struct pollfd pfd = { .fd = fd, .events = POLLIN };
	int64_t end = kb_mono_ms() + COMMAND_MS, left;
	const char *why = NULL;
	size_t len = 0;
	ssize_t n = 1;

	while (n > 0 && !why) {
		left = end - kb_mono_ms();
		if (kb_interrupted())
			why = "interrupted";
		else if (left <= 0 || !kb_poll(&pfd, 1, (int)left))
			why = "no answer in 20 seconds";
		else if (len == OUT_MAX)
			why = "the rest is left out";
		else if (pfd.revents)
			n = read(fd, text + len, OUT_MAX - len);
		if (!why && pfd.revents && n > 0)
			len += (size_t)n;
		pfd.revents = 0;
	}
	text[len] = '\0';
	return why;
}

void kb_report_run(FILE *out, const char *command)
{
	/* the commands are shown as users type them, but mean this program and its broker */
	char *script = kb_asprintf("kbroker() { \"$exe\" --color never --broker \"$broker\" \"$@\"; }\n%s", command);
	char *const argv[] = { "sh", "-c", script, NULL };
	char *text = kb_alloc(OUT_MAX + 1);
	posix_spawn_file_actions_t files;
	posix_spawnattr_t attr;
	extern char **environ;
	const char *why;
	int fds[2], err;
	pid_t pid;

	fprintf(out, "\n# %s\n", command);
	err = pipe2(fds, O_CLOEXEC) ? errno : 0;
	if (err)
		goto out;
	posix_spawn_file_actions_init(&files);
	posix_spawn_file_actions_addopen(&files, 0, "/dev/null", O_RDONLY, 0);
	posix_spawn_file_actions_adddup2(&files, fds[1], 1);
	posix_spawn_file_actions_adddup2(&files, fds[1], 2);
	posix_spawnattr_init(&attr);
	/* a group of its own, so that all of it can be ended */
	posix_spawnattr_setflags(&attr, POSIX_SPAWN_SETPGROUP);
	err = posix_spawn(&pid, "/bin/sh", &files, &attr, argv, environ);
	posix_spawnattr_destroy(&attr);
	posix_spawn_file_actions_destroy(&files);
	close(fds[1]);
	if (!err) {
		why = read_all(fds[0], text);
		kb_report_add(out, text);
		if (why)
			fprintf(out, "[%s]\n", why);
		if (why)
			kill(-pid, SIGKILL);
		/* one that hangs in the kernel does not end */
		waitpid(pid, NULL, why ? WNOHANG : 0);
	}
	close(fds[0]);
out:
	if (err)
		fprintf(out, "[cannot run it: %s]\n", strerror(err));
	fflush(out);
	free(text);
	free(script);
}

/* Passes the broker's name and paths to the report's commands in the environment. */
static void set_variables(void)
{
	char *daemon = kb_daemon_dir(), *conf = kb_asprintf("/run/kbroker/%s.conf", kb_broker_name());
	char dir[PATH_MAX], exe[PATH_MAX];
	ssize_t n = readlink("/proc/self/exe", exe, sizeof(exe) - 1);

	exe[n < 0 ? 0 : n] = '\0';
	kb_server_file_get(access(conf, R_OK) ? KB_SERVICE_FILE : conf, "log.dirs", dir,
			   sizeof(dir));
	setenv("exe", exe, 1);
	setenv("broker", kb_broker_name(), 1);
	setenv("daemon", daemon, 1);
	setenv("conf", access(conf, R_OK) ? KB_SERVICE_FILE : conf, 1);
	setenv("dir", dir[0] ? dir : "/var/lib/kbroker", 1);
	setenv("LC_ALL", "C", 1);
	free(conf);
	free(daemon);
}

static char *default_name(void)
{
	time_t now = time(NULL);
	char when[32];

	strftime(when, sizeof(when), "%Y%m%d-%H%M%S", localtime(&now));
	return kb_asprintf("kbroker-report-%s.txt", when);
}

static int create_file(const char *path, void (*collect)(FILE *out))
{
	/* names of clients and topics are not for everybody on this machine */
	int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600), err;
	FILE *out = fd < 0 ? NULL : fdopen(fd, "w");

	if (!out)
		return kb_fail(errno, errno == EEXIST ? "give another name" :
			       "name a file in another directory, or '-' for standard output",
			       "cannot create %s: %s", path, strerror(errno));
	collect(out);
	err = ferror(out) ? EIO : 0;
	if (fclose(out))
		err = errno;
	if (!err && !kb_interrupted())
		return KB_OK;
	unlink(path);
	return kb_fail(err, NULL, "cannot write %s: %s", path, err ? strerror(err) : "interrupted");
}

static void print_name(const char *path)
{
	struct kb_json js;

	if (!kb.json) {
		printf("%s\n", path);
		return;
	}
	kb_json_init(&js, stdout, true);
	kb_json_object(&js, NULL);
	kb_json_string(&js, "file", path);
	kb_json_object_end(&js);
	kb_json_finish(&js);
}

int kb_report_write(const char *name, void (*collect)(FILE *out))
{
	char *path = name ? kb_strdup(name) : default_name();
	int ret;

	kb_signals_catch();
	if (!strcmp(path, "-")) {
		collect(stdout);
		ret = kb_interrupted() ? kb_fail(EINTR, NULL, "interrupted") : KB_OK;
	} else {
		ret = create_file(path, collect);
		if (ret == KB_OK)
			print_name(path);
	}
	free(path);
	if (ret == KB_OK)
		kb_note("The report contains addresses, and names of topics, groups and users. %s",
			"Read it before you send it.");
	return ret ?: kb_out_check();
}

static void collect(FILE *out)
{
	bool is_served = kb_is_served();
	struct kb_progress progress;

	set_variables();
	kb_progress_start(&progress, "collecting");
	for (size_t i = 0; i < ARRAY_SIZE(commands) && !kb_interrupted(); i++) {
		if (out != stdout)
			kb_progress_update(&progress, i, ARRAY_SIZE(commands), "%.40s",
					   commands[i]);
		if (!is_served || !needs_host(commands[i]))
			kb_report_run(out, commands[i]);
	}
	/* With --nodes there are several daemons. */
	if (is_served)
		kb_report_run(out,
			      "find /var/lib/kbroker -maxdepth 2 -path '*/daemon*/log' -exec tail -v -n 1000 {} +");
	kb_progress_end(&progress);
}

static int cmd_report(int argc, char **argv)
{
	int ret = kb_report_write(argc ? argv[0] : NULL, collect);

	if (ret == KB_OK && geteuid())
		kb_remark("the report is incomplete, because the command was not run as root");
	return ret;
}

const struct kb_cmd kb_cmds_report[] = {
	{ NULL, "[FILE]", "write a diagnostics file for a bug report; it contains no records",
	  NULL, cmd_report },
	{ 0 }
};
