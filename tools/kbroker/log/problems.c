// SPDX-License-Identifier: GPL-2.0-or-later
/* The findings of a check; see problems.h. */
#include <inttypes.h>
#include <stdlib.h>

#include "log/array.h"
#include "log/problems.h"

void kb_problems_add(struct kb_problems *problems, bool error, const char *file, int64_t pos,
		     const char *fmt, va_list ap)
{
	unsigned int *count = error ? &problems->errors : &problems->warnings;
	char *text;

	if (++*count > KB_PROBLEMS_MAX)
		return;
	if (vasprintf(&text, fmt, ap) < 0)
		abort();
	*kb_push(problems->list, problems->count) =
		(struct kb_problem){ error, kb_strdup(file), pos, text };
}

static void print_problem(const struct kb_problem *problem, struct kb_json *js)
{
	const char *severity = problem->error ? "error" : "warning";

	if (kb.json) {
		kb_json_object(js, NULL);
		kb_json_string(js, "severity", severity);
		kb_json_string(js, "file", problem->file);
		if (problem->pos >= 0)
			kb_json_s64(js, "position", problem->pos);
		kb_json_string(js, "problem", problem->text);
		kb_json_object_end(js);
		return;
	}
	printf("%s%s%s: %s", kb_color(problem->error ? KB_RED : KB_YELLOW), severity,
	       kb_color(KB_RESET), kb_disarm(problem->file));
	if (problem->pos >= 0)
		printf(" at %" PRId64, problem->pos);
	printf(": %s\n", kb_disarm(problem->text));
}

void kb_problems_print(const struct kb_problems *problems, struct kb_json *js)
{
	size_t i;

	for (i = 0; i < problems->count; i++)
		print_problem(&problems->list[i], js);
	if (!kb.json && problems->errors + problems->warnings > problems->count)
		printf("(only the first %d of each kind are shown)\n", KB_PROBLEMS_MAX);
}

void kb_problems_release(struct kb_problems *problems)
{
	while (problems->count--) {
		free(problems->list[problems->count].file);
		free(problems->list[problems->count].text);
	}
	free(problems->list);
}
