/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The words for a cluster whose level is too low for this version. */
#ifndef KBROKER_COMMON_OLD_NODES_H
#define KBROKER_COMMON_OLD_NODES_H

#define KBD_OLD_NODES	"these nodes have an older version of kbroker or of its module"
#define KBD_LEVEL_RISES	"the controller is about to raise the level"
#define KBD_FULL_STOP	"stop all nodes, install this version on each, and start them"
#define KBD_LEVEL_REMEDY \
	"if all nodes have version 0.7.0 or later, run 'kbroker cluster upgrade'; otherwise " \
	KBD_FULL_STOP

#endif /* KBROKER_COMMON_OLD_NODES_H */
