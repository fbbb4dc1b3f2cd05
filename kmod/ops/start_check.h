/* SPDX-License-Identifier: GPL-2.0-only */
/* A start compares files with what other files say of them; see start_check.c. */
#ifndef _KBR_OPS_START_CHECK_H
#define _KBR_OPS_START_CHECK_H

struct kbr_broker;
struct kbr_log_report;
struct kbr_offset_table;
struct kbr_partition;
struct kbr_refusal;

/** kbr_start_read_table() - read the offset checkpoint @path, or warn that it is unusable */
int kbr_start_read_table(struct kbr_broker *broker, const char *path,
			 struct kbr_offset_table **table);
/**
 * kbr_start_check_segments() - report the lost segments of a log that was just opened
 * @swept: another program has removed files from the log's directory
 */
void kbr_start_check_segments(struct kbr_partition *part, const struct kbr_log_report *report,
			      bool swept);
/** kbr_start_check_rights() - refuse files of users, ACLs and mappings that have changed */
int kbr_start_check_rights(struct kbr_broker *broker, struct kbr_refusal *why);
/** kbr_start_check_topics() - refuse a standalone broker that has lost its whole metadata log */
int kbr_start_check_topics(struct kbr_broker *broker, struct kbr_refusal *why);

#endif /* _KBR_OPS_START_CHECK_H */
