// SPDX-License-Identifier: GPL-2.0-or-later
/* Own topics of the broker with too few replicas; see redundancy.h. */
#include <string.h>

#include "cluster/redundancy.h"
#include "kbroker.h"
#include "kbrokerd/state/encode.h"

#define REPLICAS_WANTED	3

static const struct {
	const char *name;
	const char *needed_by;
} own[KB_OWN_TOPICS] = {
	{ "__consumer_offsets", "consumer groups" },
	{ "__transaction_state", "transactions" },
};

void kb_redundancy_note_broker(struct kb_redundancy *found, int32_t id)
{
	if (found->brokers.count < REPLICAS_WANTED)
		found->brokers.id[found->brokers.count++] = id;
}

void kb_redundancy_note_partition(struct kb_redundancy *found, const char *topic, size_t replicas, size_t min_isr)
{
	size_t n;

	for (n = 0; n < KB_OWN_TOPICS; n++) {
		if (!replicas || strcmp(topic, own[n].name) || (found->fewest[n] && replicas >= found->fewest[n]))
			continue;
		found->fewest[n] = replicas;
		found->min_isr[n] = min_isr;
	}
}

char *kb_redundancy_warning(const struct kb_redundancy *found, size_t n, char **remedy)
{
	size_t fewest = found->fewest[n];

	if (fewest >= REPLICAS_WANTED && found->min_isr[n] == 1) {
		*remedy = kb_asprintf("topic alter %s --config min.insync.replicas=%zu", own[n].name, fewest / 2 + 1);
		return kb_asprintf("Topic %s has min.insync.replicas=1: commits of %s may be on only one disk.",
				   own[n].name, own[n].needed_by);
	}
	if (!fewest || fewest >= found->brokers.count)
		return NULL;
	*remedy = kb_asprintf("topic alter %s --replication-factor %zu", own[n].name,
			      found->brokers.count);
	return kb_asprintf("Topic %s has only %zu replica%s of some partitions: %s stop when %s.", own[n].name, fewest,
			   fewest == 1 ? "" : "s", own[n].needed_by,
			   fewest == 1 || found->min_isr[n] >= fewest ? "one broker fails" :
			   "two brokers fail");
}
