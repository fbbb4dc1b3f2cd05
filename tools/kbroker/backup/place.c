// SPDX-License-Identifier: GPL-2.0-or-later
/* Recognizing the place of regular backups; see place.h. */
#include <errno.h>
#include <libgen.h>
#include <string.h>
#include <sys/stat.h>

#include "backup/freshness.h"
#include "backup/place.h"
#include "kbroker.h"

/* The bind mounts of a service's sandbox do not count, since they stay on their file system. */
static bool is_mount_point(const char *path)
{
	char *up = kb_asprintf("%s/..", path);
	struct stat own, parent;
	bool is = !stat(path, &own) && !stat(up, &parent) && own.st_dev != parent.st_dev;

	free(up);
	return is;
}

/* Returns NULL for the root file system, and for a URL. */
static char *mount_point_of(const char *place)
{
	char *path = realpath(place, NULL), *at = path, *found;

	while (at && at[1] && !is_mount_point(at))
		at = dirname(at);
	found = at && at[1] ? kb_strdup(at) : NULL;
	free(path);
	return found;
}

static void set_text(char **member, char *text)
{
	free(*member);
	*member = text;
}

void kb_place_watch(const char *place, int64_t limit_ms)
{
	struct kb_fresh_place note;
	int err = kb_fresh_place_load(place, &note);

	if (err == -EBADMSG)
		kb_warn_hint("check the destination with 'kbroker backup list'; "
			     "this command writes the file again",
			     "%s is corrupt, so a loss of earlier backups cannot be detected",
			     note.path);
	if (err || (limit_ms && limit_ms != note.limit_ms)) {
		note.limit_ms = limit_ms;
		kb_fresh_place_save(&note);
	}
	kb_fresh_place_free(&note);
}

/* A prune may have removed the backup, but only for a later one. */
static bool has_reached(const struct kb_archive *archive, const char *last)
{
	return !last || (archive->count && atoll(archive->ids[archive->count - 1]) >= atoll(last));
}

static int check(struct kb_fresh_place *note, const struct kb_archive *archive)
{
	bool is_new = kb_opt_has("new-place");

	if (!is_new && !archive->count && note->mount && !is_mount_point(note->mount))
		return kb_fail(ENOMEDIUM, "mount it, or add --new-place if it is permanently lost",
			       "%s has no backups, because its disk is not mounted on %s",
			       archive->store->location, kb_disarm(note->mount));
	if (!is_new && has_reached(archive, note->last))
		return KB_OK;
	if (!is_new)
		kb_warn_hint("find out what removed the backup; "
			     "if you have replaced the disk, add --new-place",
			     "%s has lost backup %s, or is another disk", archive->store->location,
			     kb_disarm(note->last));
	note->lost_ms = is_new ? 0 : kb_now_ms();
	note->good = false;
	set_text(&note->last, NULL);
	kb_fresh_place_save(note);
	return KB_OK;
}

int kb_place_check(const char *place, struct kb_archive *archive, char last[KB_BACKUP_ID_SIZE])
{
	struct kb_fresh_place note;
	bool known = !kb_fresh_place_load(place, &note);
	/* Another backup of this machine may have ended since the place was listed. */
	int ret = has_reached(archive, note.last) ? KB_OK : kb_archive_refresh(archive);

	if (known && ret == KB_OK)
		ret = check(&note, archive);
	snprintf(last, KB_BACKUP_ID_SIZE, "%s", note.last ?: "");
	kb_fresh_place_free(&note);
	return ret;
}

void kb_place_note(const char *place, const struct kb_manifest *manifest, bool good)
{
	struct kb_fresh_place note;

	if (!kb_fresh_place_load(place, &note)) {
		set_text(&note.last, kb_strdup(manifest->id));
		set_text(&note.mount, mount_point_of(place));
		note.since_ms = good ? manifest->started : note.since_ms;
		note.good |= good;
		kb_fresh_place_save(&note);
	}
	kb_fresh_place_free(&note);
}

void kb_place_forget(const char *place)
{
	struct kb_fresh_place note;

	if (!kb_fresh_place_load(place, &note)) {
		set_text(&note.last, NULL);
		kb_fresh_place_save(&note);
	}
	kb_fresh_place_free(&note);
}
