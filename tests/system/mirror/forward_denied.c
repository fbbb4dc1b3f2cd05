// SPDX-License-Identifier: GPL-2.0-only
/*
 * A library for LD_PRELOAD: opening a device of the broker fails as under a service's DevicePolicy=, which the
 * user-mode kernel lacks.
 * gcc: -shared -fPIC -U_FORTIFY_SOURCE
 */
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <sys/stat.h>

int open(const char *path, int flags, ...)
{
	mode_t mode = 0;
	struct stat st;
	va_list ap;

	va_start(ap, flags);
	if (flags & O_CREAT)
		mode = va_arg(ap, mode_t);
	va_end(ap);
	if (!stat(path, &st) && S_ISCHR(st.st_mode) && st.st_rdev >> 8 > 10) {
		errno = EPERM;
		return -1;
	}
	return openat(AT_FDCWD, path, flags, mode);
}
