/* SPDX-License-Identifier: GPL-2.0-only */
/* get_unaligned_be16() and the like. */
#ifndef _KBR_COMPAT_UNALIGNED_H
#define _KBR_COMPAT_UNALIGNED_H

#include "kbr_features.h"

#if KBR_HAVE_UNALIGNED_H
#include <linux/unaligned.h>
#else
#include <asm/unaligned.h>
#endif

#endif /* _KBR_COMPAT_UNALIGNED_H */
