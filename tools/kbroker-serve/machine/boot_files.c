// SPDX-License-Identifier: GPL-2.0-or-later
/* Finding the guest's kernel and root; see boot_files.h. */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "boot_files.h"
#include "kbroker.h"

#define VARIABLE "KBROKER_SERVE_GUEST"

static bool open_in(struct ks_boot_files *files, const char *path)
{
	static const char *const kernels[] = {
		"linux", "linux-aarch64", "linux-x86_64", "linux-s390x",
	};
	int dir = open(path, O_PATH | O_CLOEXEC);

	*files = (struct ks_boot_files){ .kernel = -1 };
	files->root = openat(dir, "root.img", O_RDONLY | O_CLOEXEC);
	for (size_t i = 0; files->root >= 0 && files->kernel < 0 && i < ARRAY_SIZE(kernels); i++) {
		files->kernel = openat(dir, kernels[i], O_RDONLY | O_CLOEXEC);
		files->arch = i ? strchr(kernels[i], '-') + 1 : NULL;
	}
	if (files->kernel >= 0) {
		files->initrd = openat(dir, "initrd", O_RDONLY | O_CLOEXEC);
		files->dir = realpath(path, NULL);
	} else {
		close(files->root);
	}
	close(dir);
	return files->dir;
}

static const char *given_directory(void)
{
	const char *path = getenv(VARIABLE);

	return path && *path ? path : NULL;
}

static const char *own_directory(void)
{
	static char self[PATH_MAX];

	return realpath("/proc/self/exe", self) ? dirname(self) : NULL;
}

bool ks_boot_files_open(struct ks_boot_files *files)
{
	/* These are the places in the tar file, in an installation, and in a build. */
	static const char *const places[] = { ".", "../lib/kbroker-serve", "../serve" };
	const char *own = own_directory();
	bool found = false;

	if (given_directory())
		return open_in(files, given_directory());
	for (size_t i = 0; own && !found && i < ARRAY_SIZE(places); i++) {
		char *path = kb_asprintf("%s/%s", own, places[i]);

		found = open_in(files, path);
		free(path);
	}
	return found;
}

int ks_boot_files_missing(void)
{
	const char *own = own_directory();

	if (given_directory())
		return kb_fail(ENOENT, "unset " VARIABLE " to use the installed ones",
			       "the kernel and root.img are missing in %s", given_directory());
	if (!own)
		return kb_fail(errno, NULL, "cannot read /proc/self/exe: %s", strerror(errno));
	return kb_fail(ENOENT, "install the package again; in a checkout, run 'make serve-build'",
		       "the files linux and root.img are missing beside %s", own);
}
