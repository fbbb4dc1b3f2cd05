/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The latencies of a "bench produce" as a picture. */
#ifndef KBROKER_TOOL_BENCH_PLOT_H
#define KBROKER_TOOL_BENCH_PLOT_H

#include <stdint.h>

/* Points of the curve for each step from 90 to 99 to 99.9 per cent and so on */
#define KB_PLOT_STEPS	24
#define KB_PLOT_MAX	(8 * KB_PLOT_STEPS + 1)

/**
 * struct kb_plot - a curve of latencies
 * @title: heading
 * @note: line below it
 * @count: points
 * @ns: the latencies; point i is the quantile 1 - 10^(-i / KB_PLOT_STEPS)
 */
struct kb_plot {
	const char *title;
	const char *note;
	unsigned int count;
	uint64_t ns[KB_PLOT_MAX];
};

/* write @plot to @path as SVG; KB_OK or KB_REFUSED (reported) */
int kb_plot_write(const struct kb_plot *plot, const char *path);

#endif /* KBROKER_TOOL_BENCH_PLOT_H */
