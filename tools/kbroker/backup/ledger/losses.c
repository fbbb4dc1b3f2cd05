// SPDX-License-Identifier: GPL-2.0-or-later
/* The known losses of a history; see losses.h. README.rst describes their marks. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "backup/freshness.h"
#include "backup/ledger/losses.h"
#include "base/base64.h"
#include "kbroker.h"

#define OPEN		".open"
#define ACKNOWLEDGED	".acknowledged"
#define NAME_SIZE	80

/* ---- marks ---- */

struct kb_loss kb_loss_of(const struct kb_extent *extent, int64_t first, int64_t end)
{
	struct kb_loss loss = { .index = extent->index, .first = first, .end = end };

	memcpy(loss.id, extent->saved.topic.id, sizeof(loss.id));
	return loss;
}

static char *name_of(struct kb_loss loss, char name[NAME_SIZE])
{
	char id[KBR_UUID_TEXT_LEN + 1];

	kbr_uuid_print(loss.id, id);
	snprintf(name, NAME_SIZE, "%s.%" PRId32 ".%020" PRId64 "-%020" PRId64, id, loss.index,
		 loss.first, loss.end);
	return name;
}

/* Returns the text after the name with which @text begins, or NULL. */
static const char *parse_name(const char *text, struct kb_loss *loss)
{
	char id[KBR_UUID_TEXT_LEN + 1], name[NAME_SIZE];

	if (sscanf(text, "%22[^.].%9" SCNd32 ".%20" SCNd64 "-%20" SCNd64, id, &loss->index,
		   &loss->first, &loss->end) != 4 || kbr_uuid_parse(id, loss->id) ||
	    loss->index < 0 || loss->first < 0 || loss->first >= loss->end)
		return NULL;
	name_of(*loss, name);
	return strncmp(text, name, strlen(name)) ? NULL : text + strlen(name);
}

/* Only the name of a mark counts, but a clean-up would remove an empty file. */
static int set_mark(const struct kb_losses *losses, struct kb_loss loss, const char *suffix,
		    bool present)
{
	struct kb_store *store = losses->ledger->store;
	char name[NAME_SIZE], key[KB_KEY_SIZE];

	snprintf(key, sizeof(key), KB_KEY_LOSSES "%s%s", name_of(loss, name), suffix);
	return present ? store->ops->put(store, key, name, strlen(name)) :
	       store->ops->remove(store, key);
}

enum kb_loss_state kb_losses_state(const struct kb_losses *losses, struct kb_loss loss)
{
	char name[NAME_SIZE];

	return kb_value_member(losses->states, name_of(loss, name));
}

static void raise_state(struct kb_losses *losses, struct kb_loss loss, enum kb_loss_state state)
{
	char name[NAME_SIZE];

	if (state > kb_losses_state(losses, loss))
		json_object_set_new(losses->states, name_of(loss, name), json_integer(state));
}

static int take_mark(void *arg, const char *key, uint64_t size, struct kb_listed about)
{
	struct kb_loss loss;
	const char *suffix = parse_name(key + strlen(KB_KEY_LOSSES), &loss);

	(void)size;
	(void)about;
	if (suffix && !strcmp(suffix, OPEN))
		raise_state(arg, loss, KB_LOSS_OPEN);
	if (suffix && !strcmp(suffix, ACKNOWLEDGED))
		raise_state(arg, loss, KB_LOSS_ACKNOWLEDGED);
	return 0;
}

int kb_losses_load(struct kb_losses *losses, const struct kb_ledger *ledger)
{
	*losses = (struct kb_losses) { ledger, losses->states ?: json_object(), losses->backup };
	return ledger->store->ops->list(ledger->store, KB_KEY_LOSSES, take_mark, losses);
}

void kb_losses_free(struct kb_losses *losses)
{
	json_decref(losses->states);
	losses->states = NULL;
}

size_t kb_losses_count(const struct kb_losses *losses, enum kb_loss_state state)
{
	const char *name;
	size_t count = 0;
	json_t *value;

	json_object_foreach(losses->states, name, value)
		count += json_integer_value(value) == state ||
			 (json_integer_value(value) == KB_LOSS_NEW && state == KB_LOSS_OPEN);
	return count;
}

static bool is_in(const struct kb_loss *loss, const void *id, int32_t index)
{
	return loss->index == index && !memcmp(loss->id, id, sizeof(loss->id));
}

int64_t kb_losses_end(const struct kb_losses *losses, const void *id, int32_t index)
{
	struct kb_loss loss;
	const char *name;
	int64_t end = 0;
	json_t *value;

	json_object_foreach(losses->states, name, value) {
		if (json_integer_value(value) != KB_LOSS_ACKNOWLEDGED && parse_name(name, &loss) &&
		    is_in(&loss, id, index))
			end = MAX(end, loss.end);
	}
	return end;
}

int kb_losses_add(struct kb_losses *losses, struct kb_loss loss)
{
	bool known = kb_losses_state(losses, loss);

	raise_state(losses, loss, KB_LOSS_NEW);
	return known ? 0 : set_mark(losses, loss, OPEN, true);
}

static int forget(struct kb_losses *losses, struct kb_loss loss)
{
	char name[NAME_SIZE];

	json_object_del(losses->states, name_of(loss, name));
	return set_mark(losses, loss, OPEN, false) ?: set_mark(losses, loss, ACKNOWLEDGED, false);
}

int kb_losses_acknowledge(struct kb_losses *losses)
{
	struct kb_loss loss;
	const char *name;
	json_t *value;
	int err;

	json_object_foreach(losses->states, name, value) {
		if (json_integer_value(value) == KB_LOSS_ACKNOWLEDGED || !parse_name(name, &loss))
			continue;
		err = set_mark(losses, loss, ACKNOWLEDGED, true) ?:
		      set_mark(losses, loss, OPEN, false);
		if (err)
			return err;
		json_integer_set(value, KB_LOSS_ACKNOWLEDGED);
	}
	return 0;
}

/* ---- the review ---- */

static const char *topic_of(const struct kb_ledger *ledger, const struct kb_loss *loss)
{
	const struct kb_extent *extent = kb_extents_find_id(&ledger->extents, loss->id);

	return extent ? extent->saved.topic.name : NULL;
}

bool kb_losses_overlap(const struct kb_losses *losses, const struct kb_manifest *backup)
{
	const struct kb_saved_partition *part;
	const struct kb_saved_topic *saved;
	struct kb_loss loss;
	const char *name;
	json_t *value;

	json_object_foreach(losses->states, name, value) {
		if (json_integer_value(value) == KB_LOSS_ACKNOWLEDGED || !parse_name(name, &loss))
			continue;
		saved = kb_manifest_find(backup, topic_of(losses->ledger, &loss) ?: "");
		if (!saved || loss.index >= saved->topic.partitions ||
		    !is_in(&loss, saved->topic.id, loss.index))
			continue;
		part = &saved->parts[loss.index];
		if (MAX(part->start, loss.first) < MIN(part->end, loss.end))
			return true;
	}
	return false;
}

/* Returns 1 if the objects that @extent names for @loss can be read, 0 if not, or an error. */
static int can_read(const struct kb_losses *losses, const struct kb_extent *extent,
		    const struct kb_loss *loss, bool heal, struct kb_buffer *buffer)
{
	const struct kb_ledger *ledger = losses->ledger;
	struct kb_cursor cursor = KB_CURSOR_OF(extent);
	struct kb_run run = { .end = loss->first };
	char key[KB_KEY_SIZE];
	int err = 0;

	while (!err && run.end < loss->end) {
		err = kb_cursor_find(&cursor, run.end, &run);
		if (err || !run.bytes || run.first >= loss->end)
			break;
		kb_run_key(&extent->saved, extent->index, &run, key);
		err = heal ? kb_ledger_mend_object(losses, extent, &run, buffer) :
		      kb_run_read(ledger->store, key, &run, buffer);
	}
	kb_cursor_release(&cursor);
	if (err > 0 || kb_run_is_lost(ledger->store, err) || kb_run_is_archived(ledger->store, err))
		return 0;
	return err ?: 1;
}

/* Returns 1 if the mark of @loss can go, 0 if not, or an error. */
static int is_over(const struct kb_losses *losses, const struct kb_loss *loss, enum kb_review how,
		   struct kb_buffer *buffer)
{
	const struct kb_ledger *ledger = losses->ledger;
	const char *topic = topic_of(ledger, loss) ?: "";
	struct kb_extents all = kb_extents_find(&ledger->extents, topic, loss->index);
	bool expired = true;
	int ret = 0;
	size_t i;

	for (i = 0; i < all.count; i++) {
		const struct kb_saved_partition *part = &all.list[i]->part;
		int64_t first = part->count ? MIN(part->runs[0].first, part->start) : part->start;

		if (!kb_extent_has_id(all.list[i], loss->id))
			continue;
		/* A gap ends where its extent starts, whose first object can begin earlier. */
		ret |= first <= loss->first && part->start < loss->end && loss->end <= part->end;
		expired &= part->start > loss->end;
	}
	if (kb_losses_state(losses, *loss) == KB_LOSS_ACKNOWLEDGED &&
	    (expired || how != KB_REVIEW_ALL))
		return expired;
	for (i = 0; i < all.count && ret > 0; i++)
		if (kb_extent_has_id(all.list[i], loss->id))
			ret = can_read(losses, all.list[i], loss, how == KB_REVIEW_HEAL, buffer);
	return ret;
}

int kb_losses_review(struct kb_losses *losses, enum kb_review how)
{
	struct kb_buffer buffer = { 0 };
	struct kb_loss loss;
	const char *name;
	json_t *value;
	int ret = 0;
	void *next;

	json_object_foreach_safe(losses->states, next, name, value) {
		ret = parse_name(name, &loss) ? is_over(losses, &loss, how, &buffer) : 0;
		if (ret > 0) {
			ret = forget(losses, loss);
			ret = how == KB_REVIEW_HEAL ? ret : 0;
		}
		if (ret)
			break;
	}
	free(buffer.data);
	return ret;
}

/* ---- reports ---- */

static int compare_names(const void *a, const void *b)
{
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* Calls @show for the open or the acknowledged losses in order, and joins adjacent ones. */
static void show_ranges(const struct kb_losses *losses, bool acknowledged, struct kb_json *js,
			void (*show)(struct kb_json *js, const char *topic, struct kb_loss loss,
				     bool acknowledged))
{
	const char **names = kb_alloc((json_object_size(losses->states) + 1) * sizeof(*names));
	char unknown[NAME_SIZE] = "unknown-";
	struct kb_loss range, next;
	size_t count = 0, i = 0;
	const char *name;
	json_t *value;

	json_object_foreach(losses->states, name, value) {
		if ((json_integer_value(value) == KB_LOSS_ACKNOWLEDGED) == acknowledged)
			names[count++] = name;
	}
	qsort(names, count, sizeof(*names), compare_names);
	while (i < count && parse_name(names[i], &range)) {
		while (++i < count && parse_name(names[i], &next) &&
		       is_in(&next, range.id, range.index) && next.first <= range.end)
			range.end = MAX(range.end, next.end);
		kbr_uuid_print(range.id, unknown + strlen("unknown-"));
		show(js, topic_of(losses->ledger, &range) ?: unknown, range, acknowledged);
	}
	free(names);
}

static void warn_of(struct kb_json *js, const char *topic, struct kb_loss loss, bool acknowledged)
{
	(void)js;
	(void)acknowledged;
	kb_warn_hint("restore any missing objects from a copy, or run 'kbroker backup acknowledge'",
		     "the history has lost offsets %" PRId64 " to %" PRId64
		     " of %s partition %" PRId32, loss.first, loss.end - 1, topic, loss.index);
}

void kb_losses_warn(const struct kb_losses *losses)
{
	show_ranges(losses, false, NULL, warn_of);
}

void kb_losses_publish(const struct kb_losses *losses)
{
	kb_fresh_set_lossy(losses->ledger->place->location, kb_losses_count(losses, KB_LOSS_OPEN));
}

static void print(struct kb_json *js, const char *topic, struct kb_loss loss, bool acknowledged)
{
	char id[KBR_UUID_TEXT_LEN + 1];

	if (!js) {
		kb_field("lost", "offsets %" PRId64 " to %" PRId64 " of %s partition %" PRId32 "%s",
			 loss.first, loss.end - 1, topic, loss.index,
			 acknowledged ? " (acknowledged)" : "");
		return;
	}
	kbr_uuid_print(loss.id, id);
	kb_json_object(js, NULL);
	kb_json_string(js, "topic", topic);
	kb_json_string(js, "topic_id", id);
	kb_json_s64(js, "partition", loss.index);
	kb_json_s64(js, "start", loss.first);
	kb_json_s64(js, "end", loss.end);
	kb_json_bool(js, "acknowledged", acknowledged);
	kb_json_object_end(js);
}

void kb_losses_print(const struct kb_losses *losses, struct kb_json *js)
{
	if (js)
		kb_json_array(js, "losses");
	show_ranges(losses, false, js, print);
	show_ranges(losses, true, js, print);
	if (js)
		kb_json_array_end(js);
}
