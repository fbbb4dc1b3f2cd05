// SPDX-License-Identifier: GPL-2.0-or-later
/* The devices and the transaction of a transform; see circuit.h. */
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/member.h"
#include "records/transaction.h"
#include "transform/circuit.h"
#include "transform/stall.h"

/* The default time-out of a transaction */
#define TRANSACTION_MS	60000

int kb_circuit_init(struct kb_circuit *circuit, const struct kb_transform_options *options)
{
	*circuit = (struct kb_circuit){
		.options = options,
		.output = {
			.lines = !options->json_out,
			.partitioner = options->partitioner,
			.codec = options->codec,
		},
		.dead.outbox = { .partitioner = KB_SAME_PARTITION, .codec = options->codec },
		.transaction = -1,
	};
	return kb_topic_dev_find(options->input, &circuit->input) ?:
	       kb_topic_dev_find(options->output, &circuit->output.dev) ?:
	       !options->dead_letters ? KB_OK :
	       kb_topic_dev_find(options->dead_letters, &circuit->dead.outbox.dev);
}

void kb_circuit_release(struct kb_circuit *circuit)
{
	kb_topic_dev_release(&circuit->input);
	kb_topic_dev_release(&circuit->output.dev);
	kb_topic_dev_release(&circuit->dead.outbox.dev);
}

static int open_member(struct kb_circuit *circuit)
{
	struct kbroker_member_config config = KBROKER_MEMBER_CONFIG_INIT;
	const struct kb_transform_options *options = circuit->options;
	char *root;
	int fd, err;

	if (kb_group_open(&circuit->input, options->group, &fd))
		return KB_REFUSED;
	root = kb_device_root();
	config.mount = root;
	err = kbl_member_adopt(&circuit->member, fd, options->input, options->group, &config);
	free(root);
	return err ? kb_fail_errno(-err, "cannot read topic %s", options->input) : KB_OK;
}

static int open_transaction(struct kb_circuit *circuit)
{
	int ret = kbroker_producer_begin(circuit->output.producer, 0);

	circuit->transaction = ret < 0 ? -1 : ret;
	return ret < 0 ? ret : 0;
}

/* Returns 0 or a negative errno. */
static int close_transaction(struct kb_circuit *circuit)
{
	close(circuit->transaction);
	circuit->transaction = -1;
	return kbroker_member_join(circuit->member, -1);
}

/* A copy that cannot write or begin a transaction must not take partitions from the others. */
int kb_circuit_open(struct kb_circuit *circuit)
{
	int transaction, err;

	if (kb_outbox_open(&circuit->output) ||
	    (circuit->options->dead_letters && kb_outbox_open(&circuit->dead.outbox)))
		return KB_REFUSED;
	kb_stall_enter(KB_WAIT_TRANSACTION, circuit->options->output);
	transaction = kbroker_producer_begin(circuit->output.producer, 0);
	if (transaction < 0)
		return kb_transaction_refused(-transaction, TRANSACTION_MS);
	err = kbroker_producer_abort(circuit->output.producer, transaction);
	close(transaction);
	return err ? kb_fail_errno(-err, "cannot abort a transaction") : open_member(circuit);
}

void kb_circuit_close(struct kb_circuit *circuit)
{
	/* The last close() aborts, and does not wait for a broker that is in trouble. */
	if (circuit->transaction >= 0)
		close(circuit->transaction);
	circuit->transaction = -1;
	kbroker_member_close(circuit->member);
	circuit->member = NULL;
	kb_dead_finish(&circuit->dead, false);
	kb_outbox_close(&circuit->dead.outbox);
	kb_outbox_close(&circuit->output);
	kb_stall_enter(KB_WAIT_NONE, NULL);
}

int kb_circuit_begin(struct kb_circuit *circuit)
{
	kb_stall_enter(KB_WAIT_TRANSACTION, circuit->options->output);
	return open_transaction(circuit) ?:
	       kbroker_member_join(circuit->member, circuit->transaction);
}

static int rewind_unfinished(struct kb_circuit *circuit, const struct kb_intake *intake)
{
	const struct kb_lane *lane;
	int err = 0;

	for (lane = intake->lanes; lane < intake->lanes + intake->count && !err; lane++)
		if (lane->done < lane->records.count)
			err = kbroker_member_rewind(circuit->member, lane->partition,
						    kb_pile_get(&lane->records, lane->done).offset);
	return err;
}

static int write_outbox(struct kb_circuit *circuit, struct kb_outbox *outbox)
{
	int err = kb_outbox_write(outbox);

	circuit->refuser = err ? outbox : NULL;
	return err;
}

static int write_letters(struct kb_circuit *circuit)
{
	struct kb_outbox *outbox = &circuit->dead.outbox;

	if (!outbox->held.count)
		return 0;
	return kbroker_producer_join(outbox->producer, circuit->transaction) ?:
	       write_outbox(circuit, outbox) ?: kbroker_producer_join(outbox->producer, -1);
}

int kb_circuit_commit(struct kb_circuit *circuit, const struct kb_intake *intake)
{
	int err;

	circuit->refuser = NULL;
	err = rewind_unfinished(circuit, intake) ?: write_outbox(circuit, &circuit->output) ?:
	      write_letters(circuit);
	kb_stall_enter(KB_WAIT_TRANSACTION, circuit->options->output);
	err = err ?: kbroker_producer_commit(circuit->output.producer, circuit->transaction);
	kb_dead_finish(&circuit->dead, !err);
	return err ?: close_transaction(circuit);
}
