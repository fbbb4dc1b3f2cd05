/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The results of "kbroker bench report", which report.c measures and report_print.c prints. */
#ifndef KBROKER_TOOL_BENCH_REPORT_H
#define KBROKER_TOOL_BENCH_REPORT_H

#include "bench/disk.h"
#include "bench/facts.h"
#include "bench/rounds.h"
#include "bench/target.h"

enum kb_report_path { KB_REPORT_DISK, KB_REPORT_DEVICES, KB_REPORT_LISTENER, KB_REPORT_PATHS };

/**
 * struct kb_report_row - a measurement
 * @path: the way of the records
 * @title: its name in the report
 * @way: how the disk is written
 * @load: the load on the other paths
 * @failed: a run has failed, so it gets no further one
 * @rounds: its figures; none if the file system lacks the feature
 */
struct kb_report_row {
	enum kb_report_path path;
	char title[64];
	enum kb_disk_way way;
	struct kb_load load;
	bool failed;
	struct kb_rounds rounds;
};

/** struct kb_report - @facts and @count @rows, which begin with one for each enum kb_disk_way */
struct kb_report {
	struct kb_facts facts;
	struct kb_report_row *rows;
	size_t count;
};

/** kb_report_print() - print text or JSON on standard output; KB_OK or KB_REFUSED (reported) */
int kb_report_print(const struct kb_report *report);

#endif /* KBROKER_TOOL_BENCH_REPORT_H */
