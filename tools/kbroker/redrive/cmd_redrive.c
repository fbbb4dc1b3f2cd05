// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * "kbroker topic redrive": produce the records of a dead-letter topic to their topics again.
 *
 * The command reads as a member of a group of its own. Each batch of records is committed in one
 * transaction with the group's offsets, so no letter is sent twice or lost, even by two runs at
 * once. A letter that the batch has read but not finished is taken out of the transaction.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <kbroker/error.h>
#include <kbroker/partitioner.h>
#include <kbroker/transaction.h>

#include "cli/json.h"
#include "lib/member.h"
#include "records/transaction.h"
#include "redrive/cmd_redrive.h"
#include "redrive/position.h"
#include "redrive/repair.h"
#include "redrive/targets.h"
#include "transform/agent.h"
#include "transform/circuit.h"
#include "work/program.h"

/* A batch ends after this time, at this size, or when no letter has come for POLL_MS. */
#define BATCH_MS	1000
#define BATCH_BYTES	(4 << 20)
#define POLL_MS		50
/* A command that fails for this many letters, and repairs none, is itself at fault. */
#define UNREPAIRED_MAX	10
/* How long letters may be due while the group does not move */
#define PATIENCE_MS	60000

#define HINT_AGAIN	"run the command again for the rest; no letter is sent twice"

const struct kb_opt kb_topic_redrive_opts[] = {
	{ "to", 0, "TOPIC", "send all letters to this topic (default: the one in their headers)" },
	{ "to-header", 0, "NAME", "send each letter to the topic that this header names" },
	{ "partitioner", 0, "murmur2|crc32",
	  "for letters without an original partition in their target (default: murmur2)" },
	{ "skip", 0, NULL, "pass over letters that cannot be sent, instead of stopping" },
	{ "dry-run", 'n', NULL, "run the command and count the letters, but send nothing" },
	{ "format", 0, "lines|json",
	  "give the command a value as a line (the default), or a letter as in 'consume --json'" },
	{ "allow-stderr", 0, NULL, "continue although the command writes to standard error" },
	{ "timeout", 0, "TIME", "kill a run of the command after this time (default: 30s)" },
	{ 0 }
};

/**
 * struct redrive - the state of the command
 * @options: the command line, as a transform has it; its input is the dead-letter topic
 * @circuit: passes @options to the outboxes
 * @position: the letters that are due
 * @repair: the user's command, if there is one
 * @targets: where the letters go
 * @member: reads the letters; NULL with --dry-run
 * @unfinished: for each partition, the first offset that this batch leaves, or -1
 * @bytes: the size of the batch
 * @skipping: the letters that the batch passes over
 * @skipped: the letters that finished batches have passed over
 * @unrepaired: the letters for which the command has failed
 * @has_repaired: it has succeeded for one
 * @is_stopped: a letter that cannot be sent has ended the run
 * @has_failed: with --dry-run, there is such a letter
 */
struct redrive {
	struct kb_transform_options options;
	struct kb_circuit circuit;
	struct kb_position position;
	struct kb_repair repair;
	struct kb_targets targets;
	struct kbroker_member *member;
	int64_t *unfinished;
	size_t bytes;
	int64_t skipping;
	int64_t skipped;
	int64_t unrepaired;
	bool has_repaired;
	bool is_stopped;
	bool has_failed;
};

/* ---- one letter ---- */

static bool prepare(struct redrive *r, const struct kbroker_message *letter, struct kb_fault *fault)
{
	struct kbroker_message record = *letter;

	if (*r->options.argv && !kb_repair_run(&r->repair, &record, fault)) {
		r->unrepaired++;
		return false;
	}
	r->has_repaired = true;
	r->bytes += sizeof(record) + record.key_len + record.value_len + record.headers_len;
	return kb_targets_add(&r->targets, letter, record, fault);
}

static void report_letter(const struct redrive *r, const struct kbroker_message *letter,
			  const struct kb_fault *fault, bool skips)
{
	char *name = kb_asprintf("letter %s/%" PRId32 "/%" PRId64, r->options.input,
				 letter->partition, letter->offset);
	char *hint = kb_asprintf("%s%s--skip passes over such letters", fault->hint,
				 *fault->hint ? "; " : "");

	if (skips)
		kb_warn("skipping %s: %s", name, fault->why);
	else if (fault->kind == KB_FAULT_START)
		kb_fail(fault->number, HINT_AGAIN, "cannot start the command: %s", fault->why);
	else
		kb_fail(EINVAL, kb_fault_ends_batch(fault) ? HINT_AGAIN : hint,
			"cannot redrive %s: %s", name, fault->why);
	free(name);
	free(hint);
}

/* Until the command has repaired a letter, its failures may be its own fault. */
static bool is_in_doubt(const struct redrive *r)
{
	return r->skipping && !r->has_repaired;
}

/* Returns whether the group may pass @letter. */
static bool take(struct redrive *r, const struct kbroker_message *letter)
{
	struct kb_fault fault = { 0 };
	bool skips;

	if (prepare(r, letter, &fault))
		return true;
	if (kb_interrupted())
		return false;
	skips = kb_opt_has("skip") && !kb_fault_ends_batch(&fault);
	if (skips && r->member && !r->has_repaired && r->unrepaired >= UNREPAIRED_MAX) {
		kb_fail(EINVAL, "correct it, or move the group with 'kbroker group reset-offsets'",
			"not skipping these letters, because the command has repaired none: %s",
			fault.why);
		r->is_stopped = true;
		return false;
	}
	report_letter(r, letter, &fault, skips);
	r->skipping += skips;
	r->has_failed |= !skips;
	r->is_stopped = !skips && (r->member || kb_fault_ends_batch(&fault));
	return skips;
}

static void count_batch(struct redrive *r)
{
	kb_targets_finish(&r->targets);
	r->skipped += r->skipping;
	r->skipping = 0;
	r->bytes = 0;
}

static int rehearse(void *arg, const struct kbroker_message *letter)
{
	struct redrive *r = arg;

	take(r, letter);
	count_batch(r);
	return r->is_stopped || kb_interrupted();
}

/* ---- batches ---- */

static int fail(const struct redrive *r, const char *what, int err)
{
	const char *cause = err == -ECANCELED ? "the transaction was aborted" :
			    err == -ERANGE ? "it has new partitions" : kbroker_strerror(err);

	return kb_fail(-err, HINT_AGAIN, "cannot %s letters of topic %s: %s", what,
		       r->options.input, cause);
}

/* Returns 1, 0 or a negative errno. */
static int poll_letter(struct redrive *r, struct kbroker_message *letter)
{
	int got = kbroker_member_poll(r->member, letter, is_in_doubt(r) ? BATCH_MS : POLL_MS);

	r->position.is_overtaken |= got == -EPIPE;
	return got == -EPIPE || got == -EINTR ? 0 : got;
}

/* Returns 0 or a negative errno. */
static int fill_batch(struct redrive *r, struct kbroker_message *letter)
{
	const struct kb_position *position = &r->position;
	int64_t until = kb_mono_ms() + BATCH_MS;
	int got;

	do {
		int32_t partition = letter->partition;

		if (partition >= position->partitions)
			return -ERANGE;
		if (r->unfinished[partition] < 0 &&
		    (letter->offset >= position->ends[partition] || !take(r, letter)))
			r->unfinished[partition] = letter->offset;
		if (r->is_stopped || kb_interrupted() || r->bytes >= BATCH_BYTES ||
		    (kb_mono_ms() >= until && !is_in_doubt(r)))
			return 0;
		got = poll_letter(r, letter);
	} while (got > 0);
	return got;
}

static int commit_batch(struct redrive *r, int transaction)
{
	int err = 0;

	if (is_in_doubt(r) && (r->is_stopped || kb_interrupted()))
		return KB_REFUSED;
	for (int32_t i = 0; i < r->position.partitions && !err; i++)
		if (r->unfinished[i] >= 0)
			err = kbroker_member_rewind(r->member, i, r->unfinished[i]);
	if (!err && kb_targets_write(&r->targets, transaction))
		return KB_REFUSED;
	err = err ?: kbroker_producer_commit(NULL, transaction);
	if (!err)
		count_batch(r);
	err = err ?: kbroker_member_join(r->member, -1);
	return err ? fail(r, "commit", err) : KB_OK;
}

/* The first letter is read outside of the transaction, and joins it with the member. */
static int run_batch(struct redrive *r)
{
	struct kbroker_message letter;
	int got = poll_letter(r, &letter), transaction, err, ret;

	if (got <= 0)
		return got ? fail(r, "read", got) : KB_OK;
	if (kb_transaction_begin(0, &transaction))
		return KB_REFUSED;
	memset(r->unfinished, -1, r->position.partitions * sizeof(*r->unfinished));
	err = kbroker_member_join(r->member, transaction) ?: fill_batch(r, &letter);
	ret = err ? fail(r, "read", err) : commit_batch(r, transaction);
	close(transaction);
	return ret;
}

static int join_group(struct redrive *r, const struct kb_topic_dev *dev)
{
	struct kbroker_member_config config = KBROKER_MEMBER_CONFIG_INIT;
	int fd, err;

	if (kb_group_open(dev, r->position.group, &fd))
		return KB_REFUSED;
	config.mount = r->targets.root;
	err = kbl_member_adopt(&r->member, fd, dev->topic, r->position.group, &config);
	r->unfinished = kb_alloc(r->position.partitions * sizeof(*r->unfinished));
	return err ? fail(r, "read", err) : KB_OK;
}

static uint64_t sum_offsets(const struct kb_position *position)
{
	uint64_t sum = 0;

	for (int32_t i = 0; i < position->partitions; i++)
		sum += (uint64_t)position->next[i];
	return sum;
}

/* Only the group's offsets tell when all is done, because another run can have partitions. */
static int send_all(struct redrive *r, const struct kb_topic_dev *dev)
{
	int64_t moved_at = kb_mono_ms();
	uint64_t sum = 0;
	int due;

	while (!r->is_stopped && !kb_interrupted()) {
		due = kb_position_has_due(&r->position);
		if (due <= 0)
			return due ? KB_REFUSED : KB_OK;
		if (sum != sum_offsets(&r->position))
			moved_at = kb_mono_ms();
		sum = sum_offsets(&r->position);
		if (kb_mono_ms() - moved_at > PATIENCE_MS)
			return kb_fail(ETIMEDOUT, "'kbroker group describe' shows who has them",
				       "group %s has letters left, but this run does not get them",
				       r->position.group);
		if ((!r->member && join_group(r, dev)) || run_batch(r))
			return KB_REFUSED;
	}
	return KB_REFUSED;
}

/* ---- the command ---- */

static void print_json(const struct redrive *r, int64_t total)
{
	struct kb_json js;

	kb_json_init(&js, stdout, true);
	kb_json_object(&js, NULL);
	kb_json_string(&js, "dead_letter_topic", r->options.input);
	kb_json_string(&js, "group", r->position.group);
	kb_json_s64(&js, "redriven", total);
	kb_json_s64(&js, "skipped", r->skipped);
	kb_json_array(&js, "targets");
	for (size_t i = 0; i < r->targets.count; i++) {
		if (!r->targets.list[i].sent)
			continue;
		kb_json_object(&js, NULL);
		kb_json_string(&js, "topic", r->targets.list[i].outbox.topic);
		kb_json_s64(&js, "redriven", r->targets.list[i].sent);
		kb_json_object_end(&js);
	}
	kb_json_array_end(&js);
	kb_json_object_end(&js);
	kb_json_finish(&js);
}

static void print_result(const struct redrive *r)
{
	const char *would = kb_opt_has("dry-run") ? "would be " : "";
	int64_t total = 0;

	for (size_t i = 0; i < r->targets.count; i++) {
		const struct kb_target *target = &r->targets.list[i];

		total += target->sent;
		if (target->sent && !kb.json)
			printf("%s: %" PRId64 " letter%s %sredriven to %s\n", r->options.input,
			       target->sent, target->sent == 1 ? "" : "s", would,
			       target->outbox.topic);
	}
	if (kb.json)
		print_json(r, total);
	else if (r->skipped)
		printf("%s: %" PRId64 " letter%s %sskipped\n", r->options.input, r->skipped,
		       r->skipped == 1 ? "" : "s", would);
	else if (!total)
		printf("%s: 0 letters %sredriven\n", r->options.input, would);
}

static int redrive(struct redrive *r, const struct kb_topic_dev *dev)
{
	struct kb_fault fault;
	int ret;

	if (r->targets.to && !kb_targets_get(&r->targets, r->targets.to, &fault))
		return kb_fail(EINVAL, NULL, "%s", fault.why);
	if (kb_position_open(&r->position, dev, r->targets.root))
		return KB_REFUSED;
	kb_signals_catch();
	if (kb_opt_has("dry-run"))
		ret = kb_position_walk(&r->position, rehearse, r) || r->has_failed ? KB_REFUSED :
										     KB_OK;
	else
		ret = send_all(r, dev);
	if (ret != KB_OK && kb_interrupted())
		kb_fail(EINTR, HINT_AGAIN, "interrupted");
	print_result(r);
	return ret ?: kb_out_check() ?: kb_position_check_complete(&r->position);
}

static int read_options(struct redrive *r, char **argv)
{
	const char *to = kb_opt_get("to"), *to_header = kb_opt_get("to-header");
	bool is_json = !strcmp(kb_opt_get("format") ?: "lines", "json");

	*r = (struct redrive){
		.options = {
			.input = argv[0],
			.group = r->position.group,
			.argv = argv + 1,
			.json_in = is_json,
			.json_out = is_json,
			.success[0] = true,
			.allow_stderr = kb_opt_has("allow-stderr"),
			.partitioner = kbroker_partitioner_find(kb_opt_get("partitioner") ?:
								"murmur2"),
			.output_bytes = 8 * BATCH_BYTES,
			.timeout_ms = 30000,
		},
		.circuit.options = &r->options,
		.targets = { &r->circuit, .to = to, .to_header = to_header },
	};
	kb_position_init(&r->position, argv[0]);
	if (kb_check_topic(argv[0]) || (to && kb_check_topic(to)))
		return KB_USAGE;
	if (to && to_header)
		return kb_usage("--to and --to-header cannot be used together");
	if (to && !strcmp(to, argv[0]))
		return kb_usage("--to: topic %s is the dead-letter topic itself", to);
	if (!argv[1] &&
	    (kb_opt_has("format") || kb_opt_has("allow-stderr") || kb_opt_has("timeout")))
		return kb_usage("--format, --allow-stderr and --timeout need a command after '--'");
	return kb_arg_span("--timeout", kb_opt_get("timeout"), 1, INT32_MAX,
			   &r->options.timeout_ms) ?: argv[1] ? kb_program_check(argv[1]) : KB_OK;
}

int kb_topic_redrive_on_host(const struct kb_guest *guest, char **argv)
{
	struct redrive r;

	return read_options(&r, argv) ?: kb_transform_agent_run(guest, &r.options);
}

/** kb_topic_redrive() - the command "topic redrive" */
int kb_topic_redrive(int argc, char **argv)
{
	struct kb_topic_dev dev = { 0 };
	struct redrive r;
	int ret = read_options(&r, argv);
	char *root;

	if (ret != KB_OK)
		return ret;
	root = kb_device_root();
	r.targets.root = root;
	if (argc > 1)
		ret = kb_repair_init(&r.repair, &r.circuit);
	ret = ret ?: kb_topic_dev_find(argv[0], &dev) ?: redrive(&r, &dev);
	kbroker_member_close(r.member);
	if (argc > 1)
		kb_repair_release(&r.repair);
	kb_targets_release(&r.targets);
	kb_position_close(&r.position);
	kb_topic_dev_release(&dev);
	free(r.unfinished);
	free(root);
	return ret;
}
