/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lists and discards the files that a broker keeps apart from its topics. */
#ifndef KBROKER_TOOL_KEPT_H
#define KBROKER_TOOL_KEPT_H

#include "kbroker.h"
#include "kernel/nl.h"

/**
 * struct kb_kept_filter - selects among the directories of single partitions
 * @topic: the name of their topic
 * @partition: their partition; -1: any
 * @directory: the name of the directory; NULL: any
 * @has_id: their topic must have @id
 * @id: UUID
 */
struct kb_kept_filter {
	const char *topic;
	int64_t partition;
	const char *directory;
	bool has_id;
	unsigned char id[KBROKER_UUID_SIZE];
};

extern const struct kb_opt kb_discard_opts[];

/** kb_kept_filter_parse() - read --partition, --directory and --id; KB_OK or KB_USAGE (reported) */
int kb_kept_filter_parse(struct kb_kept_filter *filter, const char *topic);
/** kb_kept_matches() - does @filter select @msg, an entry of the list of deleted data? */
bool kb_kept_matches(const struct kb_kept_filter *filter, const struct kb_nl_msg *msg);
/** kb_kept_list() - "kbroker topic list --deleted" */
int kb_kept_list(void);
/** kb_kept_discard() - "kbroker topic discard TOPIC" */
int kb_kept_discard(int argc, char **argv);

#endif /* KBROKER_TOOL_KEPT_H */
