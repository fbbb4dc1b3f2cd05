/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The daemon's part of "kbroker cluster rescue".
 *
 * A rescue replaces both the Raft log and the cluster's secret. If a node crashed between the two
 * and then ran, it could talk to the lost nodes with the log of the new cluster. So the command
 * changes neither. It runs "kbrokerd --survey", stops the node, and leaves an order file
 * (rescue_files.h). These invariants make a crash at any point harmless:
 *
 * - The daemon executes the order before it runs, and does not run if that fails.
 * - The old log is copied once, before it is changed. The first survivor builds its new log from
 *   that copy, and the others start with an empty log. So every step can be repeated.
 * - The order file is removed last, after the other changes in the daemon's directory are on disk.
 *
 * The working directory is the daemon's. The functions return the exit code 0, or print a message
 * and return another exit code.
 */
#ifndef _KBROKERD_SURVIVOR_H
#define _KBROKERD_SURVIVOR_H

#include "conf.h"

/**
 * kbd_survivor_survey() - print what is left of the cluster; kbrokerd(8) describes the lines
 * @named: ids of the other survivors; NULL: the nodes whose daemons answer
 * @confine: called before the other daemons are asked; returns an exit code
 */
int kbd_survivor_survey(const struct kbd_conf *conf, const char *named, int (*confine)(void));

/** kbd_survivor_obey() - execute a pending rescue order, if any; this may replace the secret */
int kbd_survivor_obey(const struct kbd_conf *conf);

#endif /* _KBROKERD_SURVIVOR_H */
