/* SPDX-License-Identifier: GPL-2.0-or-later */
/* "kbroker top": the watched broker as text. */
#ifndef KBROKER_TOOL_TOP_H
#define KBROKER_TOOL_TOP_H

#include "watch/watch.h"

/** enum kb_top_part - parts of the screen, and the keys that show one of them alone */
enum kb_top_part {
	KB_TOP_TOPICS,
	KB_TOP_GROUPS,
	KB_TOP_QUEUES,
	KB_TOP_MIRRORS,
	KB_TOP_PROCESSES,
	KB_TOP_BROKERS,
	KB_TOP_ALL,
	KB_TOP_NOTICES,
};

/**
 * kb_top_print() - print the state of the broker
 * @watch: the broker
 * @part: the section to show below the figures
 * @rows: lines that fit, SIZE_MAX for all
 * @columns: characters that fit into a line, SIZE_MAX for all
 *
 * The last line counts the entries that do not fit. Only a terminal without room for the figures gets more
 * than @rows lines.
 */
void kb_top_print(const struct kb_watch *watch, enum kb_top_part part, size_t rows, size_t columns);

#endif /* KBROKER_TOOL_TOP_H */
