// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker log dump" of journal.0 or journal.1: the file's lap, with its rounds and their entries. */
#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>

#include "cli/json.h"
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

/* Begin the line or the object of an entry or a receipt. */
static void print_token(const struct listing *l, const char *label, uint64_t number)
{
	const struct owner key = { .token = number }, *owner = NULL;
	char token[17];

	if (l->owners_count)
		owner = bsearch(&key, l->owners, l->owners_count, sizeof(key), by_token);
	snprintf(token, sizeof(token), "%016" PRIx64, number);
	if (!kb.json) {
		printf("    %s %s\tlog %s", label, token, owner ? owner->name : "-");
		return;
	}
	kb_json_object(l->js, NULL);
	kb_json_string(l->js, "token", token);
	if (owner)
		kb_json_string(l->js, "log", owner->name);
	else
		kb_json_null(l->js, "log");
}

static void print_entry(const struct listing *l, const struct kb_journal_entry *entry)
{
	print_token(l, "token", entry->token);
	if (!kb.json) {
		printf("\tsegment %" PRId64 "\tposition %" PRIu32 "\tbytes %" PRIu32 "\n",
		       entry->base, entry->pos, entry->len);
		return;
	}
	kb_json_s64(l->js, "segment", entry->base);
	kb_json_s64(l->js, "position", entry->pos);
	kb_json_s64(l->js, "bytes", entry->len);
	kb_json_object_end(l->js);
}

static void print_receipt(const struct listing *l, const struct kbr_journal_receipt *receipt)
{
	char owner[17];

	snprintf(owner, sizeof(owner), "%016" PRIx64, (uint64_t)receipt->owner);
	print_token(l, "receipt", receipt->token);
	if (!kb.json) {
		printf("\towner %s\tend %" PRId64 "\n", owner, (int64_t)receipt->end);
		return;
	}
	kb_json_string(l->js, "owner", owner);
	kb_json_s64(l->js, "end_offset", receipt->end);
	kb_json_object_end(l->js);
}

static void print_round(const struct listing *l, const struct kb_journal_round *round)
{
	size_t i;

	if (kb.json) {
		kb_json_object(l->js, NULL);
		kb_json_s64(l->js, "position", round->pos);
		kb_json_s64(l->js, "bytes", round->len);
		kb_json_array(l->js, "receipts");
	} else {
		printf("  round at %" PRIu32 "\tbytes %" PRIu32 "\tentries %zu\n", round->pos,
		       round->len, round->entries);
	}
	for (i = 0; i < round->receipts; i++)
		print_receipt(l, &l->journal->receipts[round->receipt + i]);
	if (kb.json) {
		kb_json_array_end(l->js);
		kb_json_array(l->js, "entries");
	}
	for (i = 0; i < round->entries; i++)
		print_entry(l, &l->journal->entries[round->entry + i]);
	if (kb.json) {
		kb_json_array_end(l->js);
		kb_json_object_end(l->js);
	}
}

static void print_header(const struct listing *l, const char *path)
{
	const struct kbr_journal_header *header = &l->journal->reader.header[l->file];
	bool derived = l->journal->reader.derived[l->file];
	char id[9];

	snprintf(id, sizeof(id), "%08" PRIx32, header->id);
	if (kb.json) {
		kb_json_string(l->js, "file", path);
		kb_json_bool(l->js, "header_ok", header->id && !derived);
	}
	if (kb.json && header->id) {
		kb_json_string(l->js, "journal", id);
		kb_json_u64(l->js, "lap", header->lap);
		kb_json_s64(l->js, "block_size", header->block);
	} else if (header->id) {
		kb_section("%s  lap %" PRIu64 " of journal %s, blocks of %" PRIu32 " bytes", path,
			   (uint64_t)header->lap, id, header->block);
		if (derived)
			puts("  the header is corrupt, but can be derived from the other file's");
	} else if (!kb.json) {
		kb_section("%s  no valid header", path);
	}
}

static void print_lap(const struct listing *l, const char *path)
{
	const struct kbr_journal_reader *reader = &l->journal->reader;
	uint32_t hole = reader->hole[l->file], torn = reader->torn[l->file];
	size_t i;

	print_header(l, path);
	if (kb.json)
		kb_json_array(l->js, "rounds");
	for (i = 0; i < l->journal->rounds_count && !ferror(stdout); i++)
		if (l->journal->rounds[i].file == l->file)
			print_round(l, &l->journal->rounds[i]);
	if (torn && !hole && !kb.json)
		printf("  the last round, at position %" PRIu32 ", has a wrong checksum\n", torn);
	if (kb.json) {
		kb_json_array_end(l->js);
		kb_json_bool(l->js, "damaged", reader->damaged);
		kb_json_known(l->js, "damage_position", hole ? (int64_t)hole : -1);
		kb_json_known(l->js, "torn_position", torn ? (int64_t)torn : -1);
	} else if (hole) {
		printf("  the journal is corrupt: no valid round is at position %" PRIu32 "\n",
		       hole);
	} else if (reader->damaged && reader->header[l->file].id) {
		printf("  the journal is corrupt: its other file is missing, corrupt or from a different time\n");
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
