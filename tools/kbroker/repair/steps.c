// SPDX-License-Identifier: GPL-2.0-or-later
/* Collects and prints the plan of a repair. */
#include <stdlib.h>
#include <sys/param.h>

#include "log/array.h"
#include "repair/repair.h"

static kb_printf(4, 0) void add_step(struct kb_repair *r, bool left, const char *subject,
				     const char *fmt, va_list ap)
{
	char *text;

	if (vasprintf(&text, fmt, ap) < 0)
		abort();
	*kb_push(r->steps, r->steps_count) =
		(struct kb_repair_step){ left, kb_disarm(kb_strdup(subject)), kb_disarm(text) };
	r->left += left;
}

/** kb_repair_will() - add a step to the plan */
void kb_repair_will(struct kb_repair *r, const char *subject, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	add_step(r, false, subject, fmt, ap);
	va_end(ap);
}

/** kb_repair_wont() - say why @subject stays damaged */
void kb_repair_wont(struct kb_repair *r, const char *subject, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	add_step(r, true, subject, fmt, ap);
	va_end(ap);
}

static void print_problems(const struct kb_repair *r, struct kb_json *js)
{
	size_t i;

	kb_problems_print(&r->inv.problems, js);
	for (i = 0; i < r->count; i++)
		kb_problems_print(&r->plans[i].found.problems, js);
}

static void print_steps(const struct kb_repair *r, bool left, const char *title)
{
	size_t i;

	if (left ? r->left : r->steps_count - r->left)
		printf("\n%s%s%s\n", kb_color(KB_BOLD), title, kb_color(KB_RESET));
	for (i = 0; i < r->steps_count; i++)
		if (r->steps[i].left == left)
			printf("  %s: %s\n", r->steps[i].subject, r->steps[i].text);
}

void kb_repair_print(const struct kb_repair *r)
{
	print_problems(r, NULL);
	print_steps(r, false, "The repair will:");
	print_steps(r, true, "It will not repair:");
	fflush(stdout);
}

static void json_steps(const struct kb_repair *r, bool left, struct kb_json *js)
{
	size_t i;

	kb_json_array(js, left ? "left" : "steps");
	for (i = 0; i < r->steps_count; i++) {
		if (r->steps[i].left != left)
			continue;
		kb_json_object(js, NULL);
		kb_json_string(js, "subject", r->steps[i].subject);
		kb_json_string(js, "text", r->steps[i].text);
		kb_json_object_end(js);
	}
	kb_json_array_end(js);
}

static void json_loss(const struct kb_log *log, int64_t producer, int64_t first, int64_t last,
		      struct kb_json *js)
{
	kb_json_object(js, NULL);
	kb_json_string(js, "directory", log->path);
	kb_json_string(js, "topic", log->topic);
	kb_json_s64(js, "partition", log->partition);
	kb_json_s64(js, "first_offset", MAX(first, log->offset[KB_LOG_STARTS]));
	kb_json_known(js, "last_offset", last);
	kb_json_known(js, "producer_id", producer);
	kb_json_object_end(js);
}

static void json_losses(const struct kb_log_plan *plan, struct kb_json *js)
{
	const struct kb_undecided *txns = plan->undecided;
	const struct kb_scan *scan = &plan->found.scan;
	size_t i;

	for (i = 0; i < scan->count; i++)
		if (kb_scan_is_loss(scan, &scan->flaws[i]))
			json_loss(scan->log, -1, scan->flaws[i].first, scan->flaws[i].end - 1, js);
	if (scan->open_end)
		json_loss(scan->log, -1, scan->next, -1, js);
	for (i = 0; i < plan->undecided_count; i++)
		json_loss(scan->log, txns[i].producer, txns[i].first, txns[i].last, js);
}

/** kb_repair_print_json() - print the plan; @done: it has been carried out */
void kb_repair_print_json(const struct kb_repair *r, bool done)
{
	struct kb_json js;
	size_t i;

	kb_json_init(&js, stdout, true);
	kb_json_object(&js, NULL);
	kb_json_string(&js, "directory", r->inv.path);
	kb_json_array(&js, "problems");
	print_problems(r, &js);
	kb_json_array_end(&js);
	kb_json_array(&js, "lost");
	for (i = 0; i < r->count; i++)
		json_losses(&r->plans[i], &js);
	kb_json_array_end(&js);
	json_steps(r, false, &js);
	json_steps(r, true, &js);
	kb_json_bool(&js, "done", done);
	kb_json_object_end(&js);
	kb_json_finish(&js);
}
