// SPDX-License-Identifier: GPL-2.0-or-later
/* The keys below KB_KEY_HISTORY, as a store of their own. */
#include <stdlib.h>
#include <string.h>

#include "backup/store/store.h"
#include "kbroker.h"

struct history_store {
	struct kb_store store;
	struct kb_store *place;
};

struct listing {
	kb_store_visit visit;
	void *arg;
};

static struct kb_store *place_of(const struct kb_store *store)
{
	return ((const struct history_store *)store)->place;
}

static int history_put(struct kb_store *store, const char *key, const void *data, size_t len)
{
	char *whole = kb_asprintf(KB_KEY_HISTORY "%s", key);
	int err = place_of(store)->ops->put(place_of(store), whole, data, len);

	free(whole);
	return err;
}

static int history_get(struct kb_store *store, const char *key, void *buf, size_t room, size_t *len)
{
	char *whole = kb_asprintf(KB_KEY_HISTORY "%s", key);
	int err = place_of(store)->ops->get(place_of(store), whole, buf, room, len);

	free(whole);
	return err;
}

static int visit_object(void *arg, const char *key, uint64_t size, struct kb_listed about)
{
	const struct listing *listing = arg;

	return listing->visit(listing->arg, key + strlen(KB_KEY_HISTORY), size, about);
}

static int history_list(struct kb_store *store, const char *prefix, kb_store_visit visit, void *arg)
{
	char *whole = kb_asprintf(KB_KEY_HISTORY "%s", prefix);
	struct listing listing = { visit, arg };
	int err = place_of(store)->ops->list(place_of(store), whole, visit_object, &listing);

	free(whole);
	return err;
}

static int history_remove(struct kb_store *store, const char *key)
{
	char *whole = kb_asprintf(KB_KEY_HISTORY "%s", key);
	int err = place_of(store)->ops->remove(place_of(store), whole);

	free(whole);
	return err;
}

static void history_close(struct kb_store *store)
{
	free(store->location);
	free(store);
}

static void history_blind(const struct kb_store *store, uint8_t *digest)
{
	kb_store_blind(place_of(store), digest);
}

static const struct kb_store_ops plain_ops = {
	history_put, history_get, history_list, history_remove, history_close,
};

static const struct kb_store_ops encrypted_ops = {
	history_put, history_get, history_list, history_remove, history_close, history_blind,
};

struct kb_store *kb_store_open_history(struct kb_store *place)
{
	struct history_store *history = kb_alloc(sizeof(*history));
	struct kb_store *store = &history->store;

	history->place = place;
	store->ops = kb_store_encrypts(place) ? &encrypted_ops : &plain_ops;
	store->remote = place->remote;
	store->location = kb_asprintf("%s/" KB_KEY_HISTORY, place->location);
	*strrchr(store->location, '/') = '\0';
	return store;
}
