/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the socket of a running kbroker-serve. It is the file "socket" of the data directory.
 *
 * If that directory cannot hold a socket, this is a regular file with the broker's user id, a
 * space, and the directory that has the socket.
 * A link ~/.cache/kbroker/serve/PORT.data leads to the directory of the broker on that port.
 */
#ifndef KBROKER_TOOL_SERVE_SOCKET_H
#define KBROKER_TOOL_SERVE_SOCKET_H

#include <sys/socket.h>
#include <sys/types.h>
#include <sys/un.h>

#define KS_DATA_VARIABLE "KBROKER_SERVE_DATA"
#define KS_SERVICE_DATA "/var/lib/kbroker-serve"

/** ks_variable() - the value of an environment variable, or NULL if it is empty */
const char *ks_variable(const char *name);
/** ks_expand_home() - replace the "~/" that a shell leaves in "--data=~/x" */
const char *ks_expand_home(const char *path);
/** ks_default_path() - the default data directory for this many nodes, to be freed */
char *ks_default_path(int nodes);
/** ks_link_path() - the link for a port, to be freed */
char *ks_link_path(int port);

/** ks_socket_address() - the address of the socket in the open directory @dir */
struct sockaddr_un ks_socket_address(int dir);
/** ks_socket_elsewhere() - the directory that the file in @dir names, to be freed; or NULL */
char *ks_socket_elsewhere(int dir, uid_t *user);
/** ks_socket_connect() - connect to the broker of a directory; -1 with errno */
int ks_socket_connect(const char *path);
/** ks_socket_connect_usual() - connect to the broker that no option or variable has chosen */
int ks_socket_connect_usual(void);

/** kb_serve_hint() - a hint at a kbroker-serve of this user that is running, or NULL */
const char *kb_serve_hint(void);

#endif /* KBROKER_TOOL_SERVE_SOCKET_H */
