/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A restore keeps no state of its own: until its last step each topic is a mirror whose mirror.source
 * names the backup, and the end of each log says where the restore resumes.
 *
 * The functions return KB_OK, KB_USAGE or KB_REFUSED (reported).
 */
#ifndef KBROKER_TOOL_BACKUP_RESTORING_H
#define KBROKER_TOOL_BACKUP_RESTORING_H

#include <stdatomic.h>

#include "backup/broker_info.h"
#include "backup/choose_backup.h"
#include "backup/tiered.h"
#include "kbroker.h"

#define KB_AUTHORIZER	"authorizer.class.name"

enum kb_target_state {
	KB_TARGET_NEW,
	KB_TARGET_BEGUN,	/* an earlier run created the topic */
	KB_TARGET_THERE,	/* an earlier run finished the topic */
	KB_TARGET_RESTORED,	/* this run finished the topic */
};

/**
 * struct kb_restore_target - a topic that is restored
 * @saved: the topic as the manifest describes it
 * @name: its name in the broker
 * @source: the value of the topic's mirror.source config until its restore is finished
 * @state: its progress
 * @replicas: its replication factor; 0: the broker's default
 * @configs: its final configs; a value of NULL is the broker's default
 * @ends: the offset at which each partition ends
 * @attaches: NULL unless it is attached to its tier; then whether each partition has objects there
 * @records: number of records to restore
 * @beyond: an existing topic ends later than @ends
 * @deleted: offsets before @ends that an existing topic has deleted since
 * @incomplete: a backup object is missing or damaged, so the topic cannot be finished
 * @skipped: objects that were left out with --skip-damaged
 */
struct kb_restore_target {
	const struct kb_saved_topic *saved;
	char *name;
	char *source;
	enum kb_target_state state;
	int32_t replicas;
	struct kb_config_list configs;
	int64_t *ends;
	bool *attaches;
	int64_t records;
	bool beyond;
	int64_t deleted;
	atomic_bool incomplete;
	atomic_size_t skipped;
};

/**
 * struct kb_restoring - a restore
 * @nl: netlink connection to the broker
 * @broker_info: the broker
 * @catalog: the broker's topics before the restore; configs are loaded only for topics with an unfinished restore
 * @root: directory of its devices
 * @archive: the store
 * @listings: the tiers in the store
 * @manifest: the backup
 * @choice: the topics of the command line
 * @until: --until, or KB_UNTIL_NONE
 * @predated: the store has a backup of the same broker or cluster that began before @until
 * @replicas: --replication-factor, or 0
 * @jobs: --jobs
 * @whole: the command line neither names nor renames topics, so users and the like are restored, too
 * @targets: in the order of the manifest
 * @count: number of @targets
 * @configs: the broker's configs that the restore sets
 * @partial: the result lacks something, which was reported
 * @stored: number of restored settings (users, ACLs and so on) of each kind
 */
struct kb_restoring {
	struct kb_nl nl;
	struct kb_broker_info broker_info;
	struct kb_catalog catalog;
	char *root;
	struct kb_archive archive;
	struct kb_listings listings;
	struct kb_manifest manifest;
	struct kb_choice choice;
	int64_t until;
	bool predated;
	int64_t replicas;
	int jobs;
	bool whole;
	struct kb_restore_target *targets;
	size_t count;
	struct kb_config_list configs;
	bool partial;
	size_t stored[KB_SETTING_KINDS];
};

static inline bool kb_target_unfinished(const struct kb_restore_target *target)
{
	return target->state == KB_TARGET_NEW || target->state == KB_TARGET_BEGUN;
}

/* restoring.c */
/** kb_restore_open_broker() - connect to the broker, whose devices must be mounted */
int kb_restore_open_broker(struct kb_restoring *r);
/** kb_restore_load_catalog() - load the broker's topics with their configs */
int kb_restore_load_catalog(struct kb_restoring *r);
int kb_restore_create_topics(struct kb_restoring *r);
/** kb_restore_release() - free all but the archive */
void kb_restore_release(struct kb_restoring *r);
const char *kb_target_state_word(const struct kb_restore_target *target);

/* restore_plan.c: choose the backup and the targets, and refuse what cannot work; changes nothing */
int kb_restore_plan(struct kb_restoring *r);
/** kb_restore_lacks() - report something that the result will lack, which makes the exit status 1 */
void kb_restore_lacks(struct kb_restoring *r, const char *fmt, ...) kb_printf(2, 3);
/** kb_restore_leaves_out() - does the command line have "--without @what"? */
bool kb_restore_leaves_out(const char *what);

/* restore_until.c */
/**
 * kb_restore_extend() - add the records of the following backup to @r->manifest, so that it reaches the time of --until
 *
 * @index is the position of @r->manifest in @backups.
 */
int kb_restore_extend(struct kb_restoring *r, const struct kb_backups *backups, size_t index);
/** kb_restore_check_cover() - warn if the backups may lack records that @target had at the time of --until */
void kb_restore_check_cover(struct kb_restoring *r, const struct kb_restore_target *target);

/* restore_broker.c */
/**
 * kb_restore_plan_broker() - choose the broker configs to restore; refuse if clients would get more access than before
 */
int kb_restore_plan_broker(struct kb_restoring *r);
int kb_restore_broker(struct kb_restoring *r);

/* restore_cut.c */
/**
 * kb_restore_find_ends() - find the end offsets and the record count that @target will have, taking --until into
 *     account
 */
int kb_restore_find_ends(struct kb_restoring *r, struct kb_restore_target *target);
/**
 * kb_restore_compare() - compare the topic @there with the last records that @target would get
 * @target: its @beyond and @deleted are set
 * @verdict: result: negative if they differ; 0 if no record can be compared; else positive
 */
int kb_restore_compare(struct kb_restoring *r, struct kb_restore_target *target, const struct kb_topic *there,
		       int *verdict);

/**
 * kb_restore_same_end() - compare the last record of @other with that of a partition of @saved
 * @same: set to false if both have a record among the offsets of @other, and the last ones differ
 */
int kb_restore_same_end(struct kb_restoring *r, const struct kb_saved_topic *saved, int32_t index,
			const struct kb_saved_partition *other, bool *same);

/* restore_tier.c */
int kb_restore_check_tier_options(void);
/** kb_restore_plan_tiers() - choose which topics stay tiered, and which of those are attached */
int kb_restore_plan_tiers(struct kb_restoring *r);
/** kb_restore_take_tier() - plan to attach @target to the tier @id, and name what that lacks */
int kb_restore_take_tier(struct kb_restoring *r, struct kb_restore_target *target, const char *id);
/** kb_restore_tier_user() - the broker's topic that has the tier id @id, or NULL */
const struct kb_topic *kb_restore_tier_user(const struct kb_restoring *r, const char *id);
/** kb_restore_await_tiers() - wait until the topics are attached, and raise their ends */
int kb_restore_await_tiers(struct kb_restoring *r);

/* restore_topic.c */
/** kb_restore_choose_configs() - choose @target's replication factor and configs from the backup and the options */
int kb_restore_choose_configs(struct kb_restoring *r, struct kb_restore_target *target);
/**
 * kb_restore_same_configs() - does the existing topic @there have the access rights and configs planned for @target?
 */
bool kb_restore_same_configs(const struct kb_restore_target *target, const struct kb_topic *there);
/** kb_restore_check_options() - refuse options that would have no effect on the finished topic @there */
int kb_restore_check_options(const struct kb_restoring *r, const struct kb_restore_target *target,
			     const struct kb_topic *there);
/** kb_restore_check_retention() - warn of what retention deletes; refuse if that is most */
int kb_restore_check_retention(struct kb_restoring *r, const struct kb_restore_target *target);
/** kb_restore_create() - create the topic as a mirror that deletes nothing */
int kb_restore_create(struct kb_restoring *r, const struct kb_restore_target *target);
/** kb_restore_trim() - set the topic's log start offsets to the saved ones */
int kb_restore_trim(struct kb_restoring *r, const struct kb_restore_target *target);
/** kb_restore_finish() - apply the topic's configs and make it writable, in one step */
int kb_restore_finish(struct kb_restoring *r, struct kb_restore_target *target);

/* restore_records.c: write the records of the unfinished targets; a lost object makes its target incomplete */
int kb_restore_records(struct kb_restoring *r);

/* restore_settings.c; without @change, the functions only count, warn and refuse */
bool kb_acl_covers(const json_t *acl, const char *topic);
/** kb_acl_for_topic() - return a copy of @acl that matches only the literal name @topic */
json_t *kb_acl_for_topic(const json_t *acl, const char *topic);
/** kb_restore_access() - restore ACLs, users, mappings and quotas; without @change, only check and count them */
int kb_restore_access(struct kb_restoring *r, bool change);
/** kb_restore_groups() - restore the groups' configs and offsets; without @change, only check and count them */
int kb_restore_groups(struct kb_restoring *r, bool change);
/** kb_restore_check_owners() - refuse if a topic or a mapping would go to another Unix user or group */
int kb_restore_check_owners(const struct kb_restoring *r);
/** kb_restore_check_groups() - refuse if a group that is to get offsets has members */
int kb_restore_check_groups(struct kb_restoring *r);
/** kb_restore_target_of() - the target that gets the offset or queue @saved of the manifest; NULL if none does */
const struct kb_restore_target *kb_restore_target_of(const struct kb_restoring *r, const json_t *saved);

/* restore_queues.c: finish the jobs that the queues had finished behind their start offsets, which are set */
int kb_restore_queues(struct kb_restoring *r);

#endif /* KBROKER_TOOL_BACKUP_RESTORING_H */
