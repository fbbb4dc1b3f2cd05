/* SPDX-License-Identifier: GPL-2.0-only */
/* References to credentials that several tasks share. */
#ifndef _KBR_BASE_CRED_H
#define _KBR_BASE_CRED_H

#include <linux/cred.h>

/** kbr_cred_get() - take a reference on @cred, and return it */
static inline const struct cred *kbr_cred_get(const struct cred *cred)
{
	/* get_cred() clears a flag with a plain write. Tasks that race there all write 0. */
	return data_race(get_cred(cred));
}

#endif
