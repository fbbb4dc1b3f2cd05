// SPDX-License-Identifier: GPL-2.0-only
/*
 * A mapping as an entry: a principal, a NUL, and ids. One that is refused maps nobody. One that is accepted
 * gives exactly the ids that the C library reads in it, and capabilities to root alone.
 */
#include "broker.h"
#include "tests/fuzz/fuzz.h"

static u32 next_id(char **at)
{
	const char *begin = *at;
	unsigned long long id = strtoull(begin, at, 10);

	FUZZ_HOLDS(*at != begin && id < U32_MAX);
	return id;
}

static void check_ids(const struct cred *cred, char *value, struct kbr_unix_user *user)
{
	struct group_info *sorted;

	user->uid = next_id(&value);
	user->gid = next_id(&value);
	for (user->count = 0; value[strspn(value, "\n")]; user->count++) {
		FUZZ_HOLDS(user->count < KBROKER_MAPPING_GROUPS_MAX);
		user->groups[user->count] = next_id(&value);
	}
	FUZZ_HOLDS(cred->fsuid == user->uid && cred->fsgid == user->gid && !cred->cap_effective == !!user->uid);
	sorted = groups_alloc(user->count);
	memcpy(sorted->gid, user->groups, user->count * sizeof(kgid_t));
	groups_sort(sorted);
	FUZZ_HOLDS(cred->group_info->ngroups == user->count);
	FUZZ_HOLDS(!memcmp(cred->group_info->gid, sorted->gid, user->count * sizeof(kgid_t)));
	put_group_info(sorted);
}

static void check_mapped(struct kbr_broker *broker, const struct kbr_entry *entry)
{
	const struct cred *cred = kbr_mapping_lookup(broker, entry->name + strlen(KBR_USER_PREFIX));
	char value[KBR_MAPPING_VALUE_SIZE];
	struct kbr_unix_user user;
	struct kbr_broker again;

	FUZZ_HOLDS(cred && strcmp(entry->name, "User:*") && strcmp(entry->name, "User:ANONYMOUS"));
	check_ids(cred, entry->value, &user);
	put_cred(cred);
	kbr_mapping_print(&user, value);
	fuzz_broker_init(&again, "", 0);
	FUZZ_HOLDS(!kbr_mapping_set_entry(&again, entry->name, value) && fuzz_same_mappings(broker, &again));
	fuzz_broker_free(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct kbr_entry entry = fuzz_entry(data, size), cut = fuzz_entry(data, size);
	char first[KBROKER_SUBJECT_MAX + 1] = "";
	struct kbr_broker broker;

	fuzz_broker_init(&broker, "", 0);
	if (!kbr_mapping_set_entry(&broker, cut.name, cut.value) && entry.value) {
		check_mapped(&broker, &entry);
		FUZZ_HOLDS(!kbr_mapping_set_entry(&broker, entry.name, NULL));
	}
	FUZZ_HOLDS(!kbr_mapping_next(&broker, first));
	fuzz_broker_free(&broker);
	free(entry.name);
	free(entry.value);
	free(cut.name);
	free(cut.value);
	return 0;
}
