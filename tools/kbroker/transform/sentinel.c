// SPDX-License-Identifier: GPL-2.0-or-later
/* Checking that a run has reached the end of its input; see sentinel.h. */
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "transform/sentinel.h"

/**
 * struct check - the runs for some records
 * @sentinel: the sentinel
 * @runner: the command
 * @text: the records
 * @records: their number
 * @fault: the cause of the last failure
 * @kept: the output of an earlier run
 * @longest_ms: the longest run
 * @repeated: the command has run before
 */
struct check {
	struct kb_sentinel *sentinel;
	struct kb_runner *runner;
	struct iovec text;
	size_t records;
	struct kb_fault *fault;
	struct kb_spool kept;
	int64_t longest_ms;
	bool repeated;
};

static const struct iovec nothing;

/* ---- comparing output ---- */

static size_t count_lines(const struct kb_spool *text)
{
	const char *newline;
	size_t lines, at;

	for (lines = 0, at = 0; at < text->len; lines++) {
		newline = memchr(text->bytes + at, '\n', text->len - at);
		at = newline ? (size_t)(newline + 1 - text->bytes) : text->len;
	}
	return lines;
}

/* Whether the first @end bytes of @text end with the whole lines in the @len bytes of @tail */
static bool ends_with(const char *text, size_t end, const char *tail, size_t len)
{
	return end >= len && !memcmp(text + end - len, tail, len) &&
	       (end == len || text[end - len - 1] == '\n');
}

/*
 * Whether the runs @with and @without the sentinel, whose output has up to @lines lines, have both
 * reached their end. Lengths alone do not tell, because the output for a record may vary.
 */
static bool are_complete(const struct kb_spool *with, const struct kb_spool *without, size_t lines)
{
	size_t more = count_lines(with), fewer = count_lines(without);

	if (more > fewer)
		return more - fewer <= lines;
	return with->len > without->len && !memcmp(with->bytes, without->bytes, without->len);
}

/*
 * Removes the sentinel's part from @output. Returns false if that part is not certain. @fresh says
 * that the sentinel's output was measured after that run.
 */
static bool strip(const struct check *check, struct kb_spool *output, bool fresh)
{
	const struct kb_spool *known = &check->sentinel->output;
	size_t half = known->len / 2;

	if (check->sentinel->wary || !half || known->len % 2 ||
	    !ends_with(known->bytes, known->len, known->bytes, half) ||
	    !ends_with(output->bytes, output->len, known->bytes, known->len))
		return false;
	/*
	 * Unless no line is missing, the end can be that of other records: a filter may have begun
	 * to drop the sentinel, or several records have the same output.
	 */
	if ((!fresh || ends_with(output->bytes, output->len - known->len, known->bytes, half)) &&
	    (check->sentinel->lines != 1 || count_lines(output) != check->records + 2))
		return false;
	output->len -= known->len;
	return true;
}

/* ---- runs ---- */

static struct iovec bytes_of(const struct kb_spool *spool)
{
	return (struct iovec){ spool->bytes, spool->len };
}

static bool run(struct check *check, struct iovec first, struct iovec second)
{
	bool good = kb_runner_run(check->runner, (struct iovec[]){ first, second },
				  check->repeated, check->fault);

	check->longest_ms = MAX(check->longest_ms, check->runner->took_ms);
	check->repeated = true;
	return good;
}

static bool has_output(struct check *check, struct iovec text)
{
	return run(check, text, nothing) && check->runner->output.len;
}

/* Exchanges the output of the last run with the one that is kept. */
static void swap(struct check *check)
{
	struct kb_spool last = check->runner->output;

	check->runner->output = check->kept;
	check->kept = last;
}

static bool stopped_early(struct check *check)
{
	if (kb_fault_ends_batch(check->fault))
		return false;
	check->sentinel->wary = true;
	kb_fault_set(check->fault, KB_FAULT_UNREAD,
		     "the command ended without processing the records that follow");
	return kb_fault_hint(check->fault,
			     "it must handle each record by itself, and continue to the end");
}

/* ---- the sentinel ---- */

void kb_sentinel_forget(struct kb_sentinel *sentinel)
{
	free(sentinel->input.bytes);
	free(sentinel->output.bytes);
	*sentinel = (struct kb_sentinel){ 0 };
}

/* The last run had only the record in @line, and has output. */
static void adopt(struct check *check, struct iovec line)
{
	kb_spool_add(&check->sentinel->input, line.iov_base, line.iov_len);
	kb_spool_add(&check->sentinel->input, line.iov_base, line.iov_len);
	check->sentinel->lines = count_lines(&check->runner->output);
}

/* Finds the sentinel in @text, which has output. It tries the first record, and then halves. */
static bool choose(struct check *check, struct iovec text)
{
	char *from = text.iov_base, *to = from + text.iov_len, *cut = from;
	bool found;

	while (from < to && !kb_fault_ends_batch(check->fault)) {
		char *second = (char *)rawmemchr(from, '\n') + 1;
		char *newline = memrchr(from, '\n', (size_t)(cut - from));

		cut = newline ? newline + 1 : second;
		text = (struct iovec){ from, (size_t)(cut - from) };
		found = has_output(check, text);
		if (found && cut == second) {
			adopt(check, text);
			return true;
		}
		if (found)
			to = cut;
		else
			from = cut;
		cut = from + (to - from) / 2;
	}
	return false;
}

/* The output can depend on the time or the partition. A sentinel without output is forgotten. */
static bool measure(struct check *check)
{
	struct kb_sentinel *sentinel = check->sentinel;

	if (!has_output(check, bytes_of(&sentinel->input))) {
		kb_sentinel_forget(sentinel);
		return false;
	}
	sentinel->output.len = 0;
	kb_spool_add(&sentinel->output, check->runner->output.bytes, check->runner->output.len);
	return true;
}

/* ---- checks ---- */

/* The records have no output. In reverse order, those behind an early stop come first. */
static bool run_reversed(struct check *check)
{
	const char *text = check->text.iov_base, *newline;
	struct kb_spool reversed = { 0 };
	size_t start, end;
	bool good;

	for (end = check->text.iov_len; end; end = start) {
		newline = memrchr(text, '\n', end - 1);
		start = newline ? (size_t)(newline + 1 - text) : 0;
		kb_spool_add(&reversed, text + start, end - start);
	}
	good = run(check, bytes_of(&reversed), nothing);
	if (good && check->runner->output.len) {
		choose(check, bytes_of(&reversed));
		good = stopped_early(check);
	}
	free(reversed.bytes);
	return good;
}

static bool run_without_sentinel(struct check *check)
{
	if (!run(check, check->text, nothing))
		return false;
	if (!check->runner->output.len)
		return run_reversed(check);
	swap(check);
	if (!choose(check, check->text))
		return stopped_early(check);
	if (!run(check, check->text, bytes_of(&check->sentinel->input)))
		return false;
	swap(check);
	return are_complete(&check->kept, &check->runner->output, 2 * check->sentinel->lines) ||
	       stopped_early(check);
}

static bool run_with_sentinel(struct check *check)
{
	if (!run(check, check->text, bytes_of(&check->sentinel->input)))
		return false;
	if (strip(check, &check->runner->output, false))
		return true;
	swap(check);
	if (!measure(check))
		return !kb_fault_ends_batch(check->fault) && run_without_sentinel(check);
	if (strip(check, &check->kept, true)) {
		swap(check);
		return true;
	}
	return run(check, check->text, nothing) &&
	       (are_complete(&check->kept, &check->runner->output,
			     count_lines(&check->sentinel->output)) || stopped_early(check));
}

/* The only record had no output. Returns whether that is because the command has stopped early. */
static bool ends_at_record(struct check *check)
{
	if (!run(check, check->text, bytes_of(&check->sentinel->input))) {
		if (check->fault->kind != KB_FAULT_UNREAD)
			return false;
	} else if (check->runner->output.len) {
		size_t lines = count_lines(&check->runner->output);

		/* Lines beyond the sentinel's are the record's. */
		return lines > 2 * check->sentinel->lines && measure(check) &&
		       lines > count_lines(&check->sentinel->output);
	}
	return measure(check) && count_lines(&check->sentinel->output) > check->sentinel->lines;
}

static bool run_single(struct check *check)
{
	struct kb_spool *output = &check->runner->output;

	if (!run(check, check->text, nothing))
		return false;
	if (check->runner->options->batch_records == 1)
		return true;
	if (output->len && !check->sentinel->input.len)
		adopt(check, check->text);
	if (output->len || !check->sentinel->input.len)
		return true;
	if (ends_at_record(check))
		return stopped_early(check);
	output->len = 0;
	return !kb_fault_ends_batch(check->fault);
}

bool kb_sentinel_run(struct kb_sentinel *sentinel, struct kb_runner *runner, struct iovec text,
		     size_t records, struct kb_fault *fault)
{
	struct check check = { sentinel, runner, text, records, fault };
	bool good;

	fault->kind = KB_FAULT_NONE;
	if (records == 1)
		good = run_single(&check);
	else
		good = (sentinel->input.len ? run_with_sentinel : run_without_sentinel)(&check);
	runner->took_ms = check.longest_ms;
	free(check.kept.bytes);
	return good;
}
