// SPDX-License-Identifier: GPL-2.0-or-later
/* Sending a run to the agent; see proxy.h. */
#include <poll.h>
#include <stdlib.h>

#include "transform/proxy.h"
#include "work/channel.h"

/* Waits for the start of the result. Returns false if the run has become useless before. */
static bool await(const struct kb_runner *runner)
{
	enum { CHANNEL, TRANSACTION, MEMBER };
	struct pollfd fds[] = {
		[CHANNEL] = { kb_channel_fd(), POLLIN },
		[TRANSACTION] = { runner->transaction },
		[MEMBER] = { runner->member },
	};

	kb_channel_flush();
	while (kb_poll(fds, ARRAY_SIZE(fds), -1) <= 0 && !kb_interrupted())
		;
	return !kb_interrupted() && !fds[TRANSACTION].revents && !fds[MEMBER].revents;
}

bool kb_proxy_run(struct kb_runner *runner, const struct iovec input[2], bool quiet,
		  struct kb_fault *fault)
{
	struct kb_channel_head head = {
		quiet ? KB_CHANNEL_RUN_QUIET : KB_CHANNEL_RUN, atoi(getenv("KBROKER_PARTITION")),
		(int64_t)runner->output_max, input[0].iov_len + input[1].iov_len
	};
	bool is_useful, has_failed;

	if (head.len > KB_CHANNEL_BODY_MAX)
		return kb_fault_set(fault, KB_FAULT_INPUT, "the input exceeds 2 GiB");
	kb_channel_put(head);
	kb_channel_write(input[0].iov_base, input[0].iov_len);
	kb_channel_write(input[1].iov_base, input[1].iov_len);
	is_useful = await(runner);
	if (!is_useful)
		kb_channel_put((struct kb_channel_head){ KB_CHANNEL_HALT });
	kb_channel_flush();
	kb_channel_get(&head);
	has_failed = head.slot;
	runner->took_ms = head.number;
	runner->output.len = 0;
	kb_channel_read(kb_spool_reserve(&runner->output, head.len), head.len);
	runner->output.len = head.len;
	if (has_failed && kb_channel_get(&head))
		kb_channel_read(fault, sizeof(*fault));
	return is_useful ? !has_failed : kb_runner_halted(fault);
}
