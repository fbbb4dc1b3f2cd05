// SPDX-License-Identifier: GPL-2.0-only
/* Runs the queues of a simulated cluster, and carries their calls; see sim_queue.h. */
#include <linux/mm.h>

#include "groups/group_internal.h"
#include "tests/sim/sim_queue.h"

/* The queue with the next topic id after @id, which follows it. The table's own order is that of addresses. */
static struct kbr_queue *sim_queue_next(struct kbr_broker *broker, u8 id[16])
{
	struct kbr_queue *queue, *other, *next = NULL;

	rbtree_postorder_for_each_entry_safe(queue, other, &broker->shares->queues, node)
		if (memcmp(queue->topic->id, id, 16) > 0 &&
		    (!next || memcmp(queue->topic->id, next->topic->id, 16) < 0))
			next = queue;
	if (next)
		memcpy(id, next->topic->id, 16);
	return next;
}

void sim_queue_begin(struct sim *s)
{
	struct sim_queues *queues = kvzalloc(sizeof(*queues), GFP_KERNEL);
	bool wants_order = s->help == SIM_BUG_UNORDERED || s->help == SIM_BUG_KEY_FREED;

	KUNIT_ASSERT_NOT_NULL(s->test, queues);
	s->queues = queues;
	queues->latest = !sim_below(s, 4);
	queues->locks = 2 + sim_below(s, 30);
	queues->ordered = sim_below(s, 2) || wants_order;
	queues->switches = !queues->ordered && !sim_below(s, 3);
	queues->backlog = (sim_below(s, 2) && !wants_order) || s->help == SIM_BUG_PAGES;
	queues->timed = sim_below(s, 2) || queues->backlog;
	queues->steers = sim_below(s, 3);
	queues->keys = queues->backlog ? 20 + sim_below(s, 200) : 1 + sim_below(s, 8);
	queues->waiting = sim_below(s, 4) ? KBR_SHARE_WAITING_MAX : 1 + sim_below(s, queues->backlog ? 300 : 10);
}

struct sim_queue_counts sim_queue_end(struct sim *s)
{
	struct sim_queue_counts counts = s->queues->counts;

	kvfree(s->queues);
	s->queues = NULL;
	return counts;
}

void sim_queue_hurry(struct kbr_broker *broker)
{
	struct kbr_share_part *sp;
	struct kbr_queue *queue;
	u8 id[16] = {};

	while ((queue = sim_queue_next(broker, id))) {
		kbr_backoff_reset(&queue->report.backoff);
		sp = xa_load(&queue->parts, 0);
		if (sp)
			kbr_backoff_reset(&sp->backoff);
	}
}

/* ---- calls ---- */

/* The queues of @broker that have loaded their state, as bits in the order of sim_queue_next() */
static u64 sim_queue_loaded(struct kbr_broker *broker)
{
	struct kbr_share_part *sp;
	struct kbr_queue *queue;
	u64 loaded = 0, bit;
	u8 id[16] = {};

	for (bit = 1; (queue = sim_queue_next(broker, id)); bit <<= 1) {
		sp = xa_load(&queue->parts, 0);
		if (sp && sp->loaded)
			loaded |= bit;
	}
	return loaded;
}

/* The queues in @fresh have just loaded their state. The planted bugs forget its jobs, or those of its pages. */
static void sim_queue_note_loads(struct sim *s, struct kbr_broker *broker, u64 fresh)
{
	struct kbr_share_part *sp;
	struct kbr_queue *queue;
	u8 id[16] = {};

	for (; fresh && (queue = sim_queue_next(broker, id)); fresh >>= 1) {
		if (!(fresh & 1))
			continue;
		sp = xa_load(&queue->parts, 0);
		s->queues->counts.paged += kbr_share_table_start(&sp->table) < sp->table.boundary;
		if (s->bug == SIM_BUG_UNFINISHED)
			kbr_share_table_pass(&sp->table, 0, sp->table.next, false);
		if (s->bug == SIM_BUG_PAGES)
			kbr_share_table_pass(&sp->table, 0, sp->table.boundary, false);
	}
}

static void sim_line_end(struct sim *s, void *owner, struct kbr_wire_reader *answer)
{
	struct kbr_share_line *line = owner;
	u64 loaded = sim_queue_loaded(line->broker);

	s->queues->counts.lost += !answer;
	kbr_share_line_end(line, answer ? answer->at : NULL, answer ? kbr_wire_reader_left(answer) : 0);
	sim_queue_hurry(line->broker);
	sim_queue_note_loads(s, line->broker, sim_queue_loaded(line->broker) & ~loaded);
}

/* The calls of a broker to itself take the same way, but cannot overtake each other. */
static void sim_line_send(struct sim *s, unsigned int i, struct kbr_share_line *line)
{
	unsigned int to = line->peer - 1;
	struct sim_call *call;

	if (list_empty(&line->calls) || !list_empty(&line->sent))
		return;
	if (!s->node[to].up)
		return sim_line_end(s, line, NULL);
	call = sim_call_new(s, i, to, KBR_API_SHARE_CALLS, 0);
	if (!call)
		return;
	kbr_share_line_take(line, &call->tr->body);
	call->end = sim_line_end;
	call->owner = line;
	call->lingers = to != i;
	sim_trace(s, "share calls", i, to, line->count);
}

/* ---- brokers ---- */

static void sim_queue_configure(struct sim *s, unsigned int i)
{
	const struct sim_queues *queues = s->queues;
	bool ordered = queues->ordered && (s->bug != SIM_BUG_UNORDERED || s->node[i].starts < 2);
	char name[] = SIM_QUEUE_GROUP, configs[320];

	snprintf(configs, sizeof(configs),
		 "%s share.partition.max.record.locks=%u share.partition.max.waiting=%u share.auto.offset.reset=%s share.order.by.key=%s share.paused=%s",
		 "share.delivery.count.limit=1000 share.record.lock.duration.ms=1000 share.retry.backoff.max.ms=100",
		 queues->locks, queues->waiting, queues->latest ? "latest" : "earliest", ordered ? "true" : "false",
		 queues->paused ? "true" : "false");
	sim_expect(s, !kbr_group_config_set_entry(s->node[i].broker, name, configs), "the group's configs are refused",
		   i, 0, 0);
}

/* All brokers that run hear of it at once. */
static void sim_queue_alter(struct sim *s, bool ordered, bool paused)
{
	unsigned int i;

	s->queues->ordered = ordered;
	s->queues->paused = paused;
	sim_trace(s, "order and pause", ordered, paused, 0);
	for (i = 0; i < SIM_NODES; i++)
		if (s->node[i].up)
			sim_queue_configure(s, i);
}

void sim_queue_calm(struct sim *s)
{
	sim_queue_alter(s, s->queues->ordered, false);
	s->now = max(s->now, s->queues->last_due);
}

void sim_queue_node_start(struct sim *s, unsigned int i)
{
	struct kbr_broker *broker = s->node[i].broker;
	unsigned int n;

	sim_coord_take_over(s, i, &broker->groups->coord);
	broker->shares->wq = s->wq;
	sim_queue_configure(s, i);
	kbr_group_configs_complete(broker);
	for (n = 0; n < SIM_PARTS * SIM_WORKERS; n++) {
		s->queues->worker[i][n].at = i;
		s->queues->worker[i][n].part = n % SIM_PARTS;
	}
}

/* The broker's stop would wait for works that nobody runs. So its queues end here, without a last write. */
void sim_queue_node_leave(struct sim *s, unsigned int i)
{
	struct kbr_broker *broker = s->node[i].broker;
	struct kbr_share_line *line;
	struct kbr_queue *queue;
	struct sim_call *call;
	unsigned long n;
	u8 id[16] = {};

	for (n = 0; n < SIM_PARTS * SIM_WORKERS; n++)
		sim_worker_close(&s->queues->worker[i][n]);
	while ((queue = sim_queue_next(broker, id))) {
		queue->end_at = 0;
		queue->work.func(&queue->work);
	}
	for (call = s->txns->call; call < s->txns->call + SIM_CALLS_MAX; call++)
		if (call->tr && call->from == i && call->end == sim_line_end)
			sim_call_forget(s, call);
	xa_for_each(&broker->shares->lines, n, line) {
		kbr_share_line_end(line, NULL, 0);
		cancel_work_sync(&line->work);
	}
	sim_expect(s, !atomic64_read(&broker->shares->bytes), "memory stays charged after all queues have ended", i,
		   atomic64_read(&broker->shares->bytes), 0);
}

void sim_queue_work(struct sim *s, unsigned int i)
{
	struct kbr_broker *broker = s->node[i].broker;
	struct kbr_share_line *line;
	struct kbr_queue *queue;
	unsigned long n;
	u8 id[16] = {};

	if (!s->calm && s->queues->steers && !sim_below(s, s->queues->paused ? 40 : 800))
		sim_queue_alter(s, s->queues->ordered, !s->queues->paused);
	if (!s->calm && s->queues->switches && !s->queues->ordered && !sim_below(s, 600))
		sim_queue_alter(s, true, s->queues->paused);
	if (s->calm || sim_below(s, 2))
		sim_coord_run_delayed(&broker->groups->coord.move);
	for (n = 0; n < SIM_PARTS * SIM_WORKERS; n++)
		sim_worker_step(s, &s->queues->worker[i][n]);
	while ((queue = sim_queue_next(broker, id)))
		if (s->calm || sim_below(s, 2))
			queue->work.func(&queue->work);
	sim_queue_hurry(broker);
	xa_for_each(&broker->shares->lines, n, line)
		sim_line_send(s, i, line);
}
