// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker bench disk": the ways of writing a file take turns, and the fastest is the floor. */
#include <errno.h>
#include <math.h>
#include <string.h>

#include "bench/commands.h"
#include "bench/disk.h"
#include "bench/rounds.h"

const struct kb_opt kb_bench_disk_opts[] = {
	{ "way", 0, "buffered|write-back|direct|sync",
						       "use only this write method (default: all)" },
	{ "duration", 0, "TIME", "how long a run writes before its sync (default: 2s)" },
	{ "max-bytes", 0, "BYTES", "maximum bytes per run (default: 256M)" },
	{ "rounds", 0, "N", "number of times to repeat each run (default: 3)" },
	{ 0 }
};

static double bytes_per_second(const struct kb_rounds *rounds)
{
	return kb_rounds_median(rounds, KB_FIGURE_RATE) * KB_DISK_RECORD_BYTES;
}

static int print_table(const struct kb_rounds *ways)
{
	static const char *const heads[] = { "WAY", ">MIB/S", ">SPREAD", ">MEDIAN-MS", ">99%-MS" };
	struct kb_table *tab = kb_table_new(heads, ARRAY_SIZE(heads));
	enum kb_disk_way way;

	for (way = 0; way < KB_DISK_WAYS; way++) {
		if (!ways[way].count)
			continue;
		kb_table_cell(tab, "%s", kb_disk_ways[way]);
		kb_rounds_cell(tab, &ways[way], KB_FIGURE_RATE,
			       way == KB_DISK_SYNC ? NAN : KB_DISK_RECORD_BYTES / 1048576.0, 1);
		kb_rounds_spread(tab, &ways[way]);
		kb_rounds_cell(tab, &ways[way], KB_FIGURE_P50, 0.001, 3);
		kb_rounds_cell(tab, &ways[way], KB_FIGURE_P99, 0.001, 3);
	}
	return kb_table_print(tab);
}

static int print_json(const struct kb_rounds *ways)
{
	enum kb_disk_way way, best = 0;
	struct kb_json js;
	size_t i;

	kb_json_init(&js, stdout, true);
	kb_json_object(&js, NULL);
	kb_json_string(&js, "bench", "disk");
	kb_json_array(&js, "ways");
	for (way = 0; way < KB_DISK_SYNC; way++) {
		const double *rates = ways[way].figures[KB_FIGURE_RATE];

		if (!ways[way].count)
			continue;
		if (!ways[best].count ||
		    bytes_per_second(ways + way) > bytes_per_second(ways + best))
			best = way;
		kb_json_object(&js, NULL);
		kb_json_string(&js, "way", kb_disk_ways[way]);
		kb_json_double(&js, "bytes_per_second", bytes_per_second(&ways[way]));
		kb_json_double(&js, "seconds", kb_rounds_median(&ways[way], KB_FIGURE_SECONDS));
		kb_json_array(&js, "rounds");
		for (i = 0; i < ways[way].count; i++)
			kb_json_double(&js, NULL, rates[i] * KB_DISK_RECORD_BYTES);
		kb_json_array_end(&js);
		kb_json_object_end(&js);
	}
	kb_json_array_end(&js);
	if (ways[best].count)
		kb_json_string(&js, "way", kb_disk_ways[best]);
	else
		kb_json_null(&js, "way");
	kb_json_double(&js, "bytes_per_second", bytes_per_second(&ways[best]));
	kb_json_double(&js, "sync_us", kb_rounds_median(&ways[KB_DISK_SYNC], KB_FIGURE_P50));
	kb_json_object_end(&js);
	kb_json_finish(&js);
	return kb_out_check();
}

int kb_bench_disk(int argc, char **argv)
{
	int64_t ms = 2000, bytes = 256 << 20, rounds = 3;
	struct kb_rounds ways[KB_DISK_WAYS] = { 0 };
	const char *only = kb_opt_get("way");
	struct kb_progress progress;
	struct kb_run run;
	uint64_t n, runs;
	int ret;

	(void)argc;
	ret = kb_opt_ms("duration", 1, 3600000, &ms) ?:
	      kb_opt_size("max-bytes", 1 << 20, INT64_MAX, &bytes) ?:
	      kb_opt_s64("rounds", 1, KB_ROUNDS_MAX, &rounds);
	if (ret != KB_OK)
		return ret;
	kb_signals_catch();
	kb_progress_start(&progress, "writing");
	for (n = 0, runs = (uint64_t)rounds * KB_DISK_WAYS; n < runs && ret == KB_OK; n++) {
		enum kb_disk_way way = (n + n / KB_DISK_WAYS) % KB_DISK_WAYS;

		if (only && strcmp(only, kb_disk_ways[way]))
			continue;
		kb_progress_update(&progress, n, runs, "%s", kb_disk_ways[way]);
		ret = kb_disk_run(argv[0], way, ms, bytes, &run);
		if (ret == KB_OK && run.records)
			kb_rounds_add(&ways[way], &run);
		else if (ret == KB_OK && only)
			ret = kb_fail(EOPNOTSUPP, NULL,
				      "%s does not support direct writes", argv[0]);
	}
	kb_progress_end(&progress);
	return ret ?: kb.json ? print_json(ways) : print_table(ways);
}
