/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Notes: numbers about partitions, which a following mirror keeps in files on its machine. Its position
 * is not among them, so no record is lost or repeated without them.
 */
#ifndef KBROKER_MIRROR_NOTES_H
#define KBROKER_MIRROR_NOTES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

/* The file that the running mirror writes, and the words in it */
#define KB_NOTES_TOPICS		"topics"
/* The topic was this mirror's. */
#define KB_NOTE_OWNED		"owned"
/* The source's partition may be another one. */
#define KB_NOTE_DOUBTED		"doubted"
/* The records before this offset could not be compared with the source's. */
#define KB_NOTE_KEPT		"kept"
/* The source removed so many offsets before they were copied. */
#define KB_NOTE_LOST		"lost"
#define KB_NOTE_LOST_MS		"lost-ms"
/* The partition has never caught up. */
#define KB_NOTE_FIRST		"first"

/* The file that "promote" writes. Its only word has the end of the source's partition at the promotion. */
#define KB_NOTES_PROMOTED	"promoted"
#define KB_NOTE_END		"end"

/* This file has the offsets of groups that were copied last. The word of a key is the group's name. */
#define KB_NOTES_GROUPS		"groups"

#define KB_HASH_INIT	UINT64_C(0xcbf29ce484222325)

/** kb_hash() - add a length and so many bytes to a hash; NULL differs from no bytes */
uint64_t kb_hash(uint64_t hash, const void *bytes, size_t len);

/**
 * struct kb_notes - numbers by key
 * @path: their file
 * @list: sorted by key
 * @count: how many
 * @dirty: the file differs
 */
struct kb_notes {
	char *path;
	struct kb_note_entry *list;
	size_t count;
	bool dirty;
};

/** kb_notes_key() - the key for a partition of a local topic, and a word such as a group's name */
uint64_t kb_notes_key(const uint8_t topic_id[16], int32_t partition, const char *word);
/** kb_notes_load() - read a file of kb_mirror_state_path(); one that is missing is empty */
void kb_notes_load(struct kb_notes *notes, const char *mirror, const char *suffix);
/** kb_notes_get() - the number, or -1 */
int64_t kb_notes_get(struct kb_notes *notes, uint64_t key);
void kb_notes_put(struct kb_notes *notes, uint64_t key, int64_t value);
/** kb_notes_prune() - drop those that were neither read nor written since the load */
void kb_notes_prune(struct kb_notes *notes);
/** kb_notes_save() - replace the file if it differs; false if that has failed */
bool kb_notes_save(struct kb_notes *notes);
void kb_notes_free(struct kb_notes *notes);

/** kb_notes_begin_file() - open the file that is to replace @path, or return NULL */
FILE *kb_notes_begin_file(const char *path);
/** kb_notes_end_file() - close @file, which may be NULL, and let it replace @path; the first failure is a warning */
bool kb_notes_end_file(FILE *file, const char *path);

#endif /* KBROKER_MIRROR_NOTES_H */
