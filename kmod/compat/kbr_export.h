/* SPDX-License-Identifier: GPL-2.0-only */
/* KBR_NAMESPACE(name): the namespace of exported symbols, as EXPORT_SYMBOL_NS_GPL() and MODULE_IMPORT_NS() take it. */
#ifndef _KBR_COMPAT_EXPORT_H
#define _KBR_COMPAT_EXPORT_H

#include <linux/export.h>

#include "kbr_features.h"

#if KBR_HAVE_NAMESPACE_TOKEN
#define KBR_NAMESPACE(name)	name
#else
#define KBR_NAMESPACE(name)	#name
#endif

#endif /* _KBR_COMPAT_EXPORT_H */
