// SPDX-License-Identifier: GPL-2.0-or-later
/* The tables that were used last; see table.h. A key's checksum fixes its table for good. */
#include <pthread.h>
#include <string.h>

#include "tier/table.h"

/* They take less than 1 MiB. */
#define TABLES_MAX	512

/**
 * struct name - identifies a table, and all that it was checked against
 * @digest: the checksum of its object
 * @first: the first offset of that
 * @end: its end
 * @bytes: its size
 */
struct name {
	uint8_t digest[KB_DIGEST_LEN];
	int64_t first;
	int64_t end;
	uint64_t bytes;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct name names[TABLES_MAX];
static struct kb_tier_table tables[TABLES_MAX];
/* The value of @uses when each table was used last; 0 for a free place */
static uint64_t used[TABLES_MAX], uses;

/* Finds the place of the object's table, or else the place that it should take. */
static bool find(const struct kb_tier_object *object, struct name *name, size_t *place)
{
	*name = (struct name) { { 0 }, object->first, object->end, object->bytes };
	memcpy(name->digest, object->digest, sizeof(name->digest));
	*place = 0;
	for (size_t i = 0; i < TABLES_MAX && used[*place]; i++) {
		bool found = !memcmp(&names[i], name, sizeof(*name));

		if (found || used[i] < used[*place])
			*place = i;
		if (found)
			return true;
	}
	return false;
}

bool kb_tier_table_recall(const struct kb_tier_object *object, struct kb_tier_table *table)
{
	struct name name;
	size_t place;
	bool found;

	pthread_mutex_lock(&lock);
	found = find(object, &name, &place);
	if (found) {
		*table = tables[place];
		used[place] = ++uses;
	}
	pthread_mutex_unlock(&lock);
	return found;
}

void kb_tier_table_remember(const struct kb_tier_object *object, const struct kb_tier_table *table)
{
	struct name name;
	size_t place;

	pthread_mutex_lock(&lock);
	find(object, &name, &place);
	names[place] = name;
	tables[place] = *table;
	used[place] = ++uses;
	pthread_mutex_unlock(&lock);
}
