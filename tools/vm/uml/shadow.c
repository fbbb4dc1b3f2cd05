// SPDX-License-Identifier: GPL-2.0-only
/*
 * Loaded into the user-mode kernel (LD_PRELOAD): its processes do not inherit KASAN's
 * shadow memory. They are copies of the kernel's own process, never look at the shadow,
 * and copying 100 MiB of page table entries for each took a third of a test's time.
 */
#define _GNU_SOURCE
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

/* the kernel calls it by this name */
void *mmap64(void *address, size_t length, int protection, int flags, int fd, off64_t offset)
{
	void *map = (void *)syscall(SYS_mmap, address, length, protection, flags, fd, offset);

	/* nothing else is that large: an eighth of the address space */
	if (map != MAP_FAILED && length > 1UL << 40)
		madvise(map, length, MADV_DONTFORK);
	return map;
}
