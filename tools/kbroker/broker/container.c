// SPDX-License-Identifier: GPL-2.0-or-later
/* The container or the service of a process; see container.h. */
#include <stdlib.h>
#include <string.h>

#include "broker/container.h"
#include "kbroker.h"

#define ID_DIGITS	64

/* The text before a container's id in the path of its cgroup, with systemd as the manager of cgroups and without */
static const struct {
	const char *prefix;
	const char *runtime;
} runtimes[] = {
	{ "/libpod-", "Podman" },
	{ "/docker-", "Docker" },
	{ "/docker/", "Docker" },
	{ "/cri-containerd-", "containerd" },
	{ "/crio-", "CRI-O" },
};

char *kb_cgroup_of(int pid)
{
	char path[32], *line = NULL, *found = NULL, *name;
	size_t room = 0;
	FILE *file;

	snprintf(path, sizeof(path), "/proc/%d/cgroup", pid);
	file = fopen(path, "re");
	/* "0::PATH" comes last; with version 1 of cgroups, it may be missing or be the root */
	while (file && getline(&line, &room, file) > 0) {
		line[strcspn(line, "\n")] = '\0';
		name = strstr(line, ":/");
		if (name && name[2]) {
			free(found);
			found = kb_strdup(name + 1);
		}
	}
	free(line);
	if (file)
		fclose(file);
	return found ?: kb_strdup("/");
}

char *kb_container_name(const char *cgroup)
{
	const char *id, *last = strrchr(cgroup, '/') + 1, *suffix = strrchr(last, '.');
	size_t i;

	for (i = 0; i < ARRAY_SIZE(runtimes); i++) {
		id = strstr(cgroup, runtimes[i].prefix);
		if (!id)
			continue;
		id += strlen(runtimes[i].prefix);
		if (strspn(id, "0123456789abcdef") == ID_DIGITS)
			return kb_asprintf("%s container %.12s", runtimes[i].runtime, id);
	}
	if (suffix && !strcmp(suffix, ".service"))
		return kb_asprintf("service %s", last);
	return kb_asprintf("cgroup %s", cgroup);
}
