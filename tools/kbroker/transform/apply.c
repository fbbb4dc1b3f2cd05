// SPDX-License-Identifier: GPL-2.0-or-later
/* The two formats of the command's input and output; see apply.h. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "records/json_record.h"
#include "records/message.h"
#include "transform/apply.h"

/**
 * struct parse - the JSON output of one run
 * @outbox: gets its records
 * @partition: that of the input
 * @headers: the encoded headers of the current record
 * @fault: set if the outbox refuses a record
 */
struct parse {
	struct kb_outbox *outbox;
	int32_t partition;
	char *headers;
	struct kb_fault *fault;
};

/* ---- input ---- */

void kb_apply_clip(const struct kb_apply *apply, struct kb_slice *slice)
{
	size_t end;

	if (apply->runner.options->json_in)
		return;
	end = kb_pile_find_no_line(slice->pile, slice->from, slice->to);
	slice->to = MAX(end, slice->from + 1);
}

static bool run_text(struct kb_apply *apply, const struct kb_slice *slice, struct iovec text,
		     bool trial, struct kb_fault *fault)
{
	const struct iovec input[2] = { text };

	if (trial)
		return kb_runner_run(&apply->runner, input, true, fault);
	return kb_sentinel_run(&apply->sentinel, &apply->runner, text, slice->to - slice->from,
			       fault);
}

static bool run_lines(struct kb_apply *apply, const struct kb_slice *slice, bool trial,
		      struct kb_fault *fault)
{
	size_t len;
	const char *text = kb_pile_lines(slice->pile, slice->from, slice->to, &len);

	if (!len || kb_pile_find_no_line(slice->pile, slice->from, slice->from + 1) > slice->from)
		return run_text(apply, slice, (struct iovec){ (char *)text, len }, trial, fault);
	kb_fault_set(fault, KB_FAULT_INPUT, "the value %s, so it cannot be a line",
		     kb_pile_get(slice->pile, slice->from).value ?
		     "contains a newline" : "is null");
	return kb_fault_hint(fault, "'--format json' passes any record to the command");
}

static bool print_json(const struct kb_apply *apply, const struct kb_slice *slice, FILE *out)
{
	struct kb_rec rec = {
		.topic = apply->runner.options->input, .append_time = apply->append_time
	};
	struct kb_header_list headers = { 0 };
	struct kbroker_message message;
	struct kb_json js;
	size_t i;

	for (i = slice->from; i < slice->to; i++) {
		message = kb_pile_get(slice->pile, i);
		if (!kb_rec_from_message(&rec, &message, &headers))
			break;
		kb_json_init(&js, out, false);
		kb_rec_json(&js, &rec);
		kb_json_finish(&js);
	}
	free(headers.parts);
	return i == slice->to;
}

static bool run_json(struct kb_apply *apply, const struct kb_slice *slice, bool trial,
		     struct kb_fault *fault)
{
	char *text;
	size_t len;
	FILE *out = open_memstream(&text, &len);
	bool good = out && print_json(apply, slice, out);

	/* As in kb_alloc(), a lack of memory ends the process. */
	if (!out || ferror(out) || fclose(out))
		abort();
	good = good ? run_text(apply, slice, (struct iovec){ text, len }, trial, fault) :
	       kb_fault_set(fault, KB_FAULT_INPUT, "the headers are malformed");
	free(text);
	return good;
}

/* ---- output ---- */

static bool take_lines(struct kb_apply *apply, int32_t partition, struct kb_fault *fault)
{
	const struct kb_spool *output = &apply->runner.output;
	struct kbroker_message text = KBROKER_MESSAGE_INIT;
	bool ended = output->bytes[output->len - 1] == '\n';

	if (!ended && !apply->told_newline)
		kb_warn_hint("make the command end each record with a newline",
			     "the command's last line has no newline; "
			     "it is treated as a complete record");
	apply->told_newline |= !ended;
	text.partition = partition;
	text.value = output->bytes;
	text.value_len = output->len - ended;
	return kb_outbox_add(apply->outbox, &text, fault);
}

static bool take_record(void *arg, const struct kb_rec *rec, const char *text, size_t len)
{
	struct kbroker_message message = KBROKER_MESSAGE_INIT;
	struct parse *parse = arg;

	(void)text;
	(void)len;
	message.key = rec->key.data;
	message.key_len = rec->key.len;
	message.value = rec->value.data;
	message.value_len = rec->value.len;
	message.partition = rec->partition < 0 ? parse->partition : rec->partition;
	if (rec->timestamp != KB_JSON_NO_TIME)
		message.timestamp = rec->timestamp;
	if (rec->headers_count && !kb_rec_encode_headers(rec, &message, &parse->headers))
		return kb_fault_set(parse->fault, KB_FAULT_OUTPUT, "an output header is too long");
	return kb_outbox_add(parse->outbox, &message, parse->fault);
}

static void blame_syntax(const struct kb_split *split, struct kb_fault *fault)
{
	/* The parser's advice can be about an option of "produce". */
	const char *end = strstr(split->why, "; without --input") ?: strchr(split->why, 0);

	kb_fault_set(fault, KB_FAULT_OUTPUT, "line %" PRIu64 " of the command's output: %.*s",
		     split->line, (int)(end - split->why), split->why);
	kb_fault_hint(fault, "with '--output-format lines', each line of output is a value");
}

static bool take_json(struct kb_apply *apply, int32_t partition, struct kb_fault *fault)
{
	struct parse parse = { apply->outbox, partition, .fault = fault };
	const struct kb_spool *output = &apply->runner.output;
	struct kb_json_reader reader;
	bool good;

	kb_json_reader_init(&reader, KB_JSON_BYTES_MAX(output->len), take_record, &parse);
	good = kb_split_feed(&reader.split, output->bytes, output->len) &&
	       kb_split_end(&reader.split);
	if (reader.split.why)
		blame_syntax(&reader.split, fault);
	kb_split_release(&reader.split);
	free(parse.headers);
	return good;
}

static bool run(struct kb_apply *apply, const struct kb_slice *slice, bool trial,
		struct kb_fault *fault)
{
	const struct kb_transform_options *options = apply->runner.options;
	size_t before = apply->outbox->held.count;
	char partition[16];
	bool good;

	snprintf(partition, sizeof(partition), "%" PRId32, slice->partition);
	setenv("KBROKER_PARTITION", partition, 1);
	good = (options->json_in ? run_json : run_lines)(apply, slice, trial, fault);
	if (good && apply->runner.output.len)
		good = (options->json_out ? take_json : take_lines)(apply, slice->partition, fault);
	apply->has_output = apply->outbox->held.count > before;
	if (good && apply->has_output && apply->outbox->probes)
		good = kb_outbox_probe(apply->outbox, before, fault);
	if (!good || trial)
		kb_pile_cut(&apply->outbox->held, before);
	return good;
}

bool kb_apply_run(struct kb_apply *apply, const struct kb_slice *slice, struct kb_fault *fault)
{
	return run(apply, slice, false, fault);
}

bool kb_apply_try(struct kb_apply *apply, const struct kb_slice *slice, struct kb_fault *fault)
{
	return run(apply, slice, true, fault);
}
