// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The latencies of a "bench produce" as an SVG picture: how long the fastest half, 90 per cent,
 * 99 per cent and so on of the records took at most. Both axes are logarithmic, since the rare
 * slow records are what matters.
 */
#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "bench/plot.h"
#include "kbroker.h"

/* the picture, and the curve's part of it */
#define WIDTH	800
#define HEIGHT	420
#define LEFT	80
#define RIGHT	770
#define TOP	80
#define BOTTOM	370

static const char style[] =
	"<style>\n"
	"svg { background: #fff; font: 13px system-ui, sans-serif; fill: #5b6762; }\n"
	".title { font-size: 17px; font-weight: 600; fill: #1c2421; }\n"
	".grid { stroke: #e1e6e3; } .curve { fill: none; stroke: #0f766e; stroke-width: 2; }\n"
	"@media (prefers-color-scheme: dark) {\n"
	"svg { background: #171c1a; fill: #97a59f; } .title { fill: #e3e9e6; }\n"
	".grid { stroke: #29312e; } .curve { stroke: #5cc9bd; } }\n"
	"</style>\n";

static double x_of(const struct kb_plot *plot, double i)
{
	return LEFT + (RIGHT - LEFT) * i / (plot->count - 1);
}

static double y_of(double ns, double low, double high)
{
	return BOTTOM - (BOTTOM - TOP) * (log10(ns) - low) / (high - low);
}

/* a line for each power of ten */
static void draw_latencies(FILE *out, int low, int high)
{
	static const char *const names[] = { "1 ns", "10 ns", "100 ns", "1 µs", "10 µs", "100 µs", "1 ms", "10 ms",
		"100 ms", "1 s", "10 s", "100 s", "1000 s" };
	double y;
	int i;

	for (i = low; i <= high && i < (int)ARRAY_SIZE(names); i++) {
		y = y_of(pow(10, i), low, high);
		fprintf(out, "<line class=\"grid\" x1=\"%d\" x2=\"%d\" y1=\"%.1f\" y2=\"%.1f\"/>\n", LEFT, RIGHT, y, y);
		fprintf(out, "<text x=\"%d\" y=\"%.1f\" text-anchor=\"end\">%s</text>\n", LEFT - 10, y + 4, names[i]);
	}
}

static void draw_parts(FILE *out, const struct kb_plot *plot)
{
	static const char *const names[] = { "0 %", "90 %", "99 %", "99.9 %", "99.99 %", "99.999 %", "99.9999 %",
		"99.99999 %", "99.999999 %" };
	unsigned int i;

	for (i = 0; i * KB_PLOT_STEPS < plot->count && i < ARRAY_SIZE(names); i++)
		fprintf(out, "<text x=\"%.1f\" y=\"%d\" text-anchor=\"middle\">%s</text>\n",
			x_of(plot, i * KB_PLOT_STEPS), BOTTOM + 24, names[i]);
}

static void draw(FILE *out, const struct kb_plot *plot)
{
	int low = (int)floor(log10((double)plot->ns[0])), high;
	unsigned int i;

	high = (int)ceil(log10((double)plot->ns[plot->count - 1]));
	if (high <= low)
		high = low + 1;
	fprintf(out, "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 %d %d\" width=\"%d\" height=\"%d\">\n",
		WIDTH, HEIGHT, WIDTH, HEIGHT);
	fputs(style, out);
	fprintf(out, "<text class=\"title\" x=\"24\" y=\"34\">%s</text>\n", plot->title);
	fprintf(out, "<text x=\"24\" y=\"56\">%s</text>\n", plot->note);
	draw_latencies(out, low, high);
	draw_parts(out, plot);
	fputs("<path class=\"curve\" d=\"", out);
	for (i = 0; i < plot->count; i++)
		fprintf(out, "%c%.1f %.1f", i ? 'L' : 'M', x_of(plot, i), y_of((double)plot->ns[i], low, high));
	fputs("\"/>\n</svg>\n", out);
}

int kb_plot_write(const struct kb_plot *plot, const char *path)
{
	FILE *out = fopen(path, "we");
	int err = out ? 0 : errno;

	if (out) {
		draw(out, plot);
		if (fflush(out) || ferror(out))
			err = errno;
		if (fclose(out) && !err)
			err = errno;
	}
	return err ? kb_fail(err, NULL, "cannot write %s: %s", path, strerror(err)) : KB_OK;
}
