// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The program kbroker-serve of the tar file and the image. It is static, and runs lib/launcher with
 * the bundled ld.so, wherever these lie. A script needs a shell, which changes the environment.
 *
 * That ld.so is called lib/kbroker-serve, because the process gets its name. It is /proc/self/exe,
 * too, so the launcher looks for its kernel in lib. It also finds kbroker-mirror there, which is a
 * link to this program, and runs lib/mirror.
 */
#include <err.h>
#include <errno.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <unistd.h>

int main(int argc, char **argv)
{
	char **words = calloc(argc + 5, sizeof(*words));
	char *self = realpath("/proc/self/exe", NULL), *dir;
	const char *called = strrchr((char *)getauxval(AT_EXECFN), '/');
	bool is_mirror = called && !strcmp(called, "/kbroker-mirror");

	if (!self)
		err(1, "cannot read /proc/self/exe");
	dir = dirname(self);
	if (!words || asprintf(&words[0], "%s/lib/kbroker-serve", dir) < 0 ||
	    asprintf(&words[4], "%s/lib/%s", dir, is_mirror ? "mirror" : "launcher") < 0)
		errx(1, "out of memory");
	words[1] = "--inhibit-cache";
	words[2] = "--argv0";
	/* "kbroker serve" passes its own words on. A link may have any other name. */
	words[3] = strcmp(program_invocation_short_name, "kbroker") ? "kbroker-serve" : "kbroker";
	memcpy(words + 5, argv + 1, argc * sizeof(*words));
	execv(words[0], words);
	if (errno == ENOENT)
		errx(1, "%s is missing: link to this program instead of copying it", words[0]);
	err(1, "cannot run %s", words[0]);
}
