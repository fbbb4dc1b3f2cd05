// SPDX-License-Identifier: GPL-2.0-only
/*
 * Users: the file .users, or a password as an entry of a cluster. The first byte selects which.
 * A file is refused with a reason, and what is accepted has the same meaning after it was written again.
 */
#include "broker.h"
#include "tests/fuzz/fuzz.h"

/* Have @broker write its file, and another one read it. */
static void check_saved(struct kbr_broker *broker)
{
	static const struct kbr_user_change none;
	struct kbr_broker again;

	FUZZ_HOLDS(!kbr_user_apply(broker, &none, NULL));
	fuzz_broker_init(&again, broker->dir->text, broker->dir->len);
	FUZZ_HOLDS(!kbr_users_load(&again, NULL) && fuzz_same_users(broker, &again));
	FUZZ_HOLDS(!memcmp(broker->users->decoy_key, again.users->decoy_key, sizeof(again.users->decoy_key)));
	fuzz_broker_free(&again);
}

static void fuzz_file(const u8 *data, size_t size)
{
	struct kbr_refusal why = {};
	struct kbr_broker broker;

	fuzz_broker_init(&broker, data, size);
	if (kbr_users_load(&broker, &why))
		FUZZ_HOLDS(why.text[0]);
	else
		check_saved(&broker);
	fuzz_broker_free(&broker);
}

static void check_change(const struct kbr_user_change *change)
{
	struct kbr_entry_list list = {};
	struct kbr_user_change again;
	struct kbr_broker broker;

	FUZZ_HOLDS(!change->put != !change->del);
	FUZZ_HOLDS(!kbr_user_add_entries(change, &list) && list.count == 1);
	FUZZ_HOLDS(!kbr_user_parse_entry(list.entry->name + sizeof(KBR_USER_ENTRY), list.entry->value, &again));
	FUZZ_HOLDS(!memcmp(change, &again, sizeof(again)));
	kbr_entry_list_free(&list);
	fuzz_broker_init(&broker, "", 0);
	FUZZ_HOLDS(!kbr_user_take(&broker, change) && broker.users->count == !!change->put);
	check_saved(&broker);
	fuzz_broker_free(&broker);
}

static void fuzz_password(const u8 *data, size_t size)
{
	struct kbr_entry entry = fuzz_entry(data, size);
	struct kbr_user_change change;

	if (!kbr_user_parse_entry(entry.name, entry.value, &change))
		check_change(&change);
	free(entry.name);
	free(entry.value);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	if (size && data[0] % 2)
		fuzz_password(data + 1, size - 1);
	else if (size)
		fuzz_file(data + 1, size - 1);
	return 0;
}
