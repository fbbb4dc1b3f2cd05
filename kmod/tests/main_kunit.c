// SPDX-License-Identifier: GPL-2.0-only
/*
 * Licence and namespaces of the test module. Each suite registers itself, with
 * kunit_test_suite() in tests/<area>_kunit.c.
 */
#include <linux/module.h>

#include "kbr_export.h"

MODULE_LICENSE("GPL");
MODULE_DESCRIPTION("KUnit suites of kbroker");
MODULE_IMPORT_NS(KBR_NAMESPACE(KBROKER_KUNIT));
