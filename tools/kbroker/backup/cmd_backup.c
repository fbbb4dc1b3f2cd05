// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker backup": its rows of the command table. Each command has a file of its own. */
#include "backup/choice.h"
#include "backup/commands.h"
#include "backup/store/store.h"
#include "backup/workers.h"

static const struct kb_opt make_opts[] = {
	{ "topic", 't', "PATTERN", "back up only these topics; repeatable" },
	KB_OPT_EXCLUDE,
	{ "secrets", 0, "yes|no", "save the hashes of passwords (default: yes, but in S3 only with a key)" },
	{ "full", 0, NULL, "write all records again, instead of relying on earlier backups" },
	{ "accept-partial", 0, NULL, "exit with 0 also if the backup lacks something" },
	{ "ignore-transactions", 0, NULL, "do not wait for open transactions" },
	{ "no-create", 0, NULL, "fail if the directory does not exist" },
	{ "new-place", 0, NULL, "accept that the place has lost its backups or its disk" },
	{ "warn-after", 0, "SPAN", "show the age of the last whole backup in 'kbroker top', and warn after this time" },
	{ "keep-history", 0, "SPAN", "from now on, keep each saved record so long, such as 365d" },
	{ "hold", 0, "NAME", "let the retention of topics that wait for __backup:NAME go on" },
	KB_OPT_JOBS,
	KB_OPTS_STORE,
	{ 0 }
};

static const struct kb_opt list_opts[] = {
	{ "backup", 0, "ID", "show the topics of this backup" },
	{ "history", 0, NULL, "show the offsets that the history has" },
	KB_OPTS_STORE,
	{ 0 }
};

static const struct kb_opt verify_opts[] = {
	{ "backup", 0, "ID", "check only this backup" },
	{ "quick", 0, NULL, "check only that each object exists and has its size" },
	{ "share", 0, "PERCENT", "check only this share of the newest backup, and after each backup another one" },
	KB_OPT_JOBS,
	KB_OPTS_STORE,
	{ 0 }
};

static const struct kb_opt prune_opts[] = {
	{ "keep", 0, "N", "keep the newest N backups" },
	{ "keep-for", 0, "SPAN", "keep the backups that are younger than this, such as 30d" },
	{ "keep-hourly", 0, "N", "keep the last backup of each of the last N hours that have one" },
	{ "keep-daily", 0, "N", "the same for days" },
	{ "keep-monthly", 0, "N", "the same for months" },
	{ "origin", 0, "ID", "apply these rules to the backups of this broker or cluster, or of 'all'" },
	{ "branch", 0, "ID", "apply them only to the branch and the host of this backup" },
	{ "sweep-after", 0, "PERCENT", "remove objects only once the backups have added this share" },
	{ "backup", 0, "ID", "remove this backup; repeatable" },
	{ "keep-history", 0, "SPAN", "change how long the history is kept; 'none' removes it" },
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
	{ "list", "PLACE", "list the backups, or the topics of one", list_opts, kb_backup_list },
	{ "verify", "PLACE", "check that the backups are whole", verify_opts, kb_backup_verify },
	{ "prune", "PLACE", "remove old backups, and objects that no backup needs", prune_opts, kb_backup_prune },
	{ "acknowledge", "PLACE", "accept the known losses of the history", acknowledge_opts,
	  kb_backup_acknowledge },
	{ 0 }
};
