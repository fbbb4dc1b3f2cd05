/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The daemon's part of "kbroker cluster rescue". The command runs "kbrokerd --survey", stops the node, and leaves an
 * order file (rescue_files.h). The daemon's next start executes the order before anything else, and removes the file
 * last. So after a crash the daemon never runs with a half-finished rescue.
 *
 * The working directory is the daemon's. The functions return the exit code 0, or 1 after a message.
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
