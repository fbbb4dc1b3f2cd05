// SPDX-License-Identifier: GPL-2.0-or-later
/* The text and the JSON of "kbroker bench report"; see report.h. */
#include <math.h>

#include "bench/report.h"

static const char *const paths[KB_REPORT_PATHS] = { "disk", "devices", "listener" };

static const char legend[] =
	"A record has 1 KiB, and counts when it is synced. The figures are medians of the rounds.\n"
	"The disk's rows are a plain file beside the logs. Readers get records from memory.\n"
	"A 'tailed' load has keyed records, and a consumer that follows all partitions.\n"
	"Each run has a new topic, so short runs over many partitions show their first syncs.\n"
	"  SPREAD     the fastest round minus the slowest, in per cent of the median\n"
	"  OF-DISK    the rate divided by the disk's best; for one writer, by that of its syncs\n"
	"  *-MS       the time until the answer; at a fixed rate, from when the record was due\n"
	"  CPU-US     microseconds of processor time for a record, of the whole machine\n"
	"  CLIENT-US  the part of it that the benchmark has taken, with its system calls\n";

/* The disk's rate that limits @row, or NAN */
static double floor_of(const struct kb_report *report, const struct kb_report_row *row)
{
	const struct kb_load *load = &row->load;
	enum kb_disk_way way;
	double best = NAN;

	if (row->path == KB_REPORT_DISK || load->rate || load->consume)
		return NAN;
	if (!load->batch_bytes && load->clients == 1)
		return kb_rounds_median(&report->rows[KB_DISK_SYNC].rounds, KB_FIGURE_RATE);
	for (way = 0; way < KB_DISK_SYNC && load->batch_bytes; way++)
		best = fmax(best, kb_rounds_median(&report->rows[way].rounds, KB_FIGURE_RATE));
	return best;
}

static const char *state_of(const struct kb_report_row *row)
{
	return row->failed ? "failed" : row->rounds.count ? "measured" : "unsupported";
}

static void print_json(const struct kb_report *report)
{
	const struct kb_report_row *row;
	struct kb_json js;
	size_t i;

	kb_json_init(&js, stdout, true);
	kb_json_object(&js, NULL);
	kb_json_string(&js, "bench", "report");
	for (i = 0; i < report->facts.count; i++)
		kb_json_string(&js, report->facts.list[i].name, report->facts.list[i].text);
	kb_json_array(&js, "results");
	for (row = report->rows; row < report->rows + report->count; row++) {
		double rate = kb_rounds_median(&row->rounds, KB_FIGURE_RATE);

		kb_json_object(&js, NULL);
		kb_json_string(&js, "path", paths[row->path]);
		kb_json_string(&js, "load", row->title);
		kb_json_string(&js, "state", state_of(row));
		if (row->rounds.count) {
			kb_json_double(&js, "of_disk", rate / floor_of(report, row));
			kb_rounds_json(&js, &row->rounds);
		}
		kb_json_object_end(&js);
	}
	kb_json_array_end(&js);
	kb_json_object_end(&js);
	kb_json_finish(&js);
}

static int print_text(const struct kb_report *report)
{
	static const char *const heads[] = { "PATH", "LOAD", ">RECORDS/S", ">SPREAD", ">OF-DISK",
		">MEDIAN-MS", ">99%-MS", ">CPU-US", ">CLIENT-US" };
	struct kb_table *tab = kb_table_new(heads, ARRAY_SIZE(heads));
	const struct kb_report_row *row;
	size_t i;

	kb_section("kbroker bench report");
	for (i = 0; i < report->facts.count; i++)
		kb_field(report->facts.list[i].name, "%s", report->facts.list[i].text);
	printf("\n%s\n", legend);
	for (row = report->rows; row < report->rows + report->count; row++) {
		kb_table_cell(tab, "%s", paths[row->path]);
		kb_table_cell(tab, "%s", row->title);
		if (row->rounds.count)
			kb_rounds_cell(tab, &row->rounds, KB_FIGURE_RATE, 1, 0);
		else
			kb_table_cell(tab, "%s", state_of(row));
		kb_rounds_spread(tab, &row->rounds);
		kb_rounds_cell(tab, &row->rounds, KB_FIGURE_RATE, 1 / floor_of(report, row), 2);
		kb_rounds_cell(tab, &row->rounds, KB_FIGURE_P50, 0.001, 3);
		kb_rounds_cell(tab, &row->rounds, KB_FIGURE_P99, 0.001, 3);
		kb_rounds_cell(tab, &row->rounds, KB_FIGURE_MACHINE, 1, 2);
		kb_rounds_cell(tab, &row->rounds, KB_FIGURE_OWN, 1, 2);
	}
	return kb_table_print(tab);
}

int kb_report_print(const struct kb_report *report)
{
	/* People read the text, so it has the layout for a terminal also in a file. */
	kb.out_tty = true;
	if (!kb.json)
		return print_text(report);
	print_json(report);
	return kb_out_check();
}
