// SPDX-License-Identifier: GPL-2.0-or-later
/* The figures of rounds; see rounds.h. */
#include <math.h>
#include <stdlib.h>

#include "bench/rounds.h"

static const char *const names[KB_FIGURES] = {
	"records_per_second", "p50_us", "p99_us", "p999_us", "machine_us_per_record",
	"own_us_per_record", "max_us", "seconds", "own_processors", "records_per_request",
	"records_per_fetch", "records", "produced", "ended_ms",
};

static double latency_us(const struct kb_run *run, double share)
{
	return run->latency.count ? (double)kb_histogram_ns(&run->latency, share) / 1e3 : NAN;
}

void kb_rounds_add(struct kb_rounds *rounds, const struct kb_run *run)
{
	double records = (double)run->records;
	const double figures[KB_FIGURES] = {
		[KB_FIGURE_RATE] = records * 1e9 / (double)run->ns,
		[KB_FIGURE_P50] = latency_us(run, 0.5),
		[KB_FIGURE_P99] = latency_us(run, 0.99),
		[KB_FIGURE_P999] = latency_us(run, 0.999),
		[KB_FIGURE_MACHINE] = (double)run->machine_ns / 1e3 / records,
		[KB_FIGURE_OWN] = (double)run->own_ns / 1e3 / records,
		[KB_FIGURE_MAX] = latency_us(run, 1),
		[KB_FIGURE_SECONDS] = (double)run->ns / 1e9,
		[KB_FIGURE_PROCESSORS] = (double)run->own_ns / (double)run->ns,
		[KB_FIGURE_PER_REQUEST] = run->requests ? records / (double)run->requests : NAN,
		[KB_FIGURE_PER_FETCH] = run->fetches ? records / (double)run->fetches : NAN,
		[KB_FIGURE_RECORDS] = records,
		[KB_FIGURE_PRODUCED] = (double)run->produced,
		[KB_FIGURE_ENDED] = (double)run->ended_ms,
	};
	enum kb_figure figure;

	for (figure = 0; figure < KB_FIGURES; figure++)
		rounds->figures[figure][rounds->count] = figures[figure];
	rounds->count++;
}

static int by_value(const void *a, const void *b)
{
	double x = *(const double *)a, y = *(const double *)b;

	return (x > y) - (x < y);
}

/* The least figure of the rounds, their median or the largest, if @share is 0, 0.5 or 1 */
static double quantile(const struct kb_rounds *rounds, enum kb_figure figure, double share)
{
	double sorted[KB_ROUNDS_MAX], at;
	size_t count = 0, i;

	for (i = 0; i < rounds->count; i++)
		if (!isnan(rounds->figures[figure][i]))
			sorted[count++] = rounds->figures[figure][i];
	if (!count)
		return NAN;
	qsort(sorted, count, sizeof(*sorted), by_value);
	at = share * (double)(count - 1);
	return (sorted[(size_t)at] + sorted[(size_t)(at + 0.5)]) / 2;
}

double kb_rounds_median(const struct kb_rounds *rounds, enum kb_figure figure)
{
	return quantile(rounds, figure, 0.5);
}

void kb_rounds_cell(struct kb_table *tab, const struct kb_rounds *rounds, enum kb_figure figure,
		    double scale, int decimals)
{
	double value = kb_rounds_median(rounds, figure) * scale;

	if (isnan(value))
		kb_table_cell(tab, "-");
	else
		kb_table_cell(tab, "%.*f", decimals, value);
}

void kb_rounds_spread(struct kb_table *tab, const struct kb_rounds *rounds)
{
	double range = quantile(rounds, KB_FIGURE_RATE, 1) - quantile(rounds, KB_FIGURE_RATE, 0);

	if (rounds->count > 1)
		kb_table_cell(tab, "%.0f%%", 100 * range / quantile(rounds, KB_FIGURE_RATE, 0.5));
	else
		kb_table_cell(tab, "-");
}

static void put_figure(struct kb_json *js, enum kb_figure figure, double value)
{
	if (figure >= KB_FIGURE_RECORDS)
		kb_json_s64(js, names[figure], (int64_t)value);
	else
		kb_json_double(js, names[figure], value);
}

void kb_rounds_json(struct kb_json *js, const struct kb_rounds *rounds)
{
	enum kb_figure figure;
	size_t round;

	for (figure = 0; figure < KB_FIGURE_ENDED; figure++)
		put_figure(js, figure, kb_rounds_median(rounds, figure));
	kb_json_array(js, "rounds");
	for (round = 0; round < rounds->count; round++) {
		kb_json_object(js, NULL);
		for (figure = 0; figure < KB_FIGURES; figure++)
			put_figure(js, figure, rounds->figures[figure][round]);
		kb_json_object_end(js);
	}
	kb_json_array_end(js);
}
