// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker backup acknowledge": accepts the known losses of a history. */
#include <errno.h>

#include "backup/commands.h"
#include "backup/freshness.h"
#include "backup/ledger/losses.h"
#include "kbroker.h"

/* A manifest that cannot be read is left for a verify to report. */
static void warn_of_copy(const struct kb_archive *archive, const struct kb_losses *losses)
{
	struct kb_manifest backup;
	size_t i = archive->count;
	bool found = false;

	while (!found && i--) {
		if (kb_archive_read(archive, i, true, &backup))
			continue;
		found = kb_losses_overlap(losses, &backup);
		kb_manifest_free(&backup);
	}
	if (found)
		kb_warn_hint("if you need the records, first run 'kbroker restore' with --backup and --as",
			     "backup %s may have the last copy of lost records; "
			     "a prune can remove it", archive->ids[i]);
}

static int acknowledge(const struct kb_archive *archive, const struct kb_ledger *ledger,
		       struct kb_losses *losses)
{
	struct kb_json js;
	int err, gone;

	kb_fresh_warn_gone(ledger->place->location);
	gone = kb_fresh_accept_gone(ledger->place->location, !ledger->span_ms);
	if (gone < 0)
		return kb_fail(EACCES, "run the command as root", "cannot acknowledge the loss");
	if (gone)
		kb_remark("the loss of the whole history is acknowledged");
	else if (!ledger->span_ms)
		return kb_fail(ENOENT, "specify the destination that was given to 'kbroker backup'",
			       "%s keeps no history", ledger->place->location);
	err = kb_losses_load(losses, ledger) ?: kb_losses_review(losses, KB_REVIEW_OPEN);
	if (!err && !kb_losses_count(losses, KB_LOSS_OPEN))
		kb_remark("the history has no unacknowledged losses");
	else if (!err)
		warn_of_copy(archive, losses);
	err = err ?: kb_losses_acknowledge(losses);
	if (err)
		return kb_archive_refuse(err);
	kb_losses_publish(losses);
	if (kb.json) {
		kb_json_init(&js, stdout, true);
		kb_json_object(&js, NULL);
		kb_losses_print(losses, &js);
		kb_json_object_end(&js);
		kb_json_finish(&js);
	} else if (!kb.quiet) {
		kb_losses_print(losses, NULL);
	}
	return kb_out_check();
}

/** kb_backup_acknowledge() - "kbroker backup acknowledge PLACE" */
int kb_backup_acknowledge(int argc, char **argv)
{
	struct kb_losses losses = { 0 };
	struct kb_archive archive;
	struct kb_ledger ledger;
	int ret = kb_archive_open(argv[0], KB_NEEDS_PLACE, &archive);

	(void)argc;
	if (ret != KB_OK)
		return ret;
	ret = kb_ledger_load(&archive, &ledger) ?: acknowledge(&archive, &ledger, &losses);
	kb_losses_free(&losses);
	kb_ledger_free(&ledger);
	kb_archive_close(&archive);
	return ret;
}
