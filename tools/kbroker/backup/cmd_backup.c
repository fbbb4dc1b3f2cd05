// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker backup": its rows of the command table. Each command has a file of its own. */
#include "backup/choice.h"
#include "backup/commands.h"
#include "backup/store/store.h"
#include "backup/workers.h"

static const struct kb_opt make_opts[] = {
	{ "topic", 't', "PATTERN", "back up only these topics; repeatable" },
	KB_OPT_EXCLUDE,
	{ "secrets", 0, "yes|no",
	  "include password hashes (default: yes, but in S3 only with encryption)" },
	{ "full", 0, NULL, "make a full backup instead of an incremental one" },
	{ "accept-partial", 0, NULL, "exit with status 0 even if the backup is incomplete" },
	{ "ignore-transactions", 0, NULL, "do not wait for open transactions" },
	{ "no-create", 0, NULL, "fail if the directory does not exist" },
	{ "new-place", 0, NULL, "accept that the destination has lost its backups or its disk" },
	{ "warn-after", 0, "SPAN",
	  "warn in 'kbroker top' when the last complete backup is older than this" },
	{ "keep-history", 0, "SPAN",
	  "from now on, archive each backed-up record for this long, such as 365d" },
	{ "hold", 0, "NAME", "release the retention hold __backup:NAME for the backed-up records" },
	KB_OPT_JOBS,
	KB_OPTS_STORE,
	{ 0 }
};

static const struct kb_opt list_opts[] = {
	{ "backup", 0, "ID", "show the topics of this backup" },
	{ "history", 0, NULL, "show the archived offset ranges" },
	KB_OPTS_STORE,
	{ 0 }
};

static const struct kb_opt verify_opts[] = {
	{ "backup", 0, "ID", "check only this backup" },
	{ "quick", 0, NULL, "check only that each object exists and has its size" },
	{ "share", 0, "PERCENT",
	  "check only this percentage of the newest backup, a different part for each backup" },
	KB_OPT_JOBS,
	KB_OPTS_STORE,
	{ 0 }
};

static const struct kb_opt prune_opts[] = {
	{ "keep", 0, "N", "keep the newest N backups" },
	{ "keep-for", 0, "SPAN", "keep the backups that are younger than this, such as 30d" },
	{ "keep-hourly", 0, "N", "keep the last backup of each of the last N hours that have one" },
	{ "keep-daily", 0, "N", "keep the last backup of each of the last N days that have one" },
	{ "keep-monthly", 0, "N",
	  "keep the last backup of each of the last N months that have one" },
	{ "origin", 0, "ID", "apply these rules to the backups of this broker or cluster, or of 'all'" },
	{ "branch", 0, "ID", "apply these rules only to the branch and the host of this backup" },
	{ "sweep-after", 0, "PERCENT",
	  "delete objects only after the backups have grown by this percentage" },
	{ "backup", 0, "ID", "remove this backup; repeatable" },
	{ "keep-history", 0, "SPAN",
	  "change how long archived records are kept; 'none' deletes the archive" },
	{ "dry-run", 'n', NULL, "show what would be removed" },
	KB_OPTS_STORE,
	{ 0 }
};

static const struct kb_opt acknowledge_opts[] = {
	KB_OPTS_STORE,
	{ 0 }
};

const struct kb_cmd kb_cmds_backup[] = {
	{ NULL, "PLACE", "back up the running broker or cluster to a directory or to S3", make_opts, kb_backup_make },
	{ "list", "PLACE", "list the backups, or the topics in one backup",
	  list_opts, kb_backup_list },
	{ "verify", "PLACE", "check the backups for missing or corrupt data",
	  verify_opts, kb_backup_verify },
	{ "prune", "PLACE", "delete old backups and unreferenced objects",
	  prune_opts, kb_backup_prune },
	{ "acknowledge", "PLACE", "acknowledge known data loss in the archive", acknowledge_opts,
	  kb_backup_acknowledge },
	{ 0 }
};
