// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A forwarder keeps two things on the local disk: the list of its losses, and a copy of its positions. The copy only
 * serves to show the lag and to warn of retention until the target is reached. It never decides what is sent.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/replace.h"
#include "kbroker-mirror/forward/forward.h"
#include "kbroker-mirror/notes.h"
#include "kernel/device.h"

#define HINTS_MAX	(64 << 20)
#define LOSSES_MAX	(1 << 20)

static int64_t member(const json_t *json, const char *key, int64_t min, int64_t max)
{
	const json_t *val = json_object_get(json, key);
	int64_t number = json_is_integer(val) ? json_integer_value(val) : min;

	return number < min || number > max ? min : number;
}

/** kb_forward_position_from_json() - decode a position; without @json it is the one of a new partition */
void kb_forward_position_from_json(struct kb_forward_position *position, const json_t *json)
{
	position->offset = member(json, "offset", -1, INT64_MAX);
	position->last = position->offset > 0 ? member(json, "last", -1, position->offset - 1) : -1;
	position->epoch = (int32_t)member(json, "epoch", -1, INT32_MAX);
	position->checksum = (uint32_t)member(json, "checksum", 0, UINT32_MAX);
	position->machine = (uint32_t)member(json, "machine", 0, UINT32_MAX);
	position->target = (int32_t)member(json, "target", -1, INT32_MAX);
	position->target_end = member(json, "target_end", 0, INT64_MAX);
	position->mark_end = member(json, "mark_end", 0, INT64_MAX);
	position->mark_ms = member(json, "mark_ms", 0, INT64_MAX);
	position->target_id = (uint32_t)member(json, "id", 0, UINT32_MAX);
	position->sample.end = member(json, "sample", 0, INT64_MAX);
	position->sample.hash = (uint32_t)member(json, "hash", 0, UINT32_MAX);
	position->lost = member(json, "lost", 0, INT64_MAX / 2);
	position->lost_ms = member(json, "lost_ms", 0, INT64_MAX);
}

json_t *kb_forward_position_json(const struct kb_forward_part *part, const struct kb_forward_position *position)
{
	json_t *json = json_pack("{sssIsIsisIsIsisI}", "topic", part->topic->name,
				 "offset", (json_int_t)position->offset,
				 "last", (json_int_t)position->last, "epoch", position->epoch,
				 "checksum", (json_int_t)position->checksum, "machine", (json_int_t)position->machine,
				 "target", position->target, "target_end", (json_int_t)position->target_end);

	if (position->mark_end) {
		json_object_set_new(json, "mark_end", json_integer(position->mark_end));
		json_object_set_new(json, "mark_ms", json_integer(position->mark_ms));
	}
	if (position->target_id)
		json_object_set_new(json, "id", json_integer(position->target_id));
	if (position->sample.end) {
		json_object_set_new(json, "sample", json_integer(position->sample.end));
		json_object_set_new(json, "hash", json_integer(position->sample.hash));
	}
	if (position->lost) {
		json_object_set_new(json, "lost", json_integer(position->lost));
		json_object_set_new(json, "lost_ms", json_integer(position->lost_ms));
	}
	return json;
}

static char *state_path(const struct kb_forward *fwd, const char *suffix)
{
	char *dir = kb_asprintf(KB_MIRROR_STATE_DIR "/%s", kb_broker_name());

	/* Every user's "top" looks for the files, so the modes do not depend on the umask. */
	if (!mkdir(KB_MIRROR_STATE_DIR, 0755))
		chmod(KB_MIRROR_STATE_DIR, 0755);
	if (!mkdir(dir, 0755))
		chmod(dir, 0755);
	free(dir);
	return kb_mirror_state_path(fwd->mirror->name, suffix);
}

static void warn_file(const char *path, int err)
{
	kb_warn("cannot write the mirror's file %s: %s", path, strerror(err));
}

static json_int_t checksum_of(const json_t *hints)
{
	char *text = json_dumps(hints, JSON_COMPACT | JSON_SORT_KEYS);
	uint64_t hash = kb_hash(KB_HASH_INIT, text, text ? strlen(text) : 0);

	free(text);
	return hash >> 1;
}

/* A wrong position could release records that retention holds. A file may have no checksum. */
static json_t *read_hints(const char *path)
{
	json_t *hints = json_load_file(path, 0, NULL);
	json_int_t stored = json_integer_value(json_object_get(hints, "checksum"));

	if (json_object_del(hints, "checksum") || stored == checksum_of(hints))
		return hints;
	json_decref(hints);
	return NULL;
}

void kb_forward_load_hints(struct kb_forward *fwd)
{
	char *path = state_path(fwd, "positions");
	struct stat st;

	if (!stat(path, &st)) {
		fwd->hints = S_ISREG(st.st_mode) && st.st_size <= HINTS_MAX ?
			     read_hints(path) : NULL;
		if (!json_is_object(fwd->hints))
			kb_remark("%s is corrupt: the lag is measured from the log start until the target is reachable",
				  path);
	}
	if (!json_is_object(fwd->hints)) {
		json_decref(fwd->hints);
		fwd->hints = json_object();
	}
	free(path);
}

static int replace_file(const char *path, const json_t *json)
{
	FILE *file = kt_replace_begin(path, 0666);

	return kt_replace_end(file, path, file && !json_dumpf(json, file, JSON_COMPACT), KT_SYNC_FILE);
}

/* The file takes all waiting lines or none, so that a later try leaves no half line. */
static void save_losses(struct kb_forward *fwd)
{
	static int failed;
	char *path = state_path(fwd, "lost");
	int fd = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0644);
	off_t size = fd < 0 ? -1 : lseek(fd, 0, SEEK_END);
	int err = size < 0 || dprintf(fd, "%s", fwd->losses) < 0 || fsync(fd) ? errno : 0;

	if (err && size >= 0 && ftruncate(fd, size))
		err = errno;
	if (err && err != failed)
		warn_file(path, err);
	failed = err;
	if (!err) {
		free(fwd->losses);
		fwd->losses = NULL;
	}
	if (fd >= 0)
		close(fd);
	free(path);
}

void kb_forward_save_hints(struct kb_forward *fwd)
{
	static int failed;
	json_t *hints;
	char *path;
	int32_t i;
	int err;

	if (fwd->losses)
		save_losses(fwd);
	if (!fwd->topics)
		return;
	fwd->saved_ms = kb_mono_ms();
	hints = json_object();
	kb_forward_each_topic(topic, fwd) {
		for (i = 0; i < topic->count && !topic->gone; i++) {
			const struct kb_forward_part *part = topic->parts[i];

			json_object_set_new(hints, part->key, kb_forward_position_json(part, &part->done));
		}
	}
	if (failed || !json_equal(hints, fwd->hints)) {
		path = state_path(fwd, "positions");
		json_object_set_new(hints, "checksum", json_integer(checksum_of(hints)));
		err = replace_file(path, hints);
		json_object_del(hints, "checksum");
		if (err && err != failed)
			warn_file(path, err);
		failed = err;
		free(path);
	}
	json_decref(fwd->hints);
	fwd->hints = hints;
}

/**
 * kb_forward_report_loss() - report offsets that will never be forwarded, unless that was done
 * @fwd: the forwarder
 * @part: their partition
 * @first: the first of them
 * @end: the offset after them
 * @cause: the reason for the loss
 */
void kb_forward_report_loss(struct kb_forward *fwd, struct kb_forward_part *part, int64_t first, int64_t end,
			    const char *cause)
{
	char time[40], *before = fwd->losses;

	if (first < part->reported)
		first = part->reported;
	if (first >= end)
		return;
	part->reported = end;
	kb_warn("offsets %" PRId64 " to %" PRId64 " of %s/%" PRId32 " were never forwarded: %s", first, end - 1,
		part->topic->name, part->index, cause);
	if (before && strlen(before) > LOSSES_MAX)
		return;
	fwd->losses = kb_asprintf("%s%s\t%s\t%" PRId32 "\t%" PRId64 "\t%" PRId64 "\t%s\n", before ?: "",
				  kb_human_time(kb_now_ms(), time), part->topic->name, part->index, first, end - 1,
				  cause);
	free(before);
	save_losses(fwd);
}
