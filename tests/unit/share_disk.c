// SPDX-License-Identifier: GPL-2.0-only
/* Stores states as disk-format.rst says; see share_disk.h. */
#include <stdlib.h>
#include <string.h>

#include "share_disk.h"
#include "tap.h"

/* Copy the runs of the page at @first from @paged to @page. Returns false if @paged does not mention that page. */
static bool page_of(struct kbr_str paged, s64 first, struct disk_record *page)
{
	struct kbr_share_run run;
	bool mentioned = false;

	page->len = 0;
	for (const char *at = paged.at; kbr_share_run_get(&paged, &run); at = paged.at) {
		if (kbr_share_page_start(run.first) != first)
			continue;
		mentioned = true;
		memcpy(page->at + page->len, at, paged.at - at);
		page->len += run.count ? paged.at - at : 0;
	}
	if (page->len)
		expect(kbr_share_page_check(&(struct kbr_str){ page->at, page->len }, first) > 0);
	return mentioned;
}

int disk_write(struct disk *disk, const struct kbr_str *write, int records)
{
	struct kbr_share_summary sum;
	struct disk_record page;
	int n = 0, i;

	expect_eq(kbr_share_state_check(write, &sum), 0);
	for (i = 0; i < DISK_PAGES && i < (sum.boundary - disk->base) / KBR_SHARE_PAGE; i++) {
		s64 first = disk->base + i * KBR_SHARE_PAGE;

		if ((page_of(sum.paged, first, &page) || first >= sum.rewritten) && n++ < records)
			disk->page[i] = page;
	}
	if (n++ < records) {
		disk->head.len = write->len - sum.paged.len;
		memcpy(disk->head.at, write->at, disk->head.len);
	}
	for (; i < DISK_PAGES; i++)
		if (disk->page[i].len && n++ < records)
			disk->page[i].len = 0;
	return n;
}

static void view_runs(struct disk_view *view, struct kbr_str runs)
{
	struct kbr_share_run run;

	while (kbr_share_run_get(&runs, &run))
		for (s64 offset = run.first; offset < run.first + run.count; offset++)
			view->job[offset - view->first] = (struct kbr_share_run){ offset, run.due, 1, run.deliveries,
										  run.state };
}

void disk_read(const struct disk *disk, s64 first, struct disk_view *view)
{
	static struct disk_record all;

	all = disk->head;
	memset(view, 0, sizeof(*view));
	view->first = first;
	expect_eq(kbr_share_state_check(&(struct kbr_str){ all.at, all.len }, &view->sum), 0);
	for (int i = 0; i < DISK_PAGES && i < (view->sum.boundary - disk->base) / KBR_SHARE_PAGE; i++) {
		memcpy(all.at + all.len, disk->page[i].at, disk->page[i].len);
		all.len += disk->page[i].len;
	}
	expect_eq(kbr_share_state_check(&(struct kbr_str){ all.at, all.len }, &view->sum), 0);
	view_runs(view, view->sum.paged);
	view_runs(view, view->sum.runs);
}

void table_reserve(struct kbr_share_table *t, u32 spares)
{
	while (t->spares < spares)
		kbr_share_table_give(t, malloc(sizeof(struct kbr_share_job)));
}

/* The sanitizer reports an entry that is left over. */
void table_free(struct kbr_share_table *t)
{
	kbr_share_table_clear(t);
	while (t->spares)
		free(kbr_share_table_take(t));
}
