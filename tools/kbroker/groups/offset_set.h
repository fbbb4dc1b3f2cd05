/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A set of offsets or partitions, and its text, such as "5,7-9". */
#ifndef KBROKER_TOOL_OFFSET_SET_H
#define KBROKER_TOOL_OFFSET_SET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/** struct kb_offset_range - the numbers from @first to @last */
struct kb_offset_range {
	int64_t first;
	int64_t last;
};

/**
 * struct kb_offset_set - a set of numbers; it is empty when zeroed
 * @ranges: its members, in any order unless @sorted
 * @count: entries of @ranges
 * @room: capacity of @ranges
 * @sorted: @ranges rise and do not overlap
 */
struct kb_offset_set {
	struct kb_offset_range *ranges;
	size_t count;
	size_t room;
	bool sorted;
};

void kb_offset_set_add(struct kb_offset_set *set, int64_t first, int64_t last);
/** kb_offset_set_parse() - add the numbers of @text to @set; false if @text is malformed or has none */
bool kb_offset_set_parse(struct kb_offset_set *set, const char *text);
/** kb_offset_set_text() - the text of @set, which the caller frees */
char *kb_offset_set_text(const struct kb_offset_set *set);
bool kb_offset_set_has(struct kb_offset_set *set, int64_t offset);
/** kb_offset_set_clear() - free the members of @set, which is then empty */
void kb_offset_set_clear(struct kb_offset_set *set);

#endif /* KBROKER_TOOL_OFFSET_SET_H */
