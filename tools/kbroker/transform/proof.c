// SPDX-License-Identifier: GPL-2.0-or-later
/* Looking for a record for which the command succeeds; see proof.h. */
#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#include <kbroker/consumer.h>

#include "groups/letters.h"
#include "transform/proof.h"

/* After this many bad records in a row, the success of an earlier one proves nothing any more. */
#define BLAMED_MAX	100
/* How many later records are tried, and how many earlier offsets; half of those can be markers. */
#define LATER_MAX	16
#define EARLIER_MAX	32
#define TIMEOUTS_MAX	3

/**
 * struct search - one search
 * @proof: gets the record that is found
 * @apply: the command
 * @fault: the result of the last trial
 * @tried: the number of trials
 * @timeouts: how many of them have timed out
 */
struct search {
	struct kb_proof *proof;
	struct kb_apply *apply;
	struct kb_fault fault;
	unsigned int tried;
	unsigned int timeouts;
};

void kb_proof_note(struct kb_proof *proof, const struct kb_slice *slice)
{
	const struct kbroker_message last = kb_pile_get(slice->pile, slice->to - 1);

	kb_pile_cut(&proof->sample, 0);
	kb_pile_add(&proof->sample, &last);
	proof->blamed = 0;
}

static bool is_over(const struct search *search)
{
	return kb_fault_ends_batch(&search->fault) || search->timeouts == TIMEOUTS_MAX;
}

static bool succeeds(struct search *search, const struct kb_pile *pile, size_t index)
{
	struct kb_slice slice = { pile, index, index + 1, kb_pile_get(pile, index).partition };

	if (is_over(search))
		return false;
	search->tried++;
	if (!kb_apply_try(search->apply, &slice, &search->fault)) {
		search->timeouts += search->fault.kind == KB_FAULT_TIMEOUT;
		return false;
	}
	if (pile != &search->proof->sample)
		kb_proof_note(search->proof, &slice);
	return true;
}

/* The trials are spread evenly over the rest of the batch, and begin with its last record. */
static bool try_later(struct search *search, const struct kb_intake *intake,
		      const struct kb_lane *first)
{
	const struct kb_lane *end = intake->lanes + intake->count, *lane;
	size_t left = 0, stride, seen = 0, i;

	for (lane = first; lane < end; lane++)
		left += lane->records.count - lane->done;
	stride = howmany(left, LATER_MAX);
	for (lane = end; lane-- > first;)
		for (i = lane->records.count; i-- > lane->done + (lane == first);)
			if (!(seen++ % stride) && succeeds(search, &lane->records, i))
				return true;
	return false;
}

/* Returns 0 or a negative errno. */
static int read_earlier(const char *topic, const struct kbroker_message *bad, struct kb_pile *pile)
{
	struct kbroker_consumer_config config = KBROKER_CONSUMER_CONFIG_INIT;
	struct kbroker_consumer *consumer = NULL;
	struct kbroker_message message;
	char *root = kb_device_root();
	int ret;

	config.mount = root;
	ret = kbroker_consumer_open(&consumer, topic, &config) ?:
	      kbroker_consumer_assign(consumer, bad->partition, MAX(bad->offset - EARLIER_MAX, 0));
	if (!ret)
		while ((ret = kb_read_below(consumer, bad->partition, bad->offset, &message)) > 0)
			kb_pile_add(pile, &message);
	kbroker_consumer_close(consumer);
	free(root);
	return ret;
}

static bool try_earlier(struct search *search, const struct kb_lane *lane)
{
	const struct kbroker_message bad = kb_pile_get(&lane->records, lane->done);
	struct kb_pile earlier = { 0 };
	bool found = false;
	size_t i;
	int err;

	if (is_over(search))
		return false;
	err = read_earlier(search->apply->runner.options->input, &bad, &earlier);
	if (err && err != -EBADMSG && err != -EFBIG && err != -EOPNOTSUPP)
		kb_fault_set(&search->fault, KB_FAULT_HALT, "cannot read earlier records: %s",
			     kb_errno_cause(-err));
	for (i = earlier.count; i-- && !found;)
		found = succeeds(search, &earlier, i);
	kb_pile_free(&earlier);
	return found;
}

/* If the partition has no other record, the command has to succeed without any. */
static bool try_nothing(struct search *search, const struct kb_lane *lane)
{
	const struct kb_slice nothing = { &lane->records, .partition = lane->partition };

	return !is_over(search) && !search->tried && !search->proof->blamed &&
	       kb_apply_try(search->apply, &nothing, &search->fault);
}

bool kb_proof_blames(struct kb_proof *proof, struct kb_apply *apply, const struct kb_intake *intake,
		     const struct kb_lane *lane, struct kb_fault *fault)
{
	struct search search = { proof, apply };
	bool recent = proof->blamed < BLAMED_MAX;

	if ((recent && proof->sample.count && succeeds(&search, &proof->sample, 0)) ||
	    try_later(&search, intake, lane) ||
	    (recent && (try_earlier(&search, lane) || try_nothing(&search, lane)))) {
		proof->blamed++;
		return true;
	}
	if (kb_fault_ends_batch(&search.fault))
		*fault = search.fault;
	return false;
}
