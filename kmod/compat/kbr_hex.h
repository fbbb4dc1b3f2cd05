/* SPDX-License-Identifier: GPL-2.0-only */
/* bin2hex() and the like. */
#ifndef _KBR_COMPAT_HEX_H
#define _KBR_COMPAT_HEX_H

#include "kbr_features.h"

#if KBR_HAVE_HEX_H
#include <linux/hex.h>
#else
#include <linux/kernel.h>
#endif

#endif /* _KBR_COMPAT_HEX_H */
