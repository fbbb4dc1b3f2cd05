// SPDX-License-Identifier: GPL-2.0-or-later
/* Running the command for the proxy; see agent.h. */
#include <inttypes.h>
#include <stdlib.h>

#include "transform/agent.h"
#include "transform/runner.h"
#include "work/program.h"

static bool is_valid_run(const struct kb_channel_head *head)
{
	return (head->kind == KB_CHANNEL_RUN || head->kind == KB_CHANNEL_RUN_QUIET) &&
	       head->len <= KB_CHANNEL_BODY_MAX &&
	       (uint64_t)head->number <= KB_CHANNEL_BODY_MAX + 1ull;
}

static void run(struct kb_runner *runner, const struct kb_channel_head *head, void *input)
{
	struct kb_channel_head result = { KB_CHANNEL_OUTPUT };
	const struct iovec parts[2] = { { input, head->len } };
	struct kb_fault fault = { 0 };
	char partition[16];
	bool good;

	snprintf(partition, sizeof(partition), "%" PRId32, head->slot);
	setenv("KBROKER_PARTITION", partition, 1);
	runner->output_max = (size_t)head->number;
	/* Only KB_CHANNEL_HALT can follow a run, and it may have come with the input. */
	good = kb_channel_has_buffered() ? kb_runner_halted(&fault) :
	       kb_runner_run(runner, parts, head->kind == KB_CHANNEL_RUN_QUIET, &fault);
	if (fault.kind == KB_FAULT_START && !kb_program_may_run_later(fault.number))
		kb_work_cannot_run(runner->options->argv[0], fault.number);
	result.slot = !good;
	result.number = runner->took_ms;
	result.len = good ? runner->output.len : 0;
	kb_channel_put(result);
	kb_channel_write(runner->output.bytes, result.len);
	if (good)
		return;
	kb_channel_put((struct kb_channel_head){ KB_CHANNEL_FAULT, .len = sizeof(fault) });
	kb_channel_write(&fault, sizeof(fault));
}

static int serve(struct kb_runner *runner)
{
	struct kb_spool input = { 0 };
	struct kb_channel_head head;
	int ret = KB_OK;

	while (ret == KB_OK && kb_channel_get(&head)) {
		if (head.kind == KB_CHANNEL_HALT && !head.len)
			continue;
		if (!is_valid_run(&head))
			ret = kb_channel_refuse(&head);
		else if (kb_channel_read(kb_spool_reserve(&input, head.len), head.len))
			run(runner, &head, input.bytes);
	}
	free(input.bytes);
	return ret;
}

int kb_transform_agent_run(const struct kb_guest *guest,
			   const struct kb_transform_options *options)
{
	struct kb_runner runner = { .transaction = -1, .member = -1 };
	int ret = kb_runner_init(&runner, options) ?: kb_channel_open(guest);

	runner.halt = kb_channel_fd();
	ret = ret ?: serve(&runner);
	kb_runner_release(&runner);
	return ret;
}
