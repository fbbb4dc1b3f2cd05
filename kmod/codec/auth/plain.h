/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/* The only message of SASL PLAIN (RFC 4616): "[user to act as] NUL user NUL password". */
#ifndef _KBR_CODEC_AUTH_PLAIN_H
#define _KBR_CODEC_AUTH_PLAIN_H

#include "codec/wire.h"

/* Longest password, bytes */
#define KBR_PLAIN_PASSWORD_MAX	1024

/**
 * kbr_plain_parse() - read a client's message
 * @text: the message
 * @user: out: a valid name (kbr_scram_is_name()), inside @text
 * @password: out: not empty, inside @text
 *
 * Return: 0; -EPROTO malformed, too long, or the client wants to act as another user.
 */
int kbr_plain_parse(const struct kbr_str *text, struct kbr_str *user, struct kbr_str *password);

#endif /* _KBR_CODEC_AUTH_PLAIN_H */
