// SPDX-License-Identifier: GPL-2.0-or-later
/* The keys in a partition's folder; see index.h. */
#include <endian.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <nettle/base16.h>
#include <string.h>

#include "kbroker.h"
#include "tier/index.h"

#define ID_CHARACTERS	"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-"
/* The directory store appends this to the name of a file that it is writing. */
#define UNFINISHED	".????????????????.part"

#define FOLDER_FORMAT	KB_TIER_TOPICS "%.22s/%" PRId32 "/"
#define WRITER_FORMAT	"%010" PRIu32 "-%" PRId32

char *kb_tier_folder_key(const struct kb_tier_folder *folder, char key[KB_TIER_KEY_SIZE])
{
	snprintf(key, KB_TIER_KEY_SIZE, FOLDER_FORMAT, folder->id, folder->partition);
	return key;
}

char *kb_tier_object_key(const struct kb_tier_folder *folder, const struct kb_tier_object *object,
			 char key[KB_TIER_KEY_SIZE])
{
	char fingerprint[2 * KB_TIER_FINGERPRINT_LEN + 1], digest[KB_DIGEST_TEXT_SIZE];
	char ending[64] = ".log";

	if (object->branch.id)
		snprintf(ending, sizeof(ending), "-%016" PRIx64 "-%" PRId64 KB_KEY_RANGED,
			 object->branch.id, object->branch.first);
	snprintf(key, KB_TIER_KEY_SIZE,
		 FOLDER_FORMAT WRITER_FORMAT "-%020" PRId64 "-%020" PRId64 "-%" PRId64 "-%" PRId64
		 "-%s-%s%s", folder->id, folder->partition, object->writer.generation,
		 object->writer.epoch, object->first, object->end, object->newest_ms,
		 object->last_batch,
		 kb_hex_print(object->fingerprint, sizeof(object->fingerprint), fingerprint),
		 kb_hex_print(object->digest, sizeof(object->digest), digest), ending);
	return key;
}

char *kb_tier_marker_key(const struct kb_tier_folder *folder, const struct kb_tier_marker *marker,
			 char key[KB_TIER_KEY_SIZE])
{
	snprintf(key, KB_TIER_KEY_SIZE,
		 FOLDER_FORMAT WRITER_FORMAT "-%020" PRId64 "-%020" PRId64 ".start", folder->id,
		 folder->partition, marker->writer.generation, marker->writer.epoch, marker->start,
		 marker->kept);
	return key;
}

bool kb_tier_is_id(const char *text)
{
	size_t len = strspn(text, ID_CHARACTERS);

	return len == KB_TIER_ID_SIZE - 1 && !text[len];
}

int kb_tier_writer_compare(struct kb_tier_writer a, struct kb_tier_writer b)
{
	if (a.generation != b.generation)
		return a.generation > b.generation ? 1 : -1;
	return (a.epoch > b.epoch) - (a.epoch < b.epoch);
}

/* These read one field and the character behind it, and move *@at. */

static bool take_number(const char **at, int64_t max, char separator, int64_t *number)
{
	const char *c = *at;

	for (*number = 0; *c >= '0' && *c <= '9'; c++) {
		if (*number > (max - (*c - '0')) / 10)
			return false;
		*number = *number * 10 + (*c - '0');
	}
	if (c == *at || *c != separator)
		return false;
	*at = c + 1;
	return true;
}

static bool take_bytes(const char **at, size_t len, char separator, uint8_t *bytes)
{
	struct base16_decode_ctx hex;
	const char *text = *at;

	if (strspn(text, "0123456789abcdef") != 2 * len || text[2 * len] != separator)
		return false;
	*at += 2 * len + 1;
	base16_decode_init(&hex);
	return base16_decode_update(&hex, &len, bytes, 2 * len, text);
}

static bool take_folder(const char **at, struct kb_tier_folder *folder)
{
	const size_t len = KB_TIER_ID_SIZE - 1;
	int64_t partition;

	if (strncmp(*at, KB_TIER_TOPICS, strlen(KB_TIER_TOPICS)))
		return false;
	*at += strlen(KB_TIER_TOPICS);
	if (strspn(*at, ID_CHARACTERS) != len || (*at)[len] != '/')
		return false;
	memcpy(folder->id, *at, len);
	*at += len + 1;
	if (!take_number(at, INT32_MAX, '/', &partition))
		return false;
	folder->partition = (int32_t)partition;
	return true;
}

static bool take_writer(const char **at, struct kb_tier_writer *writer)
{
	int64_t generation, epoch;

	if (!take_number(at, UINT32_MAX, '-', &generation) ||
	    !take_number(at, INT32_MAX, '-', &epoch))
		return false;
	*writer = (struct kb_tier_writer) { (uint32_t)generation, (int32_t)epoch };
	return true;
}

static bool take_branch(const char **at, struct kb_tier_branch *branch)
{
	uint64_t id;

	if (!take_bytes(at, sizeof(id), '-', (uint8_t *)&id))
		return false;
	branch->id = be64toh(id);
	return branch->id & KB_TIER_BRANCH_BIT && take_number(at, INT64_MAX, '.', &branch->first);
}

static bool parse_object(const char *at, struct kb_tier_object *object)
{
	return take_writer(&at, &object->writer) &&
	       take_number(&at, INT64_MAX, '-', &object->first) &&
	       take_number(&at, INT64_MAX, '-', &object->end) &&
	       take_number(&at, INT64_MAX, '-', &object->newest_ms) &&
	       take_number(&at, INT64_MAX, '-', &object->last_batch) &&
	       take_bytes(&at, sizeof(object->fingerprint), '-', object->fingerprint) &&
	       (take_bytes(&at, sizeof(object->digest), '.', object->digest) ||
		(take_bytes(&at, sizeof(object->digest), '-', object->digest) &&
		 take_branch(&at, &object->branch))) &&
	       object->first < object->end && object->first <= object->last_batch &&
	       object->last_batch <= object->end;
}

static bool parse_marker(const char *at, struct kb_tier_marker *marker)
{
	return take_writer(&at, &marker->writer) &&
	       take_number(&at, INT64_MAX, '-', &marker->start) &&
	       take_number(&at, INT64_MAX, '.', &marker->kept) && marker->kept <= marker->start;
}

enum kb_tier_key_kind kb_tier_key_parse(const char *key, struct kb_tier_key *parsed)
{
	enum kb_tier_key_kind kind = KB_TIER_KEY_OBJECT;
	char exact[KB_TIER_KEY_SIZE];
	const char *name = key;
	size_t len;

	*parsed = (struct kb_tier_key) { 0 };
	if (!take_folder(&name, &parsed->folder))
		return KB_TIER_KEY_OTHER;
	if (parse_object(name, &parsed->object)) {
		kb_tier_object_key(&parsed->folder, &parsed->object, exact);
	} else if (parse_marker(name, &parsed->marker)) {
		kb_tier_marker_key(&parsed->folder, &parsed->marker, exact);
		kind = KB_TIER_KEY_MARKER;
	} else {
		return KB_TIER_KEY_OTHER;
	}
	len = strlen(exact);
	if (strncmp(key, exact, len))
		return KB_TIER_KEY_OTHER;
	if (!key[len])
		return kind;
	return fnmatch(UNFINISHED, key + len, FNM_PATHNAME) ? KB_TIER_KEY_OTHER :
	       KB_TIER_KEY_LEFTOVER;
}
