/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A restore. It keeps no state of its own: until its last step each topic is a mirror whose mirror.source
 * names the backup, and the end of each log says where the restore goes on.
 *
 * The functions return KB_OK, KB_USAGE or KB_REFUSED (reported).
 */
#ifndef KBROKER_TOOL_BACKUP_RESTORING_H
#define KBROKER_TOOL_BACKUP_RESTORING_H

#include <stdatomic.h>

#include "backup/history.h"
#include "backup/site.h"
#include "kbroker.h"

#define KB_AUTHORIZER	"authorizer.class.name"

enum kb_target_state {
	KB_TARGET_NEW,
	KB_TARGET_BEGUN,	/* an earlier run has created it */
	KB_TARGET_THERE,	/* an earlier run has finished it */
	KB_TARGET_RESTORED,	/* this run has finished it */
};

/**
 * struct kb_restore_target - a topic that is restored
 * @saved: in the backup
 * @name: its name in the broker
 * @source: its mirror.source until it is finished
 * @state: how far it is
 * @replicas: its replication factor; 0: the broker's default
 * @configs: as it will have them; a value of NULL is the broker's default
 * @ends: the offset at which each partition ends
 * @records: how many it gets
 * @beyond: an existing topic ends later than @ends
 * @deleted: offsets before @ends that an existing topic has deleted since
 * @incomplete: an object is lost, so it cannot be finished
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
	int64_t records;
	bool beyond;
	int64_t deleted;
	atomic_bool incomplete;
	atomic_size_t skipped;
};

/**
 * struct kb_restoring - a restore
 * @nl: connection
 * @site: the broker
 * @catalog: its topics before the restore; those with a restore's mirror.source have their configs
 * @root: directory of its devices
 * @archive: the store
 * @manifest: the backup
 * @choice: the topics of the command line
 * @until: --until, or KB_UNTIL_NONE
 * @predated: the place has a backup from before that time
 * @replicas: --replication-factor, or 0
 * @jobs: --jobs
 * @whole: the command line neither names nor renames topics, so users and the like are restored, too
 * @targets: in the order of the manifest
 * @count: how many
 * @configs: the broker's configs that the restore sets
 * @partial: the result lacks something, which was named
 * @stored: settings of each kind that were restored
 */
struct kb_restoring {
	struct kb_nl nl;
	struct kb_site site;
	struct kb_catalog catalog;
	char *root;
	struct kb_archive archive;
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

/* restore_plan.c: choose the backup and the targets, and refuse what cannot work; changes nothing */
int kb_restore_plan(struct kb_restoring *r);
/** kb_restore_lacks() - say what the result will lack, which makes the exit status 1 */
void kb_restore_lacks(struct kb_restoring *r, const char *fmt, ...) kb_printf(2, 3);
/** kb_restore_leaves_out() - is this word given to --without? */
bool kb_restore_leaves_out(const char *what);

/* restore_until.c */
/** kb_restore_extend() - add what the next backup of @history knows up to --until to @r->manifest, which is @index */
int kb_restore_extend(struct kb_restoring *r, const struct kb_history *history, size_t index);
/** kb_restore_check_cover() - say so if the backups do not reach the time of --until */
void kb_restore_check_cover(struct kb_restoring *r, const struct kb_restore_target *target);

/* restore_broker.c */
/** kb_restore_plan_broker() - set @r->configs, and refuse if clients would get more access than they had */
int kb_restore_plan_broker(struct kb_restoring *r);
int kb_restore_broker(struct kb_restoring *r);

/* restore_cut.c */
/** kb_restore_find_ends() - set @target->ends and @target->records */
int kb_restore_find_ends(struct kb_restoring *r, struct kb_restore_target *target);
/**
 * kb_restore_compare() - compare the topic @there with the last records that @target would get
 * @target: its @beyond and @deleted are set
 * @verdict: result: negative if they differ; 0 if no record can be compared; else positive
 */
int kb_restore_compare(struct kb_restoring *r, struct kb_restore_target *target, const struct kb_topic *there,
		       int *verdict);

/* restore_topic.c */
/** kb_restore_choose_configs() - set @target->replicas and @target->configs */
int kb_restore_choose_configs(const struct kb_restoring *r, struct kb_restore_target *target);
/** kb_restore_same_configs() - has @there the access and the configs that @target sets? */
bool kb_restore_same_configs(const struct kb_restore_target *target, const struct kb_topic *there);
/** kb_restore_check_options() - refuse options that would have no effect on the finished topic @there */
int kb_restore_check_options(const struct kb_restoring *r, const struct kb_restore_target *target,
			     const struct kb_topic *there);
/** kb_restore_check_retention() - warn of the records that retention deletes, and refuse if that is most of them */
int kb_restore_check_retention(const struct kb_restore_target *target);
/** kb_restore_create() - create the topic as a mirror that deletes nothing */
int kb_restore_create(struct kb_restoring *r, const struct kb_restore_target *target);
/** kb_restore_trim() - let its logs begin where they began */
int kb_restore_trim(struct kb_restoring *r, const struct kb_restore_target *target);
/** kb_restore_finish() - give it its configs and make it writable, in one step */
int kb_restore_finish(struct kb_restoring *r, struct kb_restore_target *target);

/* restore_records.c: write the records of the unfinished targets; a lost object makes its target incomplete */
int kb_restore_records(struct kb_restoring *r);

/* restore_settings.c; without @change they only count, warn and refuse */
bool kb_acl_covers(const json_t *acl, const char *topic);
/** kb_acl_for_topic() - a copy of @acl for this name alone */
json_t *kb_acl_for_topic(const json_t *acl, const char *topic);
/** kb_restore_access() - ACLs, users, mappings and quotas */
int kb_restore_access(struct kb_restoring *r, bool change);
/** kb_restore_groups() - configs and offsets of groups, for the targets that are finished or about to be */
int kb_restore_groups(struct kb_restoring *r, bool change);
/** kb_restore_check_owners() - refuse if a topic or a mapping would go to another user or group of Unix */
int kb_restore_check_owners(const struct kb_restoring *r);
/** kb_restore_check_groups() - refuse if a group that is to get offsets has members */
int kb_restore_check_groups(struct kb_restoring *r);

#endif /* KBROKER_TOOL_BACKUP_RESTORING_H */
