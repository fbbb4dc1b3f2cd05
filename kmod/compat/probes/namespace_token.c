// SPDX-License-Identifier: GPL-2.0-only
/* The namespace of an exported symbol is still written without quotes. */
#include <linux/module.h>

MODULE_IMPORT_NS(KBR_NO_STRING);
