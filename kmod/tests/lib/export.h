/* SPDX-License-Identifier: GPL-2.0-only */
/* Kbuild writes tests/exports-gen.c, with one KBR_EXPORT() for each symbol that the test modules use. */
#ifndef _KBR_TESTS_LIB_EXPORT_H
#define _KBR_TESTS_LIB_EXPORT_H

#include <linux/compiler.h>

#include "kbr_export.h"

/*
 * An export needs only the address, so the declaration has no real type. The argument is one
 * symbol. It has no name, because checkpatch would take its two uses for two evaluations.
 */
#define KBR_EXPORT(...)			\
	extern char __VA_ARGS__[];	\
	EXPORT_SYMBOL_NS_GPL(__VA_ARGS__, KBR_NAMESPACE(KBROKER_KUNIT))

#endif /* _KBR_TESTS_LIB_EXPORT_H */
