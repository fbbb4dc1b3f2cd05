// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker tier": its rows of the command table. Each command has a file of its own. */
#include "backup/workers.h"
#include "kernel/objects.h"
#include "tier/commands.h"
#include "tier/run.h"

#define OPTS_PLACE \
	{ "key-file", 0, "FILE", "file with the key that encrypts the store" }, \
	{ "s3-config", 0, "FILE", "file with the S3 settings (default: /etc/kbroker/s3.conf)" }
#define OPT_TOPIC \
	{ "topic", 't', "PATTERN", "only these topics, or the tier with this id; repeatable" }
#define OPT_YES { "yes", 'y', NULL, "do not ask" }

static const struct kb_opt run_opts[] = {
	OPTS_PLACE,
	{ 0 }
};

static const struct kb_opt list_opts[] = {
	OPT_TOPIC,
	{ "partitions", 0, NULL, "show the offsets of each partition" },
	OPTS_PLACE,
	{ 0 }
};

static const struct kb_opt verify_opts[] = {
	OPT_TOPIC,
	{ "quick", 0, NULL, "check only that no offset is missing, and download no records" },
	KB_OPT_JOBS,
	OPTS_PLACE,
	{ 0 }
};

static const struct kb_opt own_opts[] = {
	{ "discard", 0, NULL, "discard records in the store that are newer than the broker's" },
	OPT_YES,
	OPTS_PLACE,
	{ 0 }
};

static const struct kb_opt delete_opts[] = {
	OPT_YES,
	OPTS_PLACE,
	{ 0 }
};

static const struct kb_opt attach_opts[] = {
	{ "as", 0, "NAME", "attach one topic under this name" },
	{ "replication-factor", 0, "N",
	  "replicas of each partition (default: as before, if there are enough brokers)" },
	KB_OPT_CONFIG,
	KB_OPT_DELETE_CONFIG,
	{ "dry-run", 'n', NULL, "show what would be attached, and change nothing" },
	OPTS_PLACE,
	{ 0 }
};

const struct kb_cmd kb_cmds_tier[] = {
	{ "run", NULL, "upload and download the records of tiered topics", run_opts, kb_tier_run },
	{ "list", "[PLACE]", "list the tiers in the remote storage", list_opts, kb_tier_list },
	{ "verify", "[PLACE]", "check the tiers for missing or corrupt records", verify_opts,
	  kb_tier_verify },
	{ "own", NULL, "make this broker or cluster the owner of its remote storage", own_opts,
	  kb_tier_own },
	{ "attach", "[TOPIC...]", "create topics again from their tiers", attach_opts,
	  kb_tier_attach },
	{ "delete", "TIER", "delete a tier that no topic uses", delete_opts, kb_tier_delete },
	{ 0 }
};
