// SPDX-License-Identifier: GPL-2.0-or-later
/* The answer for a job whose command has ended; see verdict.h. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <sysexits.h>

#include "kbroker.h"
#include "work/verdict.h"

static int read_one_later(struct kb_later *later, const char *text)
{
	int64_t ms = 0;
	char *rest;
	long status = strtol(text, &rest, 10);

	rest += strspn(rest, " ");
	if (rest == text || (*rest != '=' && *rest != ':') || !rest[1])
		return kb_usage("--later: '%s' is not an exit status and a delay, like 75=5m", text);
	if (status < 1 || status >= (long)ARRAY_SIZE(later->delay_ms) || status == EX_DATAERR)
		return kb_usage("--later: the status must be from 1 to 255, and not %d, which rejects a job",
				EX_DATAERR);
	if (kb_arg_span("--later", rest + 1, 1, KBROKER_ACK_DELAY_MS_MAX, &ms))
		return KB_USAGE;
	later->delay_ms[status] = (uint32_t)ms;
	return KB_OK;
}

int kb_later_read(struct kb_later *later)
{
	const char *text;
	size_t i;

	for (i = 0; (text = kb_opt_nth("later", i)); i++)
		if (read_one_later(later, text))
			return KB_USAGE;
	return KB_OK;
}

static void judge_status(struct kb_verdict *verdict, const struct kb_later *later, int status)
{
	verdict->delay_ms = later->delay_ms[status];
	if (!status)
		verdict->type = KBROKER_ACK_ACCEPT;
	else if (status == EX_DATAERR)
		verdict->type = KBROKER_ACK_REJECT;
	else if (verdict->delay_ms)
		verdict->type = KBROKER_ACK_LATER;
	if (status)
		snprintf(verdict->reason, sizeof(verdict->reason), "the command ended with status %d", status);
}

/*
 * The status of a command that the worker has ended says nothing about its job. A time-out counts as an attempt, or a
 * job that hangs would be the first in its partition for ever.
 */
void kb_verdict_find(struct kb_verdict *verdict, const struct kb_later *later, enum kb_ending ending, int status)
{
	if (ending == KB_ENDING_STOP) {
		*verdict = (struct kb_verdict){ KBROKER_ACK_RETURN, .reason = "the worker has stopped the command" };
		return;
	}
	*verdict = (struct kb_verdict){ KBROKER_ACK_RELEASE };
	if (ending == KB_ENDING_TIMEOUT)
		strcpy(verdict->reason, "the command timed out");
	else if (WIFSIGNALED(status))
		snprintf(verdict->reason, sizeof(verdict->reason), "the command was killed by signal %d",
			 WTERMSIG(status));
	else
		judge_status(verdict, later, WEXITSTATUS(status));
}

bool kb_verdict_repeats(const struct kb_verdict *verdict)
{
	return verdict->type != KBROKER_ACK_ACCEPT && verdict->type != KBROKER_ACK_REJECT;
}

static void tell(const struct kb_verdict *verdict, const struct kb_delivery *job, bool warn, const char *fate)
{
	char *name = kb_asprintf("%s/%" PRId32 "/%" PRId64, job->topic, job->message.partition, job->message.offset);
	char *what = kb_asprintf("%s; %s", *verdict->reason ? verdict->reason : "the command ended with status 0",
				 fate);

	if (warn)
		kb_warn("job %s, attempt %d: %s", name, job->attempt, what);
	else
		kb_remark("job %s, attempt %d: %s", name, job->attempt, what);
	free(what);
	free(name);
}

static int put_off(const struct kb_verdict *verdict, const struct kb_delivery *job, struct kbroker_worker *worker)
{
	int err = kbroker_worker_ack(worker, &job->message, KBROKER_ACK_LATER, verdict->delay_ms);
	char fate[128], span[24];

	snprintf(fate, sizeof(fate), "the job is delayed for %s",
		 kb_human_span(verdict->delay_ms, span));
	if (!err)
		tell(verdict, job, false, fate);
	return err;
}

/* Returns 0, or a negative errno if the worker has lost the job. */
static int answer(const struct kb_verdict *verdict, const struct kb_delivery *job, struct kbroker_worker *worker,
		  bool drops)
{
	bool failed = verdict->type == KBROKER_ACK_RELEASE || verdict->type == KBROKER_ACK_REJECT;
	int err;

	if (verdict->type == KBROKER_ACK_LATER)
		return put_off(verdict, job, worker);
	err = kbroker_worker_answer(worker, &job->message, verdict->type, 0, failed ? verdict->reason : NULL);
	if (err)
		return err;
	if (verdict->type == KBROKER_ACK_RETURN)
		tell(verdict, job, true, "the job is released, and the attempt does not count");
	else if (verdict->type == KBROKER_ACK_RELEASE)
		tell(verdict, job, true, "the job is released");
	else if (verdict->type == KBROKER_ACK_REJECT)
		tell(verdict, job, true, drops ? "the job is dropped without a dead letter" : "the job is rejected");
	return 0;
}

void kb_verdict_lost(const struct kb_verdict *verdict, const struct kb_delivery *job, int err)
{
	if (err == -ENODEV)
		tell(verdict, job, true,
		     "the job had returned to the queue, since its broker stopped or changed");
	else
		tell(verdict, job, true, "the job had returned to the queue, or was cancelled");
}

void kb_verdict_give(const struct kb_verdict *verdict, const struct kb_delivery *job, struct kbroker_worker *worker,
		     bool drops)
{
	int err = answer(verdict, job, worker, drops);

	if (err)
		kb_verdict_lost(verdict, job, err);
}
