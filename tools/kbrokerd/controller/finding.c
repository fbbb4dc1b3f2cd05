// SPDX-License-Identifier: GPL-2.0-or-later
/* The encoding of a finding; see finding.h. */
#include <stdarg.h>
#include <stdio.h>

#include "finding.h"

static void put_optional(struct kbd_buf *buf, u16 type, const char *text)
{
	if (text)
		kbd_put_text(buf, type, text);
}

void kbd_finding_put(struct kbd_buf *buf, const struct kbd_finding *finding, const char *fmt, ...)
{
	size_t nest = kbd_nest(buf, KBD_A_FINDING);
	char text[KBD_FINDING_TEXT_MAX + 1];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	kbd_put_u8(buf, KBD_FINDING_KIND, finding->kind);
	kbd_put_u8(buf, KBD_FINDING_PROBLEM, finding->kind < KBD_FOUND_FIRST_WARNING);
	if (finding->node != KBD_NO_BROKER)
		kbd_put_u32(buf, KBD_FINDING_NODE, finding->node);
	kbd_put_text(buf, KBD_FINDING_TEXT, text);
	put_optional(buf, KBD_FINDING_COMMAND, finding->command);
	put_optional(buf, KBD_FINDING_PROBE, finding->probe);
	put_optional(buf, KBD_FINDING_ERROR, finding->error);
	put_optional(buf, KBD_FINDING_PARTITION, finding->partition);
	kbd_nest_end(buf, nest);
}
