// SPDX-License-Identifier: GPL-2.0-only
/* Splits the states that leaders write into pages, and joins them again; see pages.h. */
#include "groups/share/log.h"
#include "groups/share/pages.h"

s16 kbr_share_pages_write(struct kbr_group *group, struct kbr_share_entry *head, struct kbr_share_value *value)
{
	const struct kbr_group_part *part = &head->part;
	struct kbr_share_value page = {};
	struct kbr_share_summary sum;
	struct kbr_share_run run;
	struct kbr_str rest;
	s64 first, from;
	s16 code;

	kbr_share_state_check(&value->state, &sum);
	value->state.len -= sum.paged.len;
	/* From @sum.rewritten on, the pages that the write leaves out are empty. */
	for (from = sum.rewritten; sum.paged.len; from = max(from, first + KBR_SHARE_PAGE)) {
		page.state = sum.paged;
		kbr_share_run_get(&sum.paged, &run);
		first = kbr_share_page_start(run.first);
		kbr_share_pages_bury(group, part, min(from, first), run.count ? first : first + KBR_SHARE_PAGE);
		if (!run.count)
			continue;
		for (rest = sum.paged; kbr_share_run_get(&rest, &run) && run.first < first + KBR_SHARE_PAGE;)
			sum.paged = rest;
		page.state.len -= sum.paged.len;
		code = kbr_share_entry_store(group, part->topic, part->partition, first, &page);
		if (code)
			return code;
		cond_resched();
	}
	kbr_share_pages_bury(group, part, from, sum.boundary);
	code = kbr_share_entry_store(group, part->topic, part->partition, -1, value);
	head->whole |= !code && !sum.rewritten;
	return code;
}

/* Has the load skipped records, which may be pages? Then finished jobs are repeated, so that no other job is lost. */
static bool kbr_share_pages_doubtful(struct kbr_group *group, const struct kbr_share_entry *head,
				     const struct kbr_share_summary *sum)
{
	return sum->start < sum->boundary && !head->whole && group->groups->coord.parts[group->partition].partial;
}

void kbr_share_pages_put(struct kbr_group *group, const struct kbr_share_entry *head, struct kbr_wire_writer *w)
{
	const struct kbr_share_entry *page = kbr_share_page_find(group, &head->part, 0);
	struct kbr_share_summary sum;
	size_t at = w->len;

	kbr_put_bytes_length(w, 0);
	kbr_share_state_check(&head->value.state, &sum);
	if (kbr_share_pages_doubtful(group, head, &sum)) {
		sum.next = sum.start;
		sum.boundary = 0;
		kbr_share_state_put(w, &sum);
	} else {
		kbr_put_raw(w, head->value.state.at, head->value.state.len);
		while (page && page->page < sum.boundary) {
			kbr_put_raw(w, page->value.state.at, page->value.state.len);
			page = kbr_share_page_find(group, &head->part, page->page + 1);
		}
	}
	kbr_wire_writer_patch_s32(w, at, w->len - at - sizeof(s32));
}

u32 kbr_share_pages_runs(struct kbr_group *group, const struct kbr_share_entry *head, s64 from,
			 bool failed, struct kbr_share_run *runs, u32 room,
			 struct kbr_share_summary *sum)
{
	const struct kbr_share_entry *page;
	struct kbr_share_run run;
	struct kbr_str encoded;
	u32 count = 0;
	s64 at;

	from = max(from, 0LL);
	if (kbr_share_state_check(&head->value.state, sum))
		sum->start = -1;
	if (sum->start < 0 || kbr_share_pages_doubtful(group, head, sum)) {
		sum->next = sum->start;
		return 0;
	}
	/* Pages hold the jobs below the boundary and @head the rest, so read @head last. */
	for (at = kbr_share_page_start(from); at >= 0 && count < room;) {
		page = kbr_share_page_find(group, &head->part, at);
		at = page && page->page < sum->boundary ? page->page + 1 : -1;
		encoded = at < 0 ? sum->runs : page->value.state;
		while (count < room && kbr_share_run_get(&encoded, &run)) {
			if (run.first + run.count <= from ||
			    (!failed && (run.state == KBR_JOB_REJECTED ||
					 run.state == KBR_JOB_EXHAUSTED)))
				continue;
			run.count -= max(from - run.first, 0LL);
			run.first = max(run.first, from);
			runs[count++] = run;
		}
	}
	return count;
}
