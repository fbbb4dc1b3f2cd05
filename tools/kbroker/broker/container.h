/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The container or the service that a process belongs to, according to its cgroup. */
#ifndef KBROKER_TOOL_CONTAINER_H
#define KBROKER_TOOL_CONTAINER_H

/* the path of the process's cgroup, to be freed; "/" if it is not known */
char *kb_cgroup_of(int pid);
/* Returns a name such as "Podman container 0123456789ab", "service app.service" or "cgroup /a/b", to be freed. */
char *kb_container_name(const char *cgroup);

#endif /* KBROKER_TOOL_CONTAINER_H */
