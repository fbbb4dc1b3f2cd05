/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Translates the kernel's requests into messages for the controller. */
#ifndef _KBROKERD_BROKER_REQUEST_H
#define _KBROKERD_BROKER_REQUEST_H

#include "kbrokerd/state/encode.h"
#include "kbrokerd/state/state.h"

/** kbd_request_kind() - get the KBROKER_REQUEST_KIND_* of a request; 0 if it has none */
u8 kbd_request_kind(const struct kbd_buf *attrs);
/**
 * kbd_request_put_topic_id() - add the UUID of the topic that request @id creates
 * @incarnation: incarnation of the kernel's broker
 *
 * The UUID is unique per request and stays the same on a retry, in case only the response was lost. Its first bytes
 * decide which broker gets the first partition.
 */
void kbd_request_put_topic_id(const u8 *incarnation, u64 id, struct kbd_buf *buf);
/**
 * kbd_request_put_command() - build the command for an election or reassignment that a Kafka client requested
 *
 * The controller gets the same commands as from "kbroker cluster".
 * Return: 0; -ESRCH: there is no reassignment to cancel.
 */
int kbd_request_put_command(const struct kbd_state *state, const struct kbd_buf *attrs,
			    struct kbd_buf *buf);

#endif /* _KBROKERD_BROKER_REQUEST_H */
