/* SPDX-License-Identifier: GPL-2.0-only */
/* Kbuild writes tests/exports-gen.c, with one KBR_EXPORT() for each symbol that the test modules use. */
#ifndef _KBR_TESTS_LIB_EXPORT_H
#define _KBR_TESTS_LIB_EXPORT_H

#include <linux/compiler.h>

#include "kbr_export.h"

/* An export needs only the address, so the declaration has no real type. */
#define KBR_EXPORT(sym)		\
	extern char sym[];	\
	EXPORT_SYMBOL_NS_GPL(sym, KBR_NAMESPACE(KBROKER_KUNIT))

#endif /* _KBR_TESTS_LIB_EXPORT_H */
