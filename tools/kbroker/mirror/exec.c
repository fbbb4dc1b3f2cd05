// SPDX-License-Identifier: GPL-2.0-only
/* program.h for the command, which does without librdkafka. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "kbroker.h"
#include "program.h"

int kb_mirror_program(void)
{
	char *self = realpath("/proc/self/exe", NULL);
	int err = ENOENT;

	fflush(NULL);
	if (self) {
		char *beside = kb_asprintf("%.*s/" KB_MIRROR_PROGRAM, (int)(strrchr(self, '/') - self), self);

		execv(beside, kb.argv);
		err = errno;
		free(beside);
		free(self);
	}
	if (err == ENOENT) {
		execvp(KB_MIRROR_PROGRAM, kb.argv);
		err = errno;
	}
	if (err != ENOENT)
		return kb_fail(err, NULL, "cannot run " KB_MIRROR_PROGRAM ": %s", strerror(err));
	return kb_fail(err, "install the package kbroker-mirror; or install librdkafka-dev, and repeat 'make install'",
		       "the program " KB_MIRROR_PROGRAM " is not installed");
}

int kb_mirror_run(const struct kb_mirror *mirror)
{
	(void)mirror;
	return kb_mirror_program();
}

int kb_mirror_check(const struct kb_mirror *mirror)
{
	(void)mirror;
	return kb_mirror_program();
}

int kb_mirror_compare(const struct kb_mirror *mirror, const struct kb_mirror_compare *how)
{
	(void)mirror;
	(void)how;
	return kb_mirror_program();
}

int kb_mirror_promote(int argc, char **argv, int64_t timeout_ms)
{
	(void)argc;
	(void)argv;
	(void)timeout_ms;
	return kb_mirror_program();
}
