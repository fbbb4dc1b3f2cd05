/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The retention of a transform's dead letters on the local broker. */
#ifndef KBROKER_TOOL_TRANSFORM_DEVICES_KEEP_H
#define KBROKER_TOOL_TRANSFORM_DEVICES_KEEP_H

/*
 * Makes @topic keep its records, unless it sets its own retention.ms. Returns KB_OK, or an exit
 * status after the error was reported.
 */
int kb_dead_keep(const char *topic);

#endif /* KBROKER_TOOL_TRANSFORM_DEVICES_KEEP_H */
