// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker tier list" */
#include <inttypes.h>

#include "cli/json.h"
#include "kbroker.h"
#include "tier/commands.h"
#include "tier/index.h"
#include "tier/overview.h"

/**
 * struct listing - state of the command
 * @tiers: the place
 * @table: the table, or NULL with --json
 * @js: the document
 */
struct listing {
	struct kb_tiers tiers;
	struct kb_table *table;
	struct kb_json js;
};

/* Returns NULL if only a broker could tell. */
static const char *state_of(const struct kb_tiers *tiers, const struct kb_tier_entry *tier)
{
	static const char *const words[] = {
		[KB_TIER_UNUSED] = "unused", [KB_TIER_SWITCHED_OFF] = "off",
		[KB_TIER_LAPSED] = "kept", [KB_TIER_DELETED] = "deleted",
		[KB_TIER_IN_USE] = "in-use", [KB_TIER_CONFLICT] = "conflict",
	};

	return tier->freeing ? "freeing" : tiers->has_broker ? words[tier->use] : NULL;
}

static void size_cells(struct kb_table *table, uint64_t objects, uint64_t bytes)
{
	char text[16];

	kb_table_cell(table, "%" PRIu64, objects);
	if (kb.out_tty)
		kb_table_cell(table, "%s", kb_human_bytes(bytes, text));
	else
		kb_table_cell(table, "%" PRIu64, bytes);
}

static void text_or_null(struct kb_json *js, const char *key, const char *text)
{
	if (text)
		kb_json_name(js, key, text);
	else
		kb_json_null(js, key);
}

static void print_partition(struct listing *l, const struct kb_tier_entry *tier, int32_t partition,
			    const struct kb_tier_index *index)
{
	const struct kb_tier_marker *marker = kb_tier_index_marker(index);
	int64_t start = marker ? marker->start : index->piece_count ? index->pieces[0].first : 0;

	if (l->table) {
		kb_table_cell(l->table, "%s", tier->name ?: "-");
		kb_table_cell(l->table, "%s", tier->folder->id);
		kb_table_cell(l->table, "%" PRId32, partition);
		kb_table_cell(l->table, "%" PRId64, start);
		kb_table_cell(l->table, "%" PRId64, kb_tier_index_end(index));
		size_cells(l->table, index->count, index->bytes);
		return;
	}
	kb_json_object(&l->js, NULL);
	kb_json_s64(&l->js, "partition", partition);
	kb_json_s64(&l->js, "start", start);
	kb_json_s64(&l->js, "end", kb_tier_index_end(index));
	kb_json_u64(&l->js, "objects", index->count);
	kb_json_u64(&l->js, "bytes", index->bytes);
	kb_json_object_end(&l->js);
}

static int list_partitions(struct listing *l, const struct kb_tier_entry *tier)
{
	struct kb_tier_folder folder = { .store = l->tiers.store };
	int err = 0;

	snprintf(folder.id, sizeof(folder.id), "%s", tier->folder->id);
	for (; !err && folder.partition < tier->partitions; folder.partition++) {
		struct kb_tier_index index = { 0 };

		err = kb_tier_index_load(&folder, &index);
		if (!err)
			print_partition(l, tier, folder.partition, &index);
		kb_tier_index_free(&index);
	}
	return err;
}

static int tier_rows(struct listing *l, const struct kb_tier_entry *tier)
{
	if (kb_opt_has("partitions"))
		return list_partitions(l, tier);
	kb_table_cell(l->table, "%s", tier->name ?: "-");
	kb_table_cell(l->table, "%s", tier->folder->id);
	kb_table_cell(l->table, "%" PRId32, tier->partitions);
	size_cells(l->table, tier->folder->objects, tier->folder->bytes);
	kb_table_cell(l->table, "%s", state_of(&l->tiers, tier) ?: "-");
	return 0;
}

static int tier_json(struct listing *l, const struct kb_tier_entry *tier)
{
	int err = 0;

	kb_json_object(&l->js, NULL);
	text_or_null(&l->js, "topic", tier->name);
	kb_json_string(&l->js, "id", tier->folder->id);
	kb_json_s64(&l->js, "partitions_count", tier->partitions);
	kb_json_u64(&l->js, "objects", tier->folder->objects);
	kb_json_u64(&l->js, "bytes", tier->folder->bytes);
	text_or_null(&l->js, "state", state_of(&l->tiers, tier));
	if (kb_opt_has("partitions")) {
		kb_json_array(&l->js, "partitions");
		err = list_partitions(l, tier);
		kb_json_array_end(&l->js);
	}
	kb_json_object_end(&l->js);
	return err;
}

/* Returns 1, 0, or a negative number if that is unknown. */
static int is_owner(const struct kb_tiers *tiers)
{
	struct kb_tier_owner *owner;
	int owns;

	if (!tiers->has_broker)
		return -1;
	owner = kb_tier_owner_new_passive(tiers->store);
	owns = kb_tier_owner_check(owner, KB_TIER_TO_LOOK);
	kb_tier_owner_free(owner);
	if (owns == KB_TIER_WATCHING)
		return 1;
	if (!owns)
		kb_warn("this broker only reads %s: %s; 'kbroker tier own' makes it the owner",
			tiers->store->location, kb_store_error());
	else if (owns < 0 && tiers->count)
		kb_warn_hint("see OWNERSHIP in kbroker-tier(8)",
			     "cannot tell whether this broker is the owner: %s", kb_store_error());
	return owns;
}

static void begin(struct listing *l)
{
	static const char *const heads[] = {
		"TOPIC", "TIER-ID", ">PARTITIONS", ">OBJECTS", ">SIZE", "STATE"
	};
	static const char *const partitions[] = {
		"TOPIC", "TIER-ID", ">PARTITION", ">START", ">END", ">OBJECTS", ">SIZE"
	};
	const struct kb_tiers *tiers = &l->tiers;
	int owns = is_owner(tiers);

	if (!kb.json) {
		l->table = kb_opt_has("partitions") ?
			   kb_table_new(partitions, ARRAY_SIZE(partitions)) :
			   kb_table_new(heads, ARRAY_SIZE(heads));
		return;
	}
	kb_json_init(&l->js, stdout, true);
	kb_json_object(&l->js, NULL);
	kb_json_name(&l->js, "place", tiers->store->location);
	text_or_null(&l->js, "owner", tiers->owner_error ? NULL : tiers->owner.origin);
	if (owns < 0)
		kb_json_null(&l->js, "is_owner");
	else
		kb_json_bool(&l->js, "is_owner", owns);
	kb_json_array(&l->js, "tiers");
}

static int list(struct listing *l)
{
	int err = 0, ret = KB_OK;

	begin(l);
	for (size_t i = 0; !err && i < l->tiers.count; i++)
		if (kb_tiers_is_chosen(&l->tiers.list[i]))
			err = (l->table ? tier_rows : tier_json)(l, &l->tiers.list[i]);
	if (l->table) {
		ret = kb_table_print(l->table);
	} else {
		kb_json_array_end(&l->js);
		kb_json_object_end(&l->js);
		kb_json_finish(&l->js);
	}
	return err ? kb_tiers_refuse(err) : ret;
}

/** kb_tier_list() - "kbroker tier list [PLACE]" */
int kb_tier_list(int argc, char **argv)
{
	struct listing l = { 0 };
	int ret = kb_tiers_open(&l.tiers, argc ? argv[0] : NULL, false) ?:
		  kb_tiers_load(&l.tiers) ?: kb_tiers_check_choice(&l.tiers) ?: list(&l);

	kb_tiers_close(&l.tiers);
	return ret;
}
