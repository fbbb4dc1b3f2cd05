// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker tier own": begins a new term, in which this broker or cluster owns its place. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "cli/json.h"
#include "kbroker.h"
#include "tier/commands.h"
#include "tier/foreign.h"
#include "tier/owner_mark.h"
#include "tier/overview.h"
#include "transfer/catch_up.h"

/* The store comes first. The services read it again when they see the broker's new token. */
static int begin_term(struct kb_tiers *tiers, struct kb_broker_view *broker)
{
	char token[KB_TIER_NAME_SIZE];
	int err = kb_broker_view_load(&tiers->nl, broker) ?: kb_mark_random(token) ?:
		  kb_owner_file_write(tiers->store, broker->origin, token);

	if (err)
		return kb_tiers_refuse(err);
	if (kb_broker_view_set_token(&tiers->nl, broker, token))
		return kb_fail(EIO, "run this command again", "%s has no owner now",
			       tiers->store->location);
	err = kb_broker_view_load(&tiers->nl, broker);
	if (err)
		return kb_tiers_refuse(err);
	if (strcmp(broker->token, token))
		return kb_fail(EINVAL, "if this node sets it, delete that config and try again",
			       "this broker's " KB_CONFIG_TIER_OWNER " differs from the new value");
	return KB_OK;
}

static void print_result(const struct kb_tiers *tiers, const struct kb_broker_view *broker)
{
	struct kb_json js;

	if (!kb.json) {
		if (!kb.quiet)
			printf("this %s now owns %s\n", broker->clustered ? "cluster" : "broker",
			       tiers->store->location);
		return;
	}
	kb_json_init(&js, stdout, true);
	kb_json_object(&js, NULL);
	kb_json_name(&js, "place", tiers->store->location);
	kb_json_name(&js, "owner", broker->origin);
	kb_json_object_end(&js);
	kb_json_finish(&js);
}

/* An empty change shows whether the user may set the token, before the store loses its owner. */
static int check_rights(struct kb_nl *nl)
{
	int err = kb_nl_call(nl, kb_request(nl, KBROKER_CMD_BROKER_SET, 0), NULL, NULL);

	return err == -EPERM ? kb_nl_refused(nl, err, NULL, "cannot alter the broker") : KB_OK;
}

/* The new records of a log that was rolled back would supersede the later ones in the store. */
static int check_records(struct kb_tiers *tiers)
{
	struct kb_tier_foreign foreign = { 0 };
	int ret = kb_tiers_find_foreign(tiers, &foreign);

	if (ret != KB_OK || kb_opt_has("discard") || (!foreign.found && !foreign.unknown))
		return ret;
	if (!foreign.found)
		return kb_fail(EAGAIN, "try again when those partitions can be read",
			       "%s may have records that this broker lacks",
			       tiers->store->location);
	return kb_fail(EEXIST,
		       "to keep both with 'kbroker tier attach', see ROLLBACKS in kbroker-tier(8); "
		       "--discard abandons the store's records",
		       "this broker's new records would replace those in %s",
		       tiers->store->location);
}

/* Only a person is asked. */
static int ask(struct kb_tiers *tiers)
{
	struct kb_broker_view broker;
	int err = kb_broker_view_load(&tiers->nl, &broker);

	if (err)
		return kb_tiers_refuse(err);
	if (tiers->owner_error || kb_opt_has("yes") || kb.json || !isatty(STDIN_FILENO) ||
	    kb_confirm(strcmp(tiers->owner.origin, broker.origin) ?
		       "Another broker or cluster owns the store, and will stop using it. Continue?" :
		       "Any other copy of this broker will stop using the store. Continue?"))
		return KB_OK;
	return kb_fail(ECANCELED, NULL, "the owner of %s was not changed", tiers->store->location);
}

/** kb_tier_own() - "kbroker tier own" */
int kb_tier_own(int argc, char **argv)
{
	struct kb_tiers tiers = { 0 };
	struct kb_broker_view broker;
	int ret;

	(void)argc;
	(void)argv;
	ret = kb_tiers_open(&tiers, NULL, true);
	/* With a wrong key, the new file would lock out all who have the right one. */
	if (ret == KB_OK && tiers.owner_error == -EBADMSG && kb_store_encrypts(tiers.store))
		ret = kb_fail(EBADMSG, "if the key is right, remove that file and try again",
			      "cannot decrypt %s/" KB_TIER_OWNER_KEY, tiers.store->location);
	ret = ret ?: check_rights(&tiers.nl) ?: kb_catch_up(&tiers.nl, NULL) ?:
	      check_records(&tiers) ?: ask(&tiers) ?: begin_term(&tiers, &broker);
	if (ret == KB_OK)
		print_result(&tiers, &broker);
	kb_tiers_close(&tiers);
	return ret;
}
