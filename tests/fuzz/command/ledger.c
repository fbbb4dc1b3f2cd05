// SPDX-License-Identifier: GPL-2.0-only
/* The ledger of a history; an input lacks the checksum. A valid one is printed and read back. */
#include <string.h>

#include "backup/ledger/ledger.h"
#include "kbroker.h"
#include "tests/fuzz/fuzz.h"

struct kb_state kb;

static void check_ledger(struct kb_ledger *ledger)
{
	size_t count = ledger->extents.count, len, i;
	char *text;

	for (i = 0; i < count; i++) {
		struct kb_extent *extent = ledger->extents.list[i];
		const char *name = extent->saved.topic.name;

		FUZZ_HOLDS(kb_extents_find(&ledger->extents, name, extent->index).count);
		FUZZ_HOLDS(kb_partition_find_run(&extent->part, extent->part.end) ==
			   extent->part.count);
	}
	ledger->generation = ledger->loaded;
	text = kb_ledger_print(ledger, &len);
	kb_ledger_clear(ledger);
	FUZZ_HOLDS(!kb_ledger_parse(text, len, ledger) && ledger->extents.count == count);
	free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct kb_ledger ledger = { .backups = json_object() };
	size_t len = size + KB_DIGEST_TEXT_SIZE;
	uint8_t digest[KB_DIGEST_LEN];
	char *text = malloc(len);

	memcpy(text, data, size);
	kb_digest(text, size, digest);
	kb_hex_print(digest, sizeof(digest), text + size);
	text[len - 1] = '\n';
	if (!kb_ledger_parse(text, len, &ledger))
		check_ledger(&ledger);
	kb_ledger_clear(&ledger);
	json_decref(ledger.backups);
	free(text);
	return 0;
}
