/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The file in a daemon's directory that shows that its node has left the cluster. */
#ifndef KBROKER_COMMON_LEFT_H
#define KBROKER_COMMON_LEFT_H

/* Marker file: the controller has confirmed that this node's broker and daemon were removed. */
#define KBD_LEFT	"left"

#endif /* KBROKER_COMMON_LEFT_H */
