// SPDX-License-Identifier: GPL-2.0-or-later
/* Loading a library, or running another program; see loader.h. */
#include <dlfcn.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "host/loader.h"
#include "kbroker.h"

int kb_library_load(const struct kb_library *library, void *table)
{
	const char *const *file = library->files;
	const struct kb_library_call *call;
	void *handle, *address;

	while (!(handle = dlopen(*file, RTLD_NOW | RTLD_LOCAL)))
		if (!*++file)
			return kb_fail(ENOENT, library->hint, "%s: %s", library->need, dlerror());
	for (call = library->calls; call->name; call++) {
		address = dlsym(handle, call->name);
		if (!address)
			return kb_fail(ENOSYS, "install a newer version", "%s has no %s()", *file, call->name);
		memcpy((char *)table + call->at, &address, sizeof(address));
	}
	return KB_OK;
}

/* Returns an errno. */
static int exec_in(const char *dir, const char *below, const char *name)
{
	char *path = kb_asprintf("%s%s/%s", dir, below, name);
	int err;

	execv(path, kb.argv);
	err = errno;
	free(path);
	return err;
}

int kb_program_exec(const char *name, const char *hint)
{
	char *self = realpath("/proc/self/exe", NULL);
	int err = ENOENT;

	fflush(NULL);
	if (kb.via)
		setenv(KB_VIA_VARIABLE, kb.via, 1);
	if (self) {
		*strrchr(self, '/') = '\0';
		err = exec_in(self, "", name);
		/* The Debian package of kbroker-serve has its own copy. */
		if (err == ENOENT && kb.via)
			err = exec_in(self, "/../lib/kbroker-serve", name);
		free(self);
	}
	if (err == ENOENT) {
		execvp(name, kb.argv);
		err = errno;
	}
	if (err != ENOENT)
		return kb_fail(err, NULL, "cannot run %s: %s", name, strerror(err));
	return kb_fail(err, hint, "the program %s is not installed", name);
}
