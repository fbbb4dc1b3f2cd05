// SPDX-License-Identifier: GPL-2.0-only
/*
 * The file .entries, or its lines, which get the right head. The first byte selects which.
 * A file is refused with a reason, and what is accepted has the same meaning after it was written again.
 */
#include "broker.h"
#include "codec/crc32c.h"
#include "tests/fuzz/fuzz.h"

/* Have @broker write its file, and another one read and write it. */
static void check_saved(struct kbr_broker *broker)
{
	static const struct kbr_entry_list none;
	struct kbr_broker again;

	FUZZ_HOLDS(!kbr_entries_store(broker, &none, NULL));
	fuzz_broker_init(&again, broker->dir->text, broker->dir->len);
	FUZZ_HOLDS(!kbr_entries_load(&again, NULL) && kbr_entries_count(&again) == kbr_entries_count(broker));
	FUZZ_HOLDS(fuzz_same_mappings(broker, &again) && fuzz_same_users(broker, &again));
	FUZZ_HOLDS(!kbr_entries_store(&again, &none, NULL) && !strcmp(broker->dir->text, again.dir->text));
	fuzz_broker_free(&again);
}

static void fuzz_file(const void *text, size_t len)
{
	struct kbr_refusal why = {};
	struct kbr_broker broker;

	fuzz_broker_init(&broker, text, len);
	if (kbr_entries_load(&broker, &why))
		FUZZ_HOLDS(why.text[0]);
	else
		check_saved(&broker);
	fuzz_broker_free(&broker);
}

static void fuzz_lines(const u8 *lines, size_t size)
{
	char *text = malloc(16 + size);
	size_t len = sprintf(text, "2\n%08x\n", kbr_crc32c(0, lines, size));

	memcpy(text + len, lines, size);
	fuzz_file(text, len + size);
	free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	if (size && data[0] % 2)
		fuzz_lines(data + 1, size - 1);
	else if (size)
		fuzz_file(data + 1, size - 1);
	return 0;
}
