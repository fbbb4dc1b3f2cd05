/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The files that hold generations (generations.h). The promise log's file in the broker's directory
 * has this node's own generation and the known ones. The daemon's directory has only the former.
 *
 * Each generation is a line of a fixed size within one sector, with a checksum that includes the
 * cluster and the node. A line that is corrupt, or belongs to another node, counts as missing: it
 * must never make a current disk look old. A line that cannot be read is not missing, and is an
 * error. These functions wait for the disk, in any thread.
 */
#ifndef _KBROKERD_GENERATION_FILES_H
#define _KBROKERD_GENERATION_FILES_H

#include "conf.h"

#define KBD_GENERATIONS_MAX	(2 * KBD_BROKERS_MAX)

/**
 * struct kbd_generation_list - the latest known generation of each node, including this one
 * @count: number of nodes
 * @node: their generations, in no order
 */
struct kbd_generation_list {
	unsigned int count;
	struct kbd_generation node[KBD_GENERATIONS_MAX];
};

/**
 * kbd_generation_read_logs() - read the file in the broker's directory
 * @own: set to the directory's generation, or to 0
 * @behind: set if the directory was restored, and its replicas have not caught up since
 * @known: set to the known generations
 *
 * Return: 0, also if the file is missing; or a negative errno.
 */
int kbd_generation_read_logs(const struct kbd_conf *conf, u64 *own, bool *behind,
			     struct kbd_generation_list *known);
/** kbd_generation_read_daemon() - the same for the generation of the daemon's directory */
int kbd_generation_read_daemon(const struct kbd_conf *conf, u64 *own);

/** kbd_generation_write_logs() - store @known, and unless @own is 0 the rest; 0 or -errno */
int kbd_generation_write_logs(const struct kbd_conf *conf, u64 own, bool behind,
			      const struct kbd_generation_list *known);
int kbd_generation_write_daemon(const struct kbd_conf *conf, u64 own);

#endif /* _KBROKERD_GENERATION_FILES_H */
