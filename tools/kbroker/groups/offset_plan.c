// SPDX-License-Identifier: GPL-2.0-or-later
/* Offsets from a group or a file; see offset_plan.h. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cli/utf16.h"
#include "common/file.h"
#include "common/text.h"
#include "groups/groups.h"
#include "groups/offset_plan.h"
#include "kernel/device.h"

#define FILE_BYTES_MAX	(16 << 20)
#define SEPARATORS	",;\t"
#define FORMS		"each line is TOPIC,PARTITION,OFFSET, or each GROUP,TOPIC,PARTITION,OFFSET"

enum column { GROUP, TOPIC, PARTITION, OFFSET, COLUMNS };

/**
 * struct csv - a file that is being parsed in place
 * @at: the next character
 * @line: the number of its line
 * @fields: the first fields of the last row
 * @count: the fields of that row, up to the last one that is not empty
 * @width: the fields of the first row
 * @others: the rows of other groups
 */
struct csv {
	char *at;
	unsigned int line;
	const char *fields[COLUMNS];
	size_t count;
	size_t width;
	size_t others;
};

static int compare(const void *a, const void *b)
{
	const struct kb_planned *x = a, *y = b;

	return strcmp(x->topic, y->topic) ?: x->partition - y->partition;
}

static void add(struct kb_offset_plan *plan, const char *topic, int32_t partition, int64_t offset)
{
	/* The list doubles whenever its length is a power of two. */
	if (!(plan->count & (plan->count - 1)))
		plan->list = kb_realloc(plan->list, (2 * plan->count + 1) * sizeof(*plan->list));
	plan->list[plan->count++] = (struct kb_planned){ kb_strdup(topic), partition, offset };
}

static int sort(struct kb_offset_plan *plan)
{
	qsort(plan->list, plan->count, sizeof(*plan->list), compare);
	for (const struct kb_planned *at = plan->list + 1; at < plan->list + plan->count; at++)
		if (!compare(at - 1, at) && at[-1].offset != at->offset)
			return kb_fail(EINVAL, "remove one of them",
				       "%s has two offsets for %s partition %" PRId32,
				       plan->source, at->topic, at->partition);
	return KB_OK;
}

/* ---- files ---- */

/* Sets *@field, and returns the character that has ended it; or a quote, if that is not closed. */
static char take_field(struct csv *csv, const char **field)
{
	char *to = csv->at + strspn(csv->at, " "), *end = to, last;
	bool quoted = false;

	*field = to;
	for (csv->at = to; (last = *csv->at); ) {
		csv->at++;
		if (!quoted && strchr(SEPARATORS "\r\n", last))
			break;
		if (last == '"' && !(quoted && *csv->at == '"')) {
			quoted = !quoted;
			continue;
		}
		csv->at += last == '"';
		csv->line += last == '\n';
		*to++ = last;
		if (quoted || last != ' ')
			end = to;
	}
	csv->at += last == '\r' && *csv->at == '\n';
	*end = '\0';
	return quoted ? '"' : last;
}

/* Returns false if a quote is not closed. */
static bool take_row(struct csv *csv)
{
	const char *field;
	size_t count = 0;
	char last;

	csv->at += kt_bom_len(csv->at, strnlen(csv->at, 3));
	csv->count = 0;
	do {
		last = take_field(csv, &field);
		if (count < COLUMNS)
			csv->fields[count] = field;
		count++;
		if (*field)
			csv->count = count;
	} while (last && strchr(SEPARATORS, last));
	csv->line++;
	return last != '"';
}

static const char *field_of(const struct csv *csv, enum column column)
{
	return csv->fields[column + csv->count - COLUMNS];
}

static int read_number(const char *what, const char *text, int64_t max, int64_t *number)
{
	errno = 0;
	*number = strtoll(text, NULL, 10);
	if (*text && !text[strspn(text, "0123456789")] && !errno && *number <= max)
		return KB_OK;
	return kb_fail(EINVAL, FORMS, "'%.40s' is not %s, which has only digits", text, what);
}

static int add_row(struct kb_offset_plan *plan, struct csv *csv, const char *group)
{
	int64_t partition, offset;

	if (csv->count != COLUMNS && csv->count != COLUMNS - 1)
		return kb_fail(EINVAL, FORMS, "expected 3 or 4 fields, but found %zu", csv->count);
	csv->width = csv->width ?: csv->count;
	if (csv->count != csv->width)
		return kb_fail(EINVAL, FORMS, "the line has %zu fields, but the first one has %zu",
			       csv->count, csv->width);
	if (!strcasecmp(field_of(csv, PARTITION), "partition") &&
	    !strcasecmp(field_of(csv, OFFSET), "offset"))
		return KB_OK;
	if (read_number("a partition", field_of(csv, PARTITION), INT32_MAX, &partition) ||
	    read_number("an offset", field_of(csv, OFFSET), INT64_MAX, &offset))
		return KB_REFUSED;
	if (kb_topic_name_problem(field_of(csv, TOPIC)))
		return kb_fail(EINVAL, FORMS, "'%.40s' is not the name of a topic",
			       field_of(csv, TOPIC));
	if (csv->count < COLUMNS || !strcmp(field_of(csv, GROUP), group))
		add(plan, field_of(csv, TOPIC), (int32_t)partition, offset);
	else
		csv->others++;
	return KB_OK;
}

static int parse(struct kb_offset_plan *plan, char *text, const char *group)
{
	struct csv csv = { .at = text, .line = 1 };
	int ret = KB_OK;

	while (*csv.at && ret == KB_OK) {
		char *where = kb_asprintf("%s:%u: ", plan->source, csv.line);

		kb.where = where;
		if (!take_row(&csv))
			ret = kb_fail(EINVAL, NULL, "a quote is not closed");
		else if (csv.count)
			ret = add_row(plan, &csv, group);
		kb.where = NULL;
		free(where);
	}
	if (ret == KB_OK && plan->count && csv.others)
		kb_remark("leaving out %zu line%s of other groups", csv.others,
			  csv.others == 1 ? "" : "s");
	if (ret != KB_OK || plan->count)
		return ret ?: sort(plan);
	return kb_fail(ENOENT, csv.width < COLUMNS ? FORMS :
		       "its first column names other groups; without that, it suits any group",
		       "%s has no offsets for group %s", plan->source, group);
}

int kb_offset_plan_read(struct kb_offset_plan *plan, const char *path, const char *group)
{
	bool is_input = !strcmp(path, "-");
	const char *why;
	char *bytes, *text;
	size_t size;
	int ret;

	plan->source = kb_strdup(is_input ? "standard input" : path);
	bytes = is_input || getenv(KB_PLAN_FILE_VARIABLE) ?
		kt_stream_read(stdin, FILE_BYTES_MAX, &size) :
		kt_file_read(path, FILE_BYTES_MAX, &size);
	if (!bytes)
		return kb_fail(errno, NULL, "cannot read %s: %s", plan->source,
			       errno == EFBIG ? "it has more than 16 MiB" : strerror(errno));
	text = kb_to_utf8(bytes, &size, &why);
	if (why)
		ret = kb_fail(EINVAL, NULL, "cannot read %s: %s", plan->source, why);
	else if (strlen(text) < size)
		ret = kb_fail(EINVAL, NULL, "%s " KT_NOT_UTF8, plan->source);
	else
		ret = parse(plan, text, group);
	free(text);
	free(bytes);
	return ret;
}

/* ---- groups ---- */

static void ignore(const struct kb_nl_msg *, void *)
{
}

/* A partition that is offline, or has no leader, has no known end either. */
bool kb_offset_is_orphaned(struct kb_nl *nl, const struct kb_group_offset *at)
{
	struct nl_msg *msg;

	if (at->end >= 0 || at->away)
		return false;
	msg = kb_request(nl, KBROKER_CMD_PARTITION_GET, 0);
	kb_put_text(msg, KBROKER_A_PARTITION_TOPIC, at->topic);
	kb_put_u32(msg, KBROKER_A_PARTITION_INDEX, at->partition);
	return kb_nl_call(nl, msg, ignore, NULL) == -ENOENT;
}

int kb_offset_plan_copy(struct kb_offset_plan *plan, struct kb_nl *nl, const char *group)
{
	struct kb_groups groups;
	int err = kb_groups_load(nl, group, true, &groups);

	plan->source = kb_asprintf("group %s", group);
	for (size_t i = 0; !err && i < groups.list->count; i++) {
		const struct kb_group_offset *at = &groups.list->offsets[i];

		if (at->committed >= 0 && !kb_offset_is_orphaned(nl, at))
			add(plan, at->topic, at->partition, at->committed);
	}
	kb_groups_free(&groups);
	if (err)
		return kb_nl_refused(nl, err, kb_group_hint(err),
				     "cannot read the offsets of group %s", group);
	if (!plan->count)
		return kb_fail(ENOENT, NULL, "group %s has no committed offsets yet", group);
	return sort(plan);
}

int64_t kb_offset_plan_find(const struct kb_offset_plan *plan, const char *topic, int32_t partition)
{
	const struct kb_planned key = { (char *)topic, partition };
	const struct kb_planned *found = bsearch(&key, plan->list, plan->count, sizeof(key),
						 compare);

	return found ? found->offset : -1;
}

void kb_offset_plan_free(struct kb_offset_plan *plan)
{
	for (size_t i = 0; i < plan->count; i++)
		free(plan->list[i].topic);
	free(plan->list);
	free(plan->source);
}
