// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker backup list --history", and the losses that a plain list shows. */
#include <errno.h>
#include <inttypes.h>

#include "backup/freshness.h"
#include "backup/ledger/steps.h"
#include "base/base64.h"
#include "cli/json.h"
#include "kernel/hold.h"

static uint64_t size_of(const struct kb_extent *extent)
{
	uint64_t bytes = 0;
	size_t i;

	for (i = 0; i < extent->part.count; i++)
		bytes += kb_run_size(&extent->part.runs[i]);
	return bytes;
}

static const char *id_of(const struct kb_extent *extent, char id[24])
{
	kbr_base64_print(extent->saved.topic.id, sizeof(extent->saved.topic.id), id);
	return id;
}

static int print_json(const struct kb_ledger *ledger, const struct kb_losses *losses)
{
	struct kb_json js;
	char id[24];
	size_t i;

	kb_json_init(&js, stdout, true);
	kb_json_object(&js, NULL);
	kb_json_s64(&js, "keep_ms", ledger->span_ms);
	if (ledger->hold)
		kb_json_string(&js, "hold", ledger->hold);
	kb_json_array(&js, "extents");
	for (i = 0; i < ledger->extents.count; i++) {
		const struct kb_extent *extent = ledger->extents.list[i];

		kb_json_object(&js, NULL);
		kb_json_string(&js, "topic", extent->saved.topic.name);
		kb_json_string(&js, "topic_id", id_of(extent, id));
		kb_json_s64(&js, "partition", extent->index);
		kb_json_s64(&js, "start", extent->part.start);
		kb_json_s64(&js, "end", extent->part.end);
		kb_json_u64(&js, "bytes", size_of(extent));
		kb_json_s64(&js, "first_backup", extent->first_backup);
		kb_json_s64(&js, "last_backup", extent->last_backup);
		kb_json_object_end(&js);
	}
	kb_json_array_end(&js);
	kb_losses_print(losses, &js);
	kb_json_object_end(&js);
	kb_json_finish(&js);
	return KB_OK;
}

static int print_table(const struct kb_ledger *ledger, const struct kb_losses *losses)
{
	static const char *const heads[] = {
		"TOPIC", "PARTITION", "START", "END", "SIZE", "BACKUPS", "TOPIC-ID"
	};
	struct kb_table *tab = kb_table_new(heads, ARRAY_SIZE(heads));
	char text[24];
	size_t i;

	kb_section("history of %s", ledger->place->location);
	kb_field("kept for", "%s", kb_human_span(ledger->span_ms, text));
	if (ledger->hold)
		kb_field("hold", KB_HOLD_BACKUP "%s", ledger->hold);
	kb_losses_print(losses, NULL);
	putchar('\n');
	for (i = 0; i < ledger->extents.count; i++) {
		const struct kb_extent *extent = ledger->extents.list[i];

		kb_table_cell(tab, "%s", extent->saved.topic.name);
		kb_table_cell(tab, "%" PRId32, extent->index);
		kb_table_cell(tab, "%" PRId64, extent->part.start);
		kb_table_cell(tab, "%" PRId64, extent->part.end);
		if (kb.out_tty)
			kb_table_cell(tab, "%s", kb_human_bytes(size_of(extent), text));
		else
			kb_table_cell(tab, "%" PRIu64, size_of(extent));
		kb_table_cell(tab, "%" PRId64 "-%" PRId64, extent->first_backup,
			      extent->last_backup);
		kb_table_cell(tab, "%s", id_of(extent, text));
	}
	return kb_table_print(tab);
}

int kb_ledger_warn_of_losses(const struct kb_archive *archive)
{
	struct kb_ledger ledger = { archive->store, kb_store_open_history(archive->store) };
	struct kb_losses losses = { 0 };
	int err = kb_losses_load(&losses, &ledger), ret = err ? kb_archive_refuse(err) : KB_OK;

	kb_fresh_warn_gone(archive->store->location);
	/* The ledger is needed only for the names of topics. */
	if (!err && kb_losses_count(&losses, KB_LOSS_OPEN)) {
		kb_ledger_free(&ledger);
		ret = kb_ledger_load(archive, &ledger);
		kb_losses_warn(&losses);
	}
	kb_losses_free(&losses);
	kb_ledger_free(&ledger);
	return ret;
}

static int print_history(const struct kb_ledger *ledger)
{
	struct kb_losses losses = { 0 };
	int ret = kb_losses_load(&losses, ledger);

	if (ret)
		ret = kb_archive_refuse(ret);
	else
		ret = kb.json ? print_json(ledger, &losses) : print_table(ledger, &losses);
	kb_losses_free(&losses);
	return ret;
}

int kb_ledger_list(const char *place)
{
	struct kb_archive archive;
	struct kb_ledger ledger;
	int ret;

	if (kb_opt_has("backup"))
		return kb_usage("--history and --backup cannot be used together");
	ret = kb_archive_open(place, KB_NEEDS_PLACE, &archive);
	if (ret != KB_OK)
		return ret;
	kb_fresh_warn_gone(archive.store->location);
	ret = kb_ledger_load(&archive, &ledger);
	if (ret == KB_OK && !ledger.span_ms)
		ret = kb_fail(ENOENT, "'kbroker backup --keep-history' creates one",
			      "%s keeps no history", archive.store->location);
	ret = ret ?: print_history(&ledger);
	kb_ledger_free(&ledger);
	kb_archive_close(&archive);
	return ret;
}
