// SPDX-License-Identifier: GPL-2.0-or-later
/* Finding the bad records of a batch; see sift.h. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sysexits.h>

#include "transform/remedy.h"
#include "transform/sift.h"

/* A record is bad if it fails alone this many times. */
#define ATTEMPTS	3
/* The pause before another attempt, if a signal has killed the command */
#define KILLED_MS	250
/* Records that have failed are divided in two, but into more parts if each failure takes long. */
#define SLOW_PARTS	16
/* The parts grow again after this many successes, as no single record may be the cause. */
#define STREAK		16
/* After this time the finished records are committed, and partitions can move. */
#define BATCH_MS	5000
#define GROWTH_MAX	16
#define WARN_MS		10000

/**
 * struct walk - the way through one lane
 * @lane: the lane
 * @step: the most records of the next run
 * @suspects: the index after the records that have failed together
 * @attempts: how often the next record has failed alone
 * @streak: the runs of suspects that have succeeded in a row
 * @first: the first failure of the suspects, or their last message
 */
struct walk {
	struct kb_lane *lane;
	size_t step;
	size_t suspects;
	int attempts;
	unsigned int streak;
	struct kb_fault first;
};

static bool is_grep(const char *program)
{
	const char *name = basename(program);
	size_t len = strlen(name);

	return !strcmp(name, "rg") || (len >= 4 && !strcmp(name + len - 4, "grep"));
}

static bool is_slow(const struct kb_fault *fault)
{
	return fault->kind == KB_FAULT_TIMEOUT || fault->kind == KB_FAULT_FLOOD;
}

/* The fault of the lane's next run has ended the batch. */
static enum kb_sift_end halt(struct kb_sift *sift, const struct kb_lane *lane)
{
	sift->culprit = kb_pile_get(&lane->records, lane->done);
	return kb_fault_is_final(&sift->fault) ? KB_SIFT_FINAL : KB_SIFT_HALT;
}

/* The suspects have all succeeded: the command was killed, or had too many records. */
static enum kb_sift_end note_retry_succeeded(struct kb_sift *sift, const struct walk *walk)
{
	int64_t now = kb_mono_ms();

	if (walk->first.kind == KB_FAULT_MESSAGE) {
		sift->culprit = kb_pile_get(&walk->lane->records, walk->suspects - 1);
		sift->fault = walk->first;
		return KB_SIFT_MESSAGE;
	}
	/* The command may have begun to fail for the sentinel. */
	if (walk->first.kind != KB_FAULT_UNREAD)
		kb_sentinel_forget(&sift->apply.sentinel);
	if (is_slow(&walk->first))
		sift->limit = MIN(sift->limit, walk->step);
	if (now < sift->warn_at)
		return KB_SIFT_DONE;
	sift->warn_at = now + WARN_MS;
	kb_warn_hint("if this recurs, lower --batch-records or raise --timeout",
		     "a run for partition %s/%d failed, but its records succeeded on a retry: %s",
		     sift->apply.runner.options->input, walk->lane->partition, walk->first.why);
	return KB_SIFT_DONE;
}

static enum kb_sift_end advance(struct kb_sift *sift, struct walk *walk,
				const struct kb_slice *slice)
{
	kb_proof_note(&sift->proof, slice);
	sift->longest_ms = MAX(sift->longest_ms, sift->apply.runner.took_ms);
	walk->lane->done = slice->to;
	walk->attempts = 0;
	if (slice->to == walk->suspects)
		return note_retry_succeeded(sift, walk);
	if (slice->to > walk->suspects || (!is_slow(&walk->first) && !(++walk->streak % STREAK)))
		walk->step = MIN(2 * walk->step, walk->lane->records.count);
	return KB_SIFT_DONE;
}

/* Returns false if @slice is a single record that has had all of its attempts. */
static bool narrow(struct kb_sift *sift, struct walk *walk, const struct kb_slice *slice)
{
	size_t count = slice->to - slice->from;

	sift->strained = true;
	walk->streak = 0;
	if (slice->from >= walk->suspects || sift->fault.kind == KB_FAULT_MESSAGE)
		walk->first = sift->fault;
	if (slice->from >= walk->suspects)
		walk->suspects = slice->to;
	/* A run ends before such a record by itself, so the next ones need not be smaller. */
	if (sift->fault.kind == KB_FAULT_DECODE)
		return false;
	walk->step = howmany(count, is_slow(&sift->fault) ? SLOW_PARTS : 2);
	if (count > 1)
		return true;
	if (sift->fault.kind == KB_FAULT_INPUT || ++walk->attempts == ATTEMPTS)
		return false;
	if (sift->fault.kind == KB_FAULT_SIGNAL)
		kb_poll(NULL, 0, KILLED_MS);
	return true;
}

/* The next record of the lane fails by itself. */
static enum kb_sift_end handle_bad_record(struct kb_sift *sift, const struct kb_intake *intake,
					  struct walk *walk, struct kb_slice *slice)
{
	struct kb_lane *lane = walk->lane;

	sift->culprit = kb_pile_get(&lane->records, lane->done);
	if (sift->fault.kind == KB_FAULT_TOPIC && kb_outbox_review(sift->apply.outbox, 0))
		return KB_SIFT_STALE;
	if (!kb_proof_blames(&sift->proof, &sift->apply, intake, lane, &sift->fault))
		return kb_fault_ends_batch(&sift->fault) ? halt(sift, lane) : KB_SIFT_BROKEN;
	/* An outage can have ended between the last attempt and the proof. */
	if (kb_apply_run(&sift->apply, slice, &sift->fault))
		return advance(sift, walk, slice);
	if (kb_fault_ends_batch(&sift->fault))
		return halt(sift, lane);
	if (!sift->dead || sift->fault.kind == KB_FAULT_MESSAGE)
		return KB_SIFT_BAD;
	if (!kb_dead_add(sift->dead, sift->apply.runner.options, &sift->culprit, &sift->fault,
			 &sift->refusal))
		return kb_outbox_review(&sift->dead->outbox, 0) ? KB_SIFT_STALE : KB_SIFT_NO_LETTER;
	lane->done++;
	walk->suspects = 0;
	walk->attempts = 0;
	return KB_SIFT_DONE;
}

/* Runs the command for the next records of the lane. */
static enum kb_sift_end step(struct kb_sift *sift, const struct kb_intake *intake,
			     struct walk *walk)
{
	struct kb_lane *lane = walk->lane;
	size_t end = lane->done < walk->suspects ? walk->suspects : lane->records.count;
	struct kb_slice slice = {
		&lane->records, lane->done, MIN(lane->done + walk->step, end), lane->partition
	};

	kb_feed_clip(&sift->apply.feed, &slice);
	if (kb_apply_run(&sift->apply, &slice, &sift->fault))
		return advance(sift, walk, &slice);
	if (kb_fault_ends_batch(&sift->fault))
		return halt(sift, lane);
	/* Otherwise a record would be dropped or blamed, depending on the others in its batch. */
	if (sift->fault.number == 1 && is_grep(sift->apply.runner.options->argv[0]))
		return KB_SIFT_NO_MATCH;
	if (narrow(sift, walk, &slice))
		return KB_SIFT_DONE;
	return handle_bad_record(sift, intake, walk, &slice);
}

/* Whether the rest of the batch is left for the next one. Time alone does not end a search. */
static bool has_enough(struct kb_sift *sift, const struct walk *walk, int64_t until)
{
	if (kb_pile_size(&sift->apply.outbox->held) < sift->apply.runner.output_max)
		return walk->lane->done >= walk->suspects && kb_mono_ms() >= until;
	sift->limit = MIN(sift->limit, walk->step);
	sift->strained = true;
	return true;
}

/* A batch grows only so far that a run would take half of its time-out. */
static void grow(struct kb_sift *sift)
{
	const struct kb_transform_options *options = sift->apply.runner.options;
	int64_t factor = MIN(options->timeout_ms / 2 / MAX(sift->longest_ms, 1), GROWTH_MAX);

	sift->limit = (size_t)MIN((int64_t)sift->limit * MAX(factor, 1), options->batch_records);
}

enum kb_sift_end kb_sift_run(struct kb_sift *sift, struct kb_intake *intake)
{
	int64_t until = kb_mono_ms() + BATCH_MS;
	enum kb_sift_end end;
	size_t i;

	sift->longest_ms = 0;
	sift->strained = false;
	for (i = 0; i < intake->count; i++) {
		struct kb_lane *lane = &intake->lanes[i];
		struct walk walk = { lane, lane->records.count };

		while (lane->done < lane->records.count) {
			end = step(sift, intake, &walk);
			if (end != KB_SIFT_DONE)
				return end;
			if (has_enough(sift, &walk, until))
				goto out;
		}
	}
out:
	if (!sift->strained && intake->records >= sift->limit)
		grow(sift);
	return KB_SIFT_DONE;
}

/* ---- reports ---- */

/* Returns @remedy, followed by the commands that show and skip the culprit. Free it. */
static char *advise(const struct kb_sift *sift, const char *remedy, bool letters_help)
{
	const struct kb_transform_options *options = sift->apply.runner.options;
	const struct kbroker_message *bad = &sift->culprit;
	const char *gap = kb.json ? "; " : "\n  ";
	char *show, *skip, *hint, partition[16], to[40];

	snprintf(partition, sizeof(partition), "%" PRId32, bad->partition);
	snprintf(to, sizeof(to), "--to-offset %" PRId64, bad->offset + 1);
	show = kb_remedy_show(options, bad->partition, bad->offset);
	skip = kb_remedy_reset(options, partition, to);
	hint = kb_asprintf("%s%s%s shows the record%sto skip it, %srun %s", remedy,
			   *remedy ? gap : "", show, gap,
			   letters_help ? "add '--dead-letters TOPIC', or " : "", skip);
	free(skip);
	free(show);
	return hint;
}

static int report_bad(const struct kb_sift *sift, const char *name, const struct kb_fault *refusal)
{
	char *hint = advise(sift, refusal ? refusal->hint : sift->fault.hint,
			    !refusal && sift->fault.kind != KB_FAULT_MESSAGE);

	kb_fail(0, hint, "stopped at record %s: %s%s%s", name, sift->fault.why,
		refusal ? "; it cannot be a dead letter, since " : "", refusal ? refusal->why : "");
	free(hint);
	return EX_DATAERR;
}

static int report_broken(const struct kb_sift *sift, const char *name)
{
	const struct kb_fault *fault = &sift->fault;
	const char *remedy = "correct the command, or start again when a good record has arrived";
	const char *reason = "every record fails";
	char *hint;

	if (fault->kind == KB_FAULT_DECODE) {
		reason = "no record can be decoded";
		remedy = fault->in_key ? "check --registry and --decode-key" :
					 "check --registry and --decode-value";
	} else if (kb_proof_needs_output(&sift->apply, fault)) {
		reason = "no record has valid output";
	}
	hint = advise(sift, *fault->hint ? fault->hint : remedy, false);
	kb_fail(0, hint, "stopped at record %s, because %s: %s", name, reason, fault->why);
	free(hint);
	return KB_REFUSED;
}

static int report_final(const struct kb_sift *sift, const char *name)
{
	const struct kb_fault *fault = &sift->fault;
	char *hint = fault->kind == KB_FAULT_REGISTRY ? NULL : advise(sift, fault->hint, false);

	kb_fail(0, hint, "stopped at record %s: %s", name, fault->why);
	free(hint);
	return fault->kind == KB_FAULT_FRAME ? KB_USAGE : KB_REFUSED;
}

int kb_sift_report(const struct kb_sift *sift, enum kb_sift_end end)
{
	const struct kb_transform_options *options = sift->apply.runner.options;
	char *name;
	int status;

	if (end == KB_SIFT_NO_MATCH) {
		kb_fail(0, "add '--success 1' to accept that status",
			"stopped: %s ended with status 1, as it does if no line matches",
			options->argv[0]);
		return KB_USAGE;
	}
	name = kb_asprintf("%s/%" PRId32 "/%" PRId64, options->input, sift->culprit.partition,
			   sift->culprit.offset);
	if (end == KB_SIFT_MESSAGE)
		status = kb_fail(0, sift->fault.hint,
				 "stopped after record %s: %s; no single record causes that",
				 name, sift->fault.why);
	else if (end == KB_SIFT_FINAL)
		status = report_final(sift, name);
	else if (end == KB_SIFT_BROKEN)
		status = report_broken(sift, name);
	else
		status = report_bad(sift, name, end == KB_SIFT_NO_LETTER ? &sift->refusal : NULL);
	free(name);
	return status;
}
