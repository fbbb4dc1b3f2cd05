// SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later
/* Reads the message of SASL PLAIN; see plain.h. */
#include <linux/errno.h>
#include <linux/string.h>
#include <linux/types.h>

#include "codec/auth/plain.h"
#include "codec/auth/scram.h"

/* Split the field before the first NUL off @rest. Returns false if there is no NUL. */
static bool kbr_plain_cut(struct kbr_str *rest, struct kbr_str *field)
{
	const char *end = rest->len > 0 ? memchr(rest->at, 0, rest->len) : NULL;

	if (!end)
		return false;
	field->at = rest->at;
	field->len = (s32)(end - rest->at);
	rest->at = end + 1;
	rest->len -= field->len + 1;
	return true;
}

int kbr_plain_parse(const struct kbr_str *text, struct kbr_str *user, struct kbr_str *password)
{
	struct kbr_str acts_as;

	*password = *text;
	if (!kbr_plain_cut(password, &acts_as) || !kbr_plain_cut(password, user) ||
	    !kbr_scram_is_name(user->at, user->len))
		return -EPROTO;
	if (acts_as.len && (acts_as.len != user->len || memcmp(acts_as.at, user->at, user->len)))
		return -EPROTO;
	if (!password->len || password->len > KBR_PLAIN_PASSWORD_MAX ||
	    memchr(password->at, 0, password->len))
		return -EPROTO;
	return 0;
}
