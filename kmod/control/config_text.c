// SPDX-License-Identifier: GPL-2.0-only
/* Looks up the description of a config. */
#include <linux/bsearch.h>
#include <linux/string.h>

#include "control/config_text.h"

static int kbr_config_text_order(const void *name, const void *text)
{
	return strcmp(name, ((const struct kbr_config_text *)text)->name);
}

const struct kbr_config_text *kbr_config_text_find(const char *name)
{
	return bsearch(name, kbr_config_texts, kbr_config_texts_count, sizeof(kbr_config_texts[0]),
		       kbr_config_text_order);
}
