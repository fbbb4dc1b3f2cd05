// SPDX-License-Identifier: GPL-2.0-or-later
/* Running programs, and small operations on files. */
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "guest.h"

char *format(char *buf, size_t size, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(buf, size, fmt, ap);
	va_end(ap);
	return buf;
}

/* The result is not freed, because each of these processes ends soon. */
char **joined(char *const first[], char *const second[])
{
	struct ks_frame all = { 0 };

	while (*first)
		ks_word(&all, "%s", *first++);
	while (*second)
		ks_word(&all, "%s", *second++);
	return ks_words(&all);
}

/* Starts a program with these three as its standard descriptors. */
pid_t spawn(char *const argv[], int in, int out, int errors)
{
	posix_spawn_file_actions_t actions;
	posix_spawnattr_t attr;
	sigset_t none;
	pid_t pid;

	sigemptyset(&none);
	posix_spawnattr_init(&attr);
	posix_spawnattr_setsigmask(&attr, &none);
	posix_spawnattr_setflags(&attr, POSIX_SPAWN_SETSIGMASK);
	posix_spawn_file_actions_init(&actions);
	posix_spawn_file_actions_adddup2(&actions, in, STDIN_FILENO);
	posix_spawn_file_actions_adddup2(&actions, out, STDOUT_FILENO);
	posix_spawn_file_actions_adddup2(&actions, errors, STDERR_FILENO);
	errno = posix_spawnp(&pid, argv[0], &actions, &attr, argv, environ);
	if (errno)
		err(1, "cannot run %s", argv[0]);
	posix_spawn_file_actions_destroy(&actions);
	return pid;
}

pid_t must_fork(void)
{
	pid_t pid = fork();

	if (pid < 0)
		err(1, "cannot start a process");
	return pid;
}

int wait_for(pid_t pid)
{
	int status;

	return waitpid(pid, &status, 0) < 0 ? 1 : ks_exit_status(status);
}

int run(char *const argv[])
{
	return wait_for(spawn(argv, STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO));
}

/* *@output gets what the program prints, to be freed. With NULL that is dropped. */
int run_captured(char *const argv[], char **output)
{
	int fd = memfd_create("output", MFD_CLOEXEC);
	int status = wait_for(spawn(argv, STDIN_FILENO, fd, fd));
	off_t len = lseek(fd, 0, SEEK_END);

	if (output) {
		*output = calloc(1, len + 1);
		if (!*output || pread(fd, *output, len, 0) < 0)
			err(1, "cannot read the output of %s", argv[0]);
	}
	close(fd);
	return status;
}

static void exit_if_failed(const char *program, int status)
{
	if (status > 128)
		warnx("%s was killed: %s", program, strsignal(status - 128));
	if (status)
		exit(1);
}

void must_run(char *const argv[])
{
	exit_if_failed(argv[0], run(argv));
}

/* The user sees the program's output only if it fails. */
void must_run_silently(char *const argv[])
{
	char *output;
	int status = run_captured(argv, &output);

	if (status)
		fputs(output, stderr);
	free(output);
	exit_if_failed(argv[0], status);
}

/*
 * Runs a command that starts a node's daemon. It also fails if the daemon runs, and waits for a
 * member to connect because its log is unusable. Such a node heals only if it keeps running.
 */
void must_start_daemon(char *const argv[], bool silently)
{
	char *output;
	int status = run_captured(argv, &output);

	if (status || !silently)
		fputs(output, stderr);
	if (!strstr(output, "is running, but cannot use its log"))
		exit_if_failed(argv[0], status);
	free(output);
}

void make_dirs(const char *path)
{
	char *copy = TEXT("%s/", path);

	for (char *slash = copy; (slash = strchr(slash + 1, '/')); *slash = '/') {
		*slash = '\0';
		if (mkdir(copy, 0755) && errno != EEXIST)
			err(1, "cannot create %s", copy);
	}
}

void mount_at(const char *source, const char *path, const char *type, unsigned long flags,
	      const char *options)
{
	make_dirs(path);
	if (mount(source, path, type, flags, options))
		err(1, "cannot mount %s", source);
}

void write_text(const char *path, const char *text)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);

	if (fd < 0 || !ks_write_all(fd, text, strlen(text)) || close(fd))
		err(1, "cannot write %s", path);
}

/* Returns @buf with the file's first line, which is empty if it cannot be read. */
char *read_line(const char *path, char *buf, size_t size)
{
	FILE *file = fopen(path, "re");

	if (!file || !fgets(buf, size, file))
		buf[0] = '\0';
	if (file)
		fclose(file);
	buf[strcspn(buf, "\r\n")] = '\0';
	return buf;
}
