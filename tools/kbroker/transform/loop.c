// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The loop of "kbroker transform"; see loop.h.
 *
 * An idle transform has no transaction, so it holds back neither partitions nor readers. The first
 * record of a batch is read outside of the transaction. That is safe because the member either
 * joins a transaction or is closed before it reads again.
 */
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sysexits.h>
#include <unistd.h>

#include <kbroker/error.h>

#include "cli/first_error.h"
#include "groups/hold.h"
#include "groups/holding.h"
#include "lib/comeback.h"
#include "lib/member.h"
#include "transform/inquiry.h"
#include "transform/loop.h"
#include "transform/pace.h"
#include "transform/sift.h"
#include "transform/stall.h"
#include "work/loop.h"
#include "work/program.h"

/* The first batch is small, because the speed of the command is not known yet. */
#define FIRST_RECORDS	100
/* The pause before the devices are opened again doubles with each failure. */
#define PAUSE_MS_MIN	100
#define PAUSE_MS_MAX	3200
/* After --idle, the transform asks this often whether records are still due. */
#define RECHECK_MS	100
/* After --linger, a batch takes records that are ready for this long. Then partitions can move. */
#define READING_MS	250
/* The clock is read once for this many records. */
#define CLOCK_RECORDS	128
/* An empty batch keeps its memory up to this multiple of --batch-bytes. */
#define KEPT_BATCHES	4

/**
 * struct transform - the state of the loop
 * @options: the command line
 * @circuit: the devices
 * @intake: the batch
 * @sift: the command
 * @pace: limits the output of a batch
 * @opened: the devices have been open
 * @restoring: the restore of the input is unfinished
 * @trouble: the last failure that was reported since a commit, or NULL
 * @pause_ms: the time to wait before the next open
 * @ended: the transform exits
 * @status: its exit status
 */
struct transform {
	const struct kb_transform_options *options;
	struct kb_circuit *circuit;
	struct kb_intake intake;
	struct kb_sift sift;
	struct kb_pace pace;
	bool opened;
	bool restoring;
	char *trouble;
	int pause_ms;
	bool ended;
	int status;
};

static void finish(struct transform *t, int status)
{
	t->ended = true;
	t->status = status;
}

/* ---- failures ---- */

static bool is_gone(const struct kb_topic_dev *dev)
{
	return dev->dir && access(dev->dir, F_OK);
}

/* Returns whether a topic is missing, and says so once. */
static bool lacks_topic(struct kb_circuit *circuit)
{
	struct kb_topic_dev *devs[] = {
		&circuit->input, &circuit->output.dev, &circuit->dead.outbox.dev
	};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(devs); i++) {
		kb_topic_tell_away(devs[i], is_gone(devs[i]));
		if (devs[i]->away)
			return true;
	}
	return false;
}

/* Closes the devices, which are opened again after a pause. A failure that lasts is told once. */
static void retry(struct transform *t, const char *what, const char *cause)
{
	char *text = kb_asprintf("%s%s%s", what, cause ? ": " : "", cause ?: "");

	kb_circuit_close(t->circuit);
	if (!kb_interrupted() && !lacks_topic(t->circuit) && strcmp(t->trouble ?: "", text))
		kb_warn("%s; trying again", text);
	free(t->trouble);
	t->trouble = text;
	t->pause_ms = MIN(MAX(2 * t->pause_ms, PAUSE_MS_MIN), PAUSE_MS_MAX);
}

static bool is_unreadable(int err)
{
	return err == -EBADMSG || err == -EFBIG || err == -EOPNOTSUPP;
}

/* The group stays before the deleted records, so every start ends here until it is reset. */
static void stop_at_loss(struct transform *t)
{
	const struct kb_transform_options *options = t->options;
	char *partitions, *hint;

	kbl_member_keep_loss(t->circuit->member);
	kb_circuit_close(t->circuit);
	partitions = kb_overtaken_partitions(options);
	hint = kb_asprintf("%s 'kbroker group reset-offsets %s --topic %s:%s --to-earliest'%s",
			   "to continue without them, run", options->group, options->input,
			   partitions ?: "PARTITIONS",
			   kb_could_hold(options) ?
			   "; --hold makes retention wait for the group" : "");
	finish(t, kb_fail(ENODATA, hint,
			  "retention has deleted records of topic %s before group %s read them",
			  options->input, options->group));
	free(hint);
	free(partitions);
}

static void read_failed(struct transform *t, int err)
{
	if (err == -EPIPE) {
		stop_at_loss(t);
		return;
	}
	if (!is_unreadable(err)) {
		retry(t, "cannot read a batch", kb_outbox_cause(err));
		return;
	}
	kb_fail(err, "see 'kbroker partition describe' and 'kbroker log check'",
		"cannot read the next record of topic %s: %s", t->options->input,
		kbroker_strerror(err));
	finish(t, EX_DATAERR);
}

/* Whether new rules, or probes of the output, will show which record the broker refuses */
static bool can_trace(struct transform *t, struct kb_outbox *refuser, int err)
{
	if (kb_outbox_review(refuser, -err))
		return true;
	if (refuser != &t->circuit->output || refuser->probes)
		return false;
	refuser->probes = true;
	return true;
}

static void commit_failed(struct transform *t, int err)
{
	struct kb_outbox *refuser = t->circuit->refuser;
	const char *cause = kb_outbox_cause(err);
	char *what, *held;

	/* Only output in JSON has timestamps of its own. The others are refused for a clock. */
	if (refuser && err == -ETIME) {
		if (refuser == &t->circuit->output && !refuser->lines) {
			cause = "a timestamp is too far from the leader's clock";
			refuser->probes = true;
		}
	} else if (refuser &&
		   (err == -EROFS || (kb_outbox_is_refusal(err) && !can_trace(t, refuser, err)))) {
		finish(t, kb_fail_errno(-err, "cannot produce to topic %s", refuser->dev.topic));
		return;
	}
	t->sift.limit = kb_pace_failed(&t->pace, t->intake.records);
	what = refuser ? kb_asprintf("cannot produce to topic %s", refuser->dev.topic) : NULL;
	held = err == -ENOSPC ? kb_hold_refusal((refuser ?: &t->circuit->output)->dev.topic) : NULL;
	retry(t, what ?: "cannot commit a batch", held ?: cause);
	free(held);
	free(what);
}

static void start_failed(struct transform *t, int err)
{
	if (kb_program_may_run_later(err))
		retry(t, "cannot start the command", strerror(err));
	else
		finish(t, kb_work_cannot_run(t->options->argv[0], err));
}

/* ---- opening ---- */

/* The group's offsets are restored last, so an earlier start would repeat all output. */
static bool awaits_restore(struct transform *t)
{
	bool told = t->restoring;

	t->restoring = kb_work_is_restoring(t->options->input, told);
	if (t->restoring && !told)
		kb_warn_hint("if 'kbroker restore' was interrupted, run it again",
			     "waiting for topic %s: its restore is unfinished", t->options->input);
	return t->restoring;
}

/* Whether @err only says that a leader or a coordinator is away */
static bool is_absence(int err)
{
	return err == EAGAIN || err == EHOSTDOWN || err == EHOSTUNREACH || err == EREMOTE ||
	       err == ETIMEDOUT || err == ENOLINK || err == ENODEV || err == ECANCELED;
}

/* Later refusals are not final: a broker that starts may not know its cluster's state yet. */
static void open_failed(struct transform *t)
{
	int err = kb_first_errno();

	if (err == ENOKEY) {
		kb_fail(err, "'--format json' keeps the keys", "%s", kb_first_error());
		finish(t, KB_USAGE);
		return;
	}
	if (t->opened || is_absence(err) || kb_interrupted()) {
		retry(t, kb_first_error(), NULL);
		return;
	}
	finish(t, kb_fail(err, NULL, "%s", kb_first_error()));
}

static void open_circuit(struct transform *t)
{
	const struct kb_transform_options *options = t->options;
	struct kb_inquiry facts;
	int ret;

	kb_poll(NULL, 0, t->pause_ms);
	if (kb_interrupted() || lacks_topic(t->circuit) || awaits_restore(t)) {
		t->pause_ms = KBL_COMEBACK_MS;
		return;
	}
	facts = kb_inquire(options);
	if (facts.is_queue) {
		kb_fail(EBUSY, "choose another name",
			"group %s is a queue, and a transform needs a consumer group",
			options->group);
		finish(t, KB_USAGE);
		return;
	}
	kb_errors_mute(true);
	ret = kb_circuit_open(t->circuit);
	kb_errors_mute(false);
	if (ret != KB_OK) {
		open_failed(t);
		return;
	}
	/* A topic that was created again has no hold. Its records are read even if that fails. */
	if (options->hold && t->opened)
		kb_hold_add(options->input, options->group);
	if (options->dead_letters && t->opened)
		kb_dead_keep(options->dead_letters);
	/* A mistyped name of a group would repeat the output for the whole topic unnoticed. */
	if (facts.is_new && !t->opened)
		kb_remark("created group %s, which starts at the oldest record of topic %s",
			  options->group, options->input);
	t->sift.apply.append_time = facts.append_time;
	t->opened = true;
}

/* ---- batches ---- */

/* Adds a record to the batch, waiting for it @until then. Returns 1, 0 or a negative errno. */
static int take(struct transform *t, int64_t until)
{
	struct kbroker_member *member = t->circuit->member;
	struct kbroker_message message;
	struct pollfd ready;
	int64_t left;
	int ret;

	while ((ret = kbroker_member_poll(member, &message, 0)) <= 0) {
		if (ret && ret != -EINTR)
			return ret;
		left = until - kb_mono_ms();
		if (kb_interrupted() || (!ret && left <= 0))
			return 0;
		ready = (struct pollfd){ kbroker_member_fd(member), POLLIN };
		if (!ret)
			kb_poll(&ready, 1, (int)MIN(left, INT32_MAX));
	}
	kb_intake_add(&t->intake, &message);
	return 1;
}

/* A topic also looks empty while a leader changes, so the broker is asked whether it is. */
static int check_idle(struct transform *t, int64_t waited_ms)
{
	char why[KBROKER_WHY_MAX];
	int state = kbroker_member_state(t->circuit->member, why, sizeof(why));

	if (state == KBROKER_STATE_IDLE &&
	    !kb_has_backlog(t->options, t->circuit->member, waited_ms))
		finish(t, KB_OK);
	else if (state == KBROKER_STATE_STUCK)
		finish(t, kb_fail(EAGAIN, NULL, "cannot read the rest of topic %s: %s",
				  t->options->input, why));
	return MIN(state, 0);
}

/* Waits for the first record of a batch. Returns 1, 0 at the exit, or a negative errno. */
static int take_first(struct transform *t)
{
	int64_t until = t->options->idle_ms ? kb_mono_ms() + t->options->idle_ms : KB_NEVER;
	const int64_t idle_at = until;
	int ret = 0;

	for (; !ret && !t->ended && !kb_interrupted(); until = kb_mono_ms() + RECHECK_MS) {
		ret = take(t, until);
		if (!ret && !kb_interrupted())
			ret = check_idle(t, kb_mono_ms() - idle_at);
	}
	return ret;
}

/* Returns 0 or a negative errno. A record that cannot be read is left for the next batch. */
static int take_rest(struct transform *t, int64_t until)
{
	const size_t bytes_max = (size_t)t->options->batch_bytes;
	int ret = 1;

	while (ret > 0 && t->intake.records < t->sift.limit && t->intake.bytes < bytes_max) {
		if (!(t->intake.records % CLOCK_RECORDS) && kb_mono_ms() >= until + READING_MS)
			break;
		ret = take(t, until);
	}
	return ret > 0 || is_unreadable(ret) ? 0 : ret;
}

static bool collect(struct transform *t)
{
	int64_t until;
	int ret;

	kb_intake_clear(&t->intake, KEPT_BATCHES * (size_t)t->options->batch_bytes);
	kb_stall_enter(KB_WAIT_READ, NULL);
	ret = take_first(t);
	if (ret > 0) {
		until = kb_mono_ms() + t->options->linger_ms;
		ret = kb_circuit_begin(t->circuit);
		if (ret) {
			retry(t, "cannot begin a transaction", kb_outbox_cause(ret));
			return false;
		}
		kb_stall_enter(KB_WAIT_NONE, NULL);
		ret = take_rest(t, until);
	}
	if (ret)
		read_failed(t, ret);
	return !ret && t->intake.records && !kb_interrupted();
}

/* Returns 0 or a negative errno. */
static int commit(struct transform *t)
{
	size_t bytes = kb_pile_size(&t->circuit->output.held) +
		       kb_pile_size(&t->circuit->dead.outbox.held), records = 0, most, i;
	int64_t began = kb_mono_ms();
	int err = kb_circuit_commit(t->circuit, &t->intake);

	if (err)
		return err;
	for (i = 0; i < t->intake.count; i++)
		records += t->intake.lanes[i].done;
	most = kb_pace_committed(&t->pace, records, bytes, kb_mono_ms() - began);
	t->sift.limit = MIN(t->sift.limit, most);
	kb_stall_committed();
	if (t->trouble)
		kb_remark("batches are being committed again");
	free(t->trouble);
	t->trouble = NULL;
	t->pause_ms = 0;
	t->circuit->output.probes = false;
	return 0;
}

static void process(struct transform *t)
{
	const struct kb_fault *fault = &t->sift.fault;
	enum kb_sift_end end;
	int err = 0;

	t->sift.apply.runner.transaction = t->circuit->transaction;
	t->sift.apply.runner.member = kbroker_member_fd(t->circuit->member);
	end = kb_sift_run(&t->sift, &t->intake);
	/* The lanes are finished in order, so the first one shows whether any record is. */
	if (t->intake.lanes[0].done)
		err = commit(t);
	if (err)
		commit_failed(t, err);
	else if (end >= KB_SIFT_BAD)
		finish(t, kb_sift_report(&t->sift, end));
	else if (end == KB_SIFT_STALE)
		kb_circuit_close(t->circuit);
	else if (end == KB_SIFT_HALT && fault->kind == KB_FAULT_START)
		start_failed(t, fault->number);
	else if (end == KB_SIFT_HALT)
		retry(t, "cannot finish a batch", fault->why);
}

int kb_transform_run(struct kb_circuit *circuit)
{
	const struct kb_transform_options *options = circuit->options;
	struct transform t = {
		.options = options,
		.circuit = circuit,
		.sift = {
			.apply.outbox = &circuit->output,
			.dead = options->dead_letters ? &circuit->dead : NULL,
			.limit = (size_t)MIN(FIRST_RECORDS, options->batch_records),
		},
	};

	if (kb_runner_init(&t.sift.apply.runner, options))
		finish(&t, KB_REFUSED);
	kb_signals_catch();
	kb_stall_start(options, circuit->input.dir);
	while (!t.ended && !kb_interrupted()) {
		if (!circuit->member)
			open_circuit(&t);
		else if (collect(&t))
			process(&t);
	}
	kb_circuit_close(circuit);
	kb_stall_stop();
	kb_runner_release(&t.sift.apply.runner);
	kb_sentinel_forget(&t.sift.apply.sentinel);
	kb_pile_free(&t.sift.proof.sample);
	kb_intake_clear(&t.intake, 0);
	free(t.trouble);
	return t.status;
}
