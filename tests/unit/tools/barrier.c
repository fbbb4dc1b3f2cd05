// SPDX-License-Identifier: GPL-2.0-only
/*
 * barrier FILE: prints "flush" if kbroker-serve adds a barrier for a disk in FILE, else "none".
 * O_TMPFILE fails here, as on overlayfs before Linux 6.10.
 */
#include <fcntl.h>

#undef O_TMPFILE
#define O_TMPFILE O_DIRECTORY
#include "kbroker-serve/directory/barrier.c"

struct kb_state kb;

int main(int argc, char **argv)
{
	int fd = argc == 2 ? open(argv[1], O_RDWR | O_CREAT, 0600) : -1;
	struct stat st;

	if (fd < 0)
		return 1;
	if (!ks_barrier_is_needed(fd)) {
		puts("none");
		return 0;
	}
	fd = ks_barrier_open(fd);
	puts(fd < 0 || fdatasync(fd) || fstat(fd, &st) || st.st_nlink ? "no barrier" : "flush");
	return 0;
}
