// SPDX-License-Identifier: GPL-2.0-only
/* Java's keystores. Each part lies within the store, and a key fits into the room that it gets. */
#include "tests/fuzz/fuzz.h"
#include "tools/kbroker-serve/keystore/jks.h"

/* The corpus has this password. */
#define PASSWORD "changeit"

static void visit(void *arg, enum ks_jks_kind kind, struct ks_bytes part)
{
	const struct ks_bytes *store = arg;
	uint8_t *plain;

	FUZZ_HOLDS(part.at >= store->at && part.at + part.size <= store->at + store->size);
	if (kind != KS_JKS_KEY)
		return;
	plain = malloc(part.size);
	FUZZ_HOLDS(ks_jks_recover(part, PASSWORD, plain) <= part.size);
	free(plain);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct ks_bytes store = { data, size };
	char password[17] = "";

	if (ks_jks_walk(store, visit, &store))
		FUZZ_HOLDS(ks_jks_is(store));
	/* The last bytes serve as a password that need not be UTF-8. */
	for (size_t i = 0; i < size && i < sizeof(password) - 1; i++)
		password[i] = data[size - 1 - i];
	ks_jks_is_intact(store, password);
	return 0;
}
