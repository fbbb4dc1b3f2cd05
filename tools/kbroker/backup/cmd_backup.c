// SPDX-License-Identifier: GPL-2.0-only
/* "kbroker backup": its rows of the command table; see make.c, list.c, verify.c and prune.c. */
#include "backup/choice.h"
#include "backup/commands.h"
#include "backup/crew.h"
#include "backup/store.h"

static const struct kb_opt make_opts[] = {
	{ "topic", 't', "PATTERN", "back up only these topics; repeatable" },
	KB_OPT_EXCLUDE,
	{ "secrets", 0, "yes|no", "save the hashes of passwords (default: yes in a directory, no in S3)" },
	{ "full", 0, NULL, "write all records again, instead of relying on earlier backups" },
	KB_OPT_JOBS,
	KB_OPTS_STORE,
	{ 0 }
};

static const struct kb_opt list_opts[] = {
	{ "backup", 0, "ID", "show the topics of this backup" },
	KB_OPTS_STORE,
	{ 0 }
};

static const struct kb_opt verify_opts[] = {
	{ "backup", 0, "ID", "check only this backup" },
	{ "quick", 0, NULL, "check only that each object exists and has its size" },
	KB_OPT_JOBS,
	KB_OPTS_STORE,
	{ 0 }
};

static const struct kb_opt prune_opts[] = {
	{ "keep", 0, "N", "keep the newest N backups" },
	{ "keep-for", 0, "SPAN", "keep the backups that are younger than this, such as 30d" },
	{ "backup", 0, "ID", "remove this backup; repeatable" },
	{ "dry-run", 'n', NULL, "show what would be removed" },
	KB_OPTS_STORE,
	{ 0 }
};

const struct kb_cmd kb_cmds_backup[] = {
	{ NULL, "PLACE", "back up the running broker or cluster to a directory or to S3", make_opts, kb_backup_make },
	{ "list", "PLACE", "list the backups, or the topics of one", list_opts, kb_backup_list },
	{ "verify", "PLACE", "check that the backups are whole", verify_opts, kb_backup_verify },
	{ "prune", "PLACE", "remove old backups, and objects that no backup needs", prune_opts, kb_backup_prune },
	{ 0 }
};
