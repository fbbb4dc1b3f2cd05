/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Notes are per-partition numbers that a following mirror keeps in local files. The mirror's position is not a
 * note, so losing the notes neither loses nor duplicates records.
 */
#ifndef KBROKER_MIRROR_NOTES_H
#define KBROKER_MIRROR_NOTES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

/* The running mirror writes this file. The KB_NOTE_* words below are its keys. */
#define KB_NOTES_TOPICS		"topics"
/* This key records that the mirror has owned the local topic. */
#define KB_NOTE_OWNED		"owned"
/* This key records that the source's partition may have been replaced by another log. */
#define KB_NOTE_DOUBTED		"doubted"
/* This key stores the offset below which the local records could not be compared with the source's. */
#define KB_NOTE_KEPT		"kept"
/* These keys store how many offsets the source deleted before they were copied, and when that last happened. */
#define KB_NOTE_LOST		"lost"
#define KB_NOTE_LOST_MS		"lost-ms"
/* This key stores a hash of the id of the source's topic. */
#define KB_NOTE_SOURCE_ID	"source-id"
/* These keys store the offset and the hash of the anchor (follow_check.c). */
#define KB_NOTE_ANCHOR		"anchor"
#define KB_NOTE_ANCHOR_HASH	"anchor-hash"
/* This key records that the local partition has never caught up with the source. */
#define KB_NOTE_FIRST		"first"

/* This file repeats KB_NOTE_KEPT, whose loss would cost records. */
#define KB_NOTES_KEPT		"kept"

/* "promote" writes this file. KB_NOTE_END stores the end of the source's partition at the promotion. */
#define KB_NOTES_PROMOTED	"promoted"
#define KB_NOTE_END		"end"

/* This file has the group offsets that the mirror copied last. Their keys are made from the group's name. */
#define KB_NOTES_GROUPS		"groups"

#define KB_HASH_INIT	UINT64_C(0xcbf29ce484222325)

/** kb_hash() - mix @len and the @bytes into @hash; a NULL @bytes hashes differently from an empty string */
uint64_t kb_hash(uint64_t hash, const void *bytes, size_t len);

/**
 * struct kb_notes - numbers by key
 * @path: their file
 * @list: sorted by key
 * @count: number of entries
 * @dirty: @list has unsaved changes
 */
struct kb_notes {
	char *path;
	struct kb_note_entry *list;
	size_t count;
	bool dirty;
};

/** kb_notes_key() - the key for a partition of a local topic, and a word such as a group's name */
uint64_t kb_notes_key(const uint8_t topic_id[16], int32_t partition, const char *word);
/** kb_notes_load() - read a file of kb_mirror_state_path(); a missing or damaged one is empty */
void kb_notes_load(struct kb_notes *notes, const char *mirror, const char *suffix);
/** kb_notes_get() - return the number that is stored under @key, or -1 if there is none */
int64_t kb_notes_get(struct kb_notes *notes, uint64_t key);
void kb_notes_put(struct kb_notes *notes, uint64_t key, int64_t value);
/** kb_notes_prune() - drop the notes that were neither read nor written since the load */
void kb_notes_prune(struct kb_notes *notes);
/** kb_notes_verify() - have the next save write the file if something else has changed it */
void kb_notes_verify(struct kb_notes *notes);
/** kb_notes_save() - replace the file if it differs; false if that has failed */
bool kb_notes_save(struct kb_notes *notes);
void kb_notes_free(struct kb_notes *notes);

/** kb_notes_begin_file() - open the file that is to replace @path, or return NULL */
FILE *kb_notes_begin_file(const char *path);
/**
 * kb_notes_end_file() - sync and close @file from kb_notes_begin_file(), and rename it to @path
 *
 * @file may be NULL, which counts as a failure. Only the process's first failure prints a warning.
 *
 * Return: true on success.
 */
bool kb_notes_end_file(FILE *file, const char *path);

#endif /* KBROKER_MIRROR_NOTES_H */
