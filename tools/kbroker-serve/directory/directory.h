/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The data directory: where it is, its lock, and the socket for "kbroker serve exec". */
#ifndef KBROKER_SERVE_DIRECTORY_H
#define KBROKER_SERVE_DIRECTORY_H

#include "host/serve_socket.h"
#include "kbroker-serve/plan.h"

#define KS_TEMPORARY	"kbroker-serve-tmp."
#define KS_LOG		"kernel.log"
#define KS_OLD_LOG	"kernel.log.1"

/**
 * struct ks_directory - an open data directory
 * @fd: the directory
 * @lock: its locked file; the lock lasts while one of the broker's processes has it open
 * @sessions: the socket, which listens
 * @link: the path of the link to it, or NULL
 */
struct ks_directory {
	int fd;
	int lock;
	int sessions;
	char *link;
};

/** ks_directory_choose() - set the directory of @plan, and its nodes if they are 0 */
int ks_directory_choose(struct ks_plan *plan);
/** ks_directory_open() - create the directory if it is missing, and lock it */
int ks_directory_open(struct ks_plan *plan, struct ks_directory *dir);
/** ks_directory_link() - make the link, once the ports are bound; a broker also runs without it */
void ks_directory_link(const struct ks_plan *plan, struct ks_directory *dir);
void ks_directory_close(const struct ks_plan *plan, struct ks_directory *dir);

/** ks_directory_has_broker() - whether the broker that the options choose is running */
bool ks_directory_has_broker(void);
/** ks_directory_connect() - connect to the broker that the options choose; -1 (reported) */
int ks_directory_connect(void);

#endif /* KBROKER_SERVE_DIRECTORY_H */
