/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The choice of dead letters by the options of "kbroker group redrive". */
#ifndef KBROKER_TOOL_LETTER_CHOICE_H
#define KBROKER_TOOL_LETTER_CHOICE_H

#include "groups/letters.h"
#include "groups/offset_set.h"
#include "groups/queue.h"

/**
 * struct kb_letter_choice - the options that need parsing; --key, --header and --reason are used as they are
 * @partitions: --partition; empty: all
 * @offsets: --offset; empty: all
 * @jobs: --job
 * @jobs_count: entries of @jobs; 0: all
 * @since: --since, in ms
 * @until: --until, in ms
 */
struct kb_letter_choice {
	struct kb_offset_set partitions;
	struct kb_offset_set offsets;
	struct kb_job_name *jobs;
	size_t jobs_count;
	int64_t since;
	int64_t until;
};

/** kb_letter_choice_init() - read the options into a zeroed @choice; KB_OK or KB_USAGE (reported) */
int kb_letter_choice_init(struct kb_letter_choice *choice);
void kb_letter_choice_release(struct kb_letter_choice *choice);
/** kb_letter_is_chosen() - whether the parsed @letter of a job of @topic meets all options */
bool kb_letter_is_chosen(struct kb_letter_choice *choice, const char *topic, const struct kb_letter *letter);

#endif /* KBROKER_TOOL_LETTER_CHOICE_H */
