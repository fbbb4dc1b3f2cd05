// SPDX-License-Identifier: GPL-2.0-or-later
/* The memory that the cgroup leaves to the guest; see memory.h. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "host/mount_table.h"
#include "kbroker.h"
#include "memory.h"

#define MIB		(1LL << 20)
/* The host's processes and their page tables take this, and a further part of the limit. */
#define HOST_BYTES	(32 * MIB)
/* QEMU itself takes this. It has no translations with KVM, but emulation may take over. */
#define QEMU_BYTES	((48 + KS_TRANSLATIONS_MIB) * MIB)
/* The part is also for the disk's pages in the host's cache, until they have been written. */
#define HOST_PART	8

/* Lowers *@limit to the number after @key at the start of a line. "max" is no number. */
static void lower(int64_t *limit, const char *dir, const char *name, const char *key)
{
	char *path = kb_asprintf("%s/%s", dir, name), line[128];
	FILE *file = fopen(path, "re");
	int64_t bytes;

	free(path);
	if (!file)
		return;
	while (fgets(line, sizeof(line), file))
		if (!strncmp(line, key, strlen(key)) &&
		    sscanf(line + strlen(key), "%" SCNd64, &bytes) == 1 && bytes >= 0)
			*limit = MIN(*limit, bytes);
	fclose(file);
}

/* A container's mount often shows only its own part of the hierarchy. */
static void lower_along(int64_t *limit, const struct kb_mount_entry *mount, const char *cgroup)
{
	size_t hidden = mount->root[1] ? strlen(mount->root) : 0;
	char *dir, *slash;

	if (strncmp(cgroup, mount->root, hidden) || !strchr("/", cgroup[hidden]))
		return;
	dir = kb_asprintf("%s%s", mount->target, cgroup + hidden);
	do {
		lower(limit, dir, "memory.max", "");
		lower(limit, dir, "memory.high", "");
		lower(limit, dir, "memory.limit_in_bytes", "");
		lower(limit, dir, "memory.stat", "hierarchical_memory_limit ");
		slash = strrchr(dir + strlen(mount->target), '/');
		if (slash)
			*slash = '\0';
	} while (slash);
	free(dir);
}

/* A line of that file is "NUMBER:CONTROLLERS:PATH", without controllers for version 2. */
static int64_t cgroup_limit(void)
{
	FILE *file = fopen("/proc/self/cgroup", "re");
	char *line = NULL, *rest, *controllers;
	struct kb_mount_table mounts;
	int64_t limit = INT64_MAX;
	size_t size = 0;

	if (!file)
		return limit;
	kb_mount_table_read(getpid(), &mounts);
	while (getline(&line, &size, file) > 0) {
		rest = line;
		strsep(&rest, ":");
		controllers = strsep(&rest, ":");
		if (!rest || (*controllers && !strstr(controllers, "memory")))
			continue;
		rest[strcspn(rest, "\n")] = '\0';
		for (size_t i = 0; i < mounts.count; i++)
			if (!strcmp(mounts.list[i].type, *controllers ? "cgroup" : "cgroup2"))
				lower_along(&limit, &mounts.list[i], rest);
	}
	kb_mount_table_free(&mounts);
	free(line);
	fclose(file);
	return limit;
}

void ks_memory_fit(struct ks_plan *plan, int64_t least)
{
	int64_t outside = HOST_BYTES + (plan->machine == KS_USER_MODE ? 0 : QEMU_BYTES);
	int64_t limit = cgroup_limit(), room = limit - limit / HOST_PART - outside, needed;
	char has[16], inside[16], wanted[16];

	room -= room % MIB;
	if (!kb_opt_has("memory"))
		plan->memory = MAX(MIN(plan->memory, room), least);
	if (plan->memory <= room)
		return;
	needed = roundup((plan->memory + outside) * HOST_PART / (HOST_PART - 1), MIB);
	kb_warn("the cgroup's memory limit of %s is too low for %s inside, so %s; raise it to %s%s",
		kb_human_bytes(limit, has), kb_human_bytes(plan->memory, inside),
		"the broker may be killed under load", kb_human_bytes(needed, wanted),
		room >= least ? ", or leave out --memory" : "");
}
