// SPDX-License-Identifier: GPL-2.0-only
/* "kbroker log dump" of journal.0 or journal.1: the file's lap, with its rounds and their entries. */
#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>

#include "json.h"
#include "kbroker.h"
#include "log/dir.h"
#include "log/journal.h"

/**
 * struct owner - a directory with a marker
 * @token: the name of the marker
 * @name: that of the directory
 */
struct owner {
	uint64_t token;
	char *name;
};

/**
 * struct listing - the dump of one file
 * @js: the document, with --json
 * @journal: both files, since each tells of damage in the other
 * @file: the one to be printed
 * @owners: sorted by their tokens
 * @owners_count: how many
 */
struct listing {
	struct kb_json *js;
	struct kb_journal *journal;
	unsigned int file;
	struct owner *owners;
	size_t owners_count;
};

static int by_token(const void *left, const void *right)
{
	const struct owner *a = left, *b = right;

	return a->token < b->token ? -1 : a->token > b->token;
}

static void add_owner(struct listing *l, const char *name)
{
	char *path = kb_asprintf("%s/%s", l->journal->dir, name);
	DIR *dir = opendir(path);
	struct dirent *ent;
	uint64_t token;

	while (dir && (ent = readdir(dir))) {
		token = kbr_journal_marker_parse(ent->d_name);
		if (!token)
			continue;
		l->owners = kb_realloc(l->owners, (l->owners_count + 1) * sizeof(*l->owners));
		l->owners[l->owners_count++] = (struct owner){ token, kb_disarm(kb_strdup(name)) };
	}
	if (dir)
		closedir(dir);
	free(path);
}

static void find_owners(struct listing *l)
{
	DIR *dir = opendir(l->journal->dir);
	struct dirent *ent;

	while (dir && (ent = readdir(dir)))
		if (strcmp(ent->d_name, ".") && strcmp(ent->d_name, ".."))
			add_owner(l, ent->d_name);
	if (dir)
		closedir(dir);
	if (l->owners_count)
		qsort(l->owners, l->owners_count, sizeof(*l->owners), by_token);
}

static void print_entry(const struct listing *l, const struct kb_journal_entry *entry)
{
	const struct owner key = { .token = entry->token }, *owner = NULL;
	char token[17];

	if (l->owners_count)
		owner = bsearch(&key, l->owners, l->owners_count, sizeof(key), by_token);
	snprintf(token, sizeof(token), "%016" PRIx64, entry->token);
	if (!kb.json) {
		printf("    token %s\tlog %s\tsegment %" PRId64 "\tposition %" PRIu32 "\tbytes %" PRIu32 "\n", token,
		       owner ? owner->name : "-", entry->base, entry->pos, entry->len);
		return;
	}
	kb_json_object(l->js, NULL);
	kb_json_string(l->js, "token", token);
	if (owner)
		kb_json_string(l->js, "log", owner->name);
	else
		kb_json_null(l->js, "log");
	kb_json_s64(l->js, "segment", entry->base);
	kb_json_s64(l->js, "position", entry->pos);
	kb_json_s64(l->js, "bytes", entry->len);
	kb_json_object_end(l->js);
}

/* Print the round that begins with entry number @first. Return: the number of its last entry. */
static size_t print_round(const struct listing *l, size_t first)
{
	const struct kb_journal_entry *entries = l->journal->entries;
	uint32_t pos = entries[first].at - KBR_JOURNAL_ENTRY_LEN - KBR_JOURNAL_ROUND_LEN;
	uint32_t end = entries[first].at + entries[first].len;
	size_t last = first;

	/* The entries of a round have nothing between them. */
	while (last + 1 < l->journal->count && entries[last + 1].file == l->file &&
	       entries[last + 1].at == end + KBR_JOURNAL_ENTRY_LEN)
		end += KBR_JOURNAL_ENTRY_LEN + entries[++last].len;
	if (kb.json) {
		kb_json_object(l->js, NULL);
		kb_json_s64(l->js, "position", pos);
		kb_json_s64(l->js, "bytes", end - pos);
		kb_json_array(l->js, "entries");
	} else {
		printf("  round at %" PRIu32 "\tbytes %" PRIu32 "\tentries %zu\n", pos, end - pos, last - first + 1);
	}
	for (; first <= last; first++)
		print_entry(l, &entries[first]);
	if (kb.json) {
		kb_json_array_end(l->js);
		kb_json_object_end(l->js);
	}
	return last;
}

static void print_header(const struct listing *l, const char *path)
{
	const struct kbr_journal_header *header = &l->journal->reader.header[l->file];
	char id[9];

	snprintf(id, sizeof(id), "%08" PRIx32, header->id);
	if (kb.json) {
		kb_json_string(l->js, "file", path);
		kb_json_bool(l->js, "header_ok", header->id);
	}
	if (kb.json && header->id) {
		kb_json_string(l->js, "journal", id);
		kb_json_u64(l->js, "lap", header->lap);
		kb_json_s64(l->js, "block_size", header->block);
	} else if (header->id) {
		kb_section("%s  lap %" PRIu64 " of journal %s, blocks of %" PRIu32 " bytes", path,
			   (uint64_t)header->lap, id, header->block);
	} else if (!kb.json) {
		kb_section("%s  no valid header", path);
	}
}

static void print_lap(const struct listing *l, const char *path)
{
	const struct kbr_journal_reader *reader = &l->journal->reader;
	uint32_t hole = reader->hole[l->file];
	size_t i;

	print_header(l, path);
	if (kb.json)
		kb_json_array(l->js, "rounds");
	for (i = 0; i < l->journal->count && !ferror(stdout); i++)
		if (l->journal->entries[i].file == l->file)
			i = print_round(l, i);
	if (kb.json) {
		kb_json_array_end(l->js);
		kb_json_bool(l->js, "damaged", reader->damaged);
		kb_json_known(l->js, "damage_position", hole ? (int64_t)hole : -1);
	} else if (hole) {
		printf("  the journal is damaged: no valid round is at position %" PRIu32 "\n", hole);
	} else if (reader->damaged && reader->header[l->file].id) {
		printf("  the journal is damaged: its other file is missing, damaged or of another time\n");
	}
}

/** kb_journal_dump() - print @path, which is file number @file of a journal */
int kb_journal_dump(const char *path, unsigned int file, struct kb_json *js)
{
	char *copy = kb_strdup(path);
	struct listing l = { .js = js, .journal = kb_journal_load(dirname(copy)), .file = file };
	int ret = KB_OK, err = l.journal->error;

	if (err) {
		ret = kb_fail(err, NULL, "cannot read the journal in %s: %s", l.journal->dir, strerror(err));
	} else {
		find_owners(&l);
		print_lap(&l, path);
	}
	while (l.owners_count)
		free(l.owners[--l.owners_count].name);
	free(l.owners);
	kb_journal_put(l.journal);
	free(copy);
	return ret;
}
