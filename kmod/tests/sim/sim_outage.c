// SPDX-License-Identifier: GPL-2.0-only
/*
 * Outages of a simulated cluster: several brokers lose power at once, and one of them finds a
 * batch damaged that it had synced after its last checkpoint. Its start takes that for an
 * incomplete batch, and cuts off what follows. Also what tools/kbrokerd/controller/compare.c does for the
 * elections then. See sim.h.
 */
#include "broker/partition_life.h"
#include "tests/sim/sim.h"
#include "storage/segment.h"

static u32 sim_outage_below(struct sim *s, u32 n)
{
	return prandom_u32_state(&s->outage_rnd) % n;
}

void sim_outage_begin(struct sim *s)
{
	sim_seed_state(&s->outage_rnd, s->seed ^ 0x6f7574616765);
}

/* Find the last byte of a synced batch above the recovery point; false: there is none. */
static bool sim_outage_aim(struct sim *s, struct kbr_log *log, char *path, size_t size, loff_t *at)
{
	s64 from = max3(kbr_log_start(log), kbr_log_recovery_point(log), log->checkpoint_noted);
	s64 synced = kbr_log_synced(log);
	struct kbr_log_slice slice;
	struct kbr_log_pos pos;

	if (from >= synced)
		return false;
	pos = (struct kbr_log_pos) { .offset = from + sim_outage_below(s, synced - from) };
	if (kbr_log_map(log, &pos, synced, 1, &slice) != 1)
		return false;
	snprintf(path, size, "%s/%020lld.log", log->name, slice.seg->base);
	*at = slice.pos + slice.len - 1;
	kbr_log_unmap(&slice);
	return true;
}

/* Does the controller still take the broker with the damage for one that has all committed records? */
static bool sim_outage_lasts(const struct sim *s)
{
	unsigned int p;

	for (p = 0; p < s->logs; p++)
		if (kbd_set_has(&s->part[p].decided.doubted, s->rotten))
			return true;
	return s->node[s->rotten - 1].lost;
}

void sim_outage_event(struct sim *s)
{
	unsigned int i, j, p;
	char path[64];
	loff_t at;
	int err;

	if (s->rotten && !sim_outage_lasts(s))
		s->rotten = 0;
	if (!s->habits.outages || sim_outage_below(s, s->txns ? 200 : 60))
		return;
	i = sim_outage_below(s, SIM_NODES);
	p = sim_outage_below(s, s->logs);
	if (!sim_opened(&s->node[i], p) || !kbr_partition_serves(s->node[i].replica[p].part) ||
	    s->node[i].aborted || !sim_may_lose(s, i) ||
	    !sim_outage_aim(s, &s->node[i].replica[p].part->log, path, sizeof(path), &at))
		return;
	for (j = 0; j < SIM_NODES; j++)
		if (s->node[j].up && (j == i || sim_outage_below(s, 8)))
			sim_node_crash(s, j);
	err = kbr_ram_damage(s->node[i].tb->dir, path, at, 1);
	sim_trace(s, "rot", sim_at(i, p), at, err);
	s->node[i].lost = true;
	s->rotten = i + 1;
	s->rots += !err;
}

/* The broker's report, if it has applied the leader epoch that has no leader */
static void sim_outage_note(struct sim *s, unsigned int i, unsigned int p)
{
	struct kbr_partition *part = s->node[i].replica[p].part;
	struct kbr_partition_tail tail;
	struct kbd_log log;

	if (!sim_is_current(s, i, p) || kbr_partition_leader_epoch(part) != s->part[p].tails_epoch)
		return;
	kbr_partition_get_tail(part, &tail);
	sim_trace(s, "tail", sim_at(i, p), tail.epoch, tail.end);
	log = (struct kbd_log) { { tail.epoch, tail.end }, min(kbr_partition_hw(part), tail.end) };
	while (log.epochs < KBD_EARLIER_EPOCHS && kbr_partition_step_back(part, &tail))
		log.earlier[log.epochs++] = (struct kbd_tail) { tail.epoch, tail.end };
	kbd_tails_set(&s->part[p].tails, i + 1, s->node[i].joined, &log);
}

bool sim_outage_report(struct sim *s, unsigned int i)
{
	struct kbd_set awaited, needed;
	bool unclean, some = false;
	unsigned int p;
	s32 id;

	for (p = 0; p < s->logs; p++) {
		struct sim_part *part = &s->part[p];

		if (!kbd_partition_waits(&part->decided, &s->brokers))
			continue;
		if (part->tails_epoch != part->decided.leader_epoch)
			part->tails.from.count = 0;
		part->tails_epoch = part->decided.leader_epoch;
		sim_outage_note(s, i, p);
		id = kbd_partition_choose(&part->decided, &s->brokers, &part->tails, &awaited, &unclean);
		kbd_partition_needs(&part->decided, &s->brokers, &part->tails, &needed);
		if (needed.count && s->bug != SIM_BUG_LONE_LOG)
			continue;
		/* The time for the other reports may be over at any moment. */
		if (awaited.count && sim_outage_below(s, 4))
			continue;
		some |= kbd_partition_appoint(&part->decided, &s->brokers, id, unclean);
		sim_trace(s, "appoint", sim_at(id - 1, p), awaited.count, unclean);
	}
	return some;
}
