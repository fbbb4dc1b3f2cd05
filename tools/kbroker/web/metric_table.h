/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptions of the metrics; metrics.c writes their samples. */
#ifndef KBROKER_TOOL_METRIC_TABLE_H
#define KBROKER_TOOL_METRIC_TABLE_H

struct kb_metric {
	const char *name;
	const char *type;
	const char *labels;	/* for the manual; a sample may omit some */
	const char *help;
};

/** kb_metric_find() - return the row of @name; tools/metrics/generate checks that each exists */
const struct kb_metric *kb_metric_find(const char *name);

#endif /* KBROKER_TOOL_METRIC_TABLE_H */
