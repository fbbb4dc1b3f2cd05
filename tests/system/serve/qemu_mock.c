// SPDX-License-Identifier: GPL-2.0-only
/*
 * Stands in for QEMU, and prints what the launcher lets it do.
 * With KVM it does not boot: it hangs if the guest has 200 MiB, and ends otherwise.
 * With 300 MiB it halts after the boot, as QEMU does after an error of KVM.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

static bool has_word(char **argv, const char *word)
{
	while (*argv && strcmp(*argv, word))
		argv++;
	return *argv;
}

/* The program lies in "bin", beside the test's home directory. */
static int open_in_home(const char *program, const char *name, int flags)
{
	char path[4096];

	snprintf(path, sizeof(path), "%.*s/../home/%s", (int)(strrchr(program, '/') - program),
		 program, name);
	return open(path, flags, 0600);
}

static void report(const char *action, int result)
{
	if (result >= 0)
		printf("can %s\n", action);
}

int main(int argc, char **argv)
{
	pid_t child;

	setlinebuf(stdout);
	if (has_word(argv, "kvm"))
		return has_word(argv, "200M") ? sleep(3600) : 1;
	puts("kbroker-serve: the guest has booted");
	if (has_word(argv, "300M")) {
		puts("KVM internal error. Suberror: 1");
		sleep(3600);
	}
	/* This call fails with ENOENT while the gate is open. */
	for (int i = 0; i < 6000 && execv("/absent", argv) && errno != ENOSYS; i++)
		usleep(10000);
	if (errno != ENOSYS)
		puts("can execute");
	report("read", open_in_home(argv[0], "private/file", O_RDONLY));
	report("write", open_in_home(argv[0], "private/file", O_RDWR));
	report("share", open_in_home(argv[0], "common/file", O_WRONLY | O_CREAT));
	report("connect", socket(AF_UNIX, SOCK_DGRAM, 0));
	report("signal", kill(0, 0));
	report("outlive", prctl(PR_SET_PDEATHSIG, 0));
	child = fork();
	if (!child)
		_exit(0);
	report("fork", child);
	puts("can finish");
	return 0;
}
