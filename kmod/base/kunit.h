/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * Exports symbols of kbroker.ko to its KUnit module (kbroker_kunit.ko).
 * Builds without that module, such as those of user space, export nothing.
 */
#ifndef _KBR_BASE_KUNIT_H
#define _KBR_BASE_KUNIT_H

#ifdef KBR_WITH_KUNIT
#include "kbr_export.h"
#define KBR_EXPORT_IF_KUNIT(sym)	EXPORT_SYMBOL_NS_GPL(sym, KBR_NAMESPACE(KBROKER_KUNIT))
#define KBR_VISIBLE_IF_KUNIT
#else
#define KBR_EXPORT_IF_KUNIT(sym)	struct kbr_kunit_unused_##sym
#define KBR_VISIBLE_IF_KUNIT		static
#endif

#endif /* _KBR_BASE_KUNIT_H */
