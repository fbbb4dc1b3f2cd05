// SPDX-License-Identifier: GPL-2.0-only
/* The time by which a broker's records expire; see expiry.h. */
#include <linux/kernel.h>
#include <linux/math64.h>
#include <linux/mm.h>
#include <linux/printk.h>

#include "base/clock.h"
#include "base/expiry_clock.h"
#include "broker/broker.h"
#include "broker/broker_checkpoint.h"
#include "broker/expiry.h"
#include "storage/checkpoint.h"
#include "storage/file.h"

/* While retention distrusts a wall-clock jump, this file stores how far the clock is ahead, and until when. */
#define KBR_CLOCK_FILE		".clock"
#define KBR_CLOCK_FORMAT	"version=1\nahead.ms=%lld\nbelieved.at.ms=%lld\n"
#define KBR_CLOCK_BYTES_MAX	4096
/* This file stores struct kbr_clock_jumps, and exists from the first jump on. */
#define KBR_JUMPS_FILE		".clock-jumps"

static void kbr_expiry_load_jumps(struct kbr_broker *broker)
{
	char *text;

	if (kbr_checkpoint_read(broker->dir, KBR_JUMPS_FILE, KBR_CLOCK_BYTES_MAX, &text, NULL))
		return;
	kbr_clock_jumps_parse(&broker->env.jumps, text);
	kvfree(text);
}

static int kbr_expiry_save_jumps(struct kbr_broker *broker)
{
	char *text;
	int err;

	if (!broker->jumps_unsaved)
		return 0;
	text = kmalloc(KBR_CLOCK_JUMPS_TEXT, GFP_KERNEL);
	if (!text)
		return -ENOMEM;
	err = kbr_checkpoint_replace(broker->dir, KBR_JUMPS_FILE, text,
				     kbr_clock_jumps_print(&broker->env.jumps, text));
	kfree(text);
	broker->jumps_unsaved = err;
	return err;
}

static void kbr_expiry_note_jump(struct kbr_broker *broker, s64 now_ms, s64 jump_ms)
{
	if (abs(jump_ms) < KBR_CLOCK_JUMP_MS)
		return;
	kbr_clock_jumps_note(&broker->env.jumps, now_ms, jump_ms);
	broker->jumps_unsaved = true;
}

void kbr_expiry_start(struct kbr_broker *broker)
{
	s64 last_ms = kbr_dir_mtime_ms(broker->dir, KBR_RECOVERY_CHECKPOINT) ?: kbr_clock_now_ms();
	s64 jumped_ms = kbr_dir_mtime_ms(broker->dir, KBR_CLOCK_FILE);
	s64 now_ms = kbr_clock_now_ms(), boot_ms = kbr_clock_boot_ms();
	long long ahead_ms = 0, believed_ms = 0;
	char *text;

	/* If the checkpoint's mtime is not from the day after the last clock jump, use the clock file's mtime. */
	if (jumped_ms && (last_ms < jumped_ms || last_ms - jumped_ms > KBR_CLOCK_DOUBT_MS))
		last_ms = jumped_ms;
	if (!kbr_checkpoint_read(broker->dir, KBR_CLOCK_FILE, KBR_CLOCK_BYTES_MAX, &text, NULL)) {
		if (sscanf(text, KBR_CLOCK_FORMAT, &ahead_ms, &believed_ms) != 2 ||
		    ahead_ms < -KBR_CLOCK_MS_MAX)
			ahead_ms = 0;
		kvfree(text);
	}
	kbr_expiry_clock_init(&broker->expiry, last_ms, boot_ms, ahead_ms, believed_ms - last_ms);
	kbr_expiry_clock_read(&broker->expiry, now_ms, boot_ms);
	kbr_expiry_load_jumps(broker);
	/*
	 * The time since the last run counts as downtime. But if the clock was behind then (ahead_ms < 0), up to that
	 * much of it counts as a forward jump.
	 */
	kbr_expiry_note_jump(broker, now_ms, min(now_ms - last_ms, ahead_ms < 0 ? -ahead_ms : 0));
	atomic64_set(&broker->peer_clock_ms, S64_MAX);
	/* Compare with other brokers for a limited time, or one slow clock would block retention forever. */
	broker->compare_until_ms = boot_ms + KBR_CLOCK_DOUBT_MS;
	if (now_ms - last_ms >= KBR_CLOCK_JUMP_MS)
		pr_info("%s: the broker was down for %lld seconds according to the clock; in case the clock is wrong, old records are deleted up to a day late\n",
			broker->name, div_s64(now_ms - last_ms, MSEC_PER_SEC));
}

/* Write the clock file while a jump is distrusted, else remove it. A failure leaves @unsaved set for a retry. */
static void kbr_expiry_save(struct kbr_broker *broker)
{
	struct kbr_expiry_clock *clock = &broker->expiry;
	char text[128];
	size_t len;
	int err;

	if (clock->until_ms) {
		len = scnprintf(text, sizeof(text), KBR_CLOCK_FORMAT,
				(long long)(clock->seen_ms - clock->believed_ms),
				(long long)(clock->seen_ms + clock->until_ms));
		err = kbr_checkpoint_replace(broker->dir, KBR_CLOCK_FILE, text, len);
	} else {
		/* Without the clock file, the next start uses the checkpoints' mtime, so refresh them first. */
		err = kbr_broker_save_offsets(broker) ?:
		      kbr_dir_unlink(broker->dir, KBR_CLOCK_FILE);
	}
	if (!err || err == -ENOENT)
		clock->unsaved = false;
}

void kbr_expiry_hear(struct kbr_broker *broker, s64 now_ms)
{
	s64 boot_ms = kbr_clock_boot_ms(), earliest = atomic64_read(&broker->peer_clock_ms);

	if (now_ms < 0 || now_ms > KBR_CLOCK_MS_MAX || boot_ms >= broker->compare_until_ms)
		return;
	while (now_ms - boot_ms < earliest &&
	       !atomic64_try_cmpxchg(&broker->peer_clock_ms, &earliest, now_ms - boot_ms))
		;
}

/* Compare the clock with the other brokers' clocks. Return by how many ms the expiry time moves back. */
static s64 kbr_expiry_compare(struct kbr_broker *broker)
{
	s64 ahead_ms, other_ms = atomic64_xchg(&broker->peer_clock_ms, S64_MAX);

	if (other_ms == S64_MAX)
		return 0;
	ahead_ms = broker->expiry.seen_ms - other_ms;
	if (ahead_ms >= KBR_CLOCK_JUMP_MS)
		pr_warn_ratelimited("%s: the clock is %lld seconds ahead of another broker's; if it is wrong, correct it within a day, before old records are deleted\n",
				    broker->name, div_s64(ahead_ms, MSEC_PER_SEC));
	return kbr_expiry_clock_compare(&broker->expiry, other_ms, kbr_clock_boot_ms());
}

s64 kbr_expiry_now_ms(struct kbr_broker *broker)
{
	struct kbr_expiry_clock *clock = &broker->expiry;
	s64 until_ms = clock->until_ms, seen_ms = clock->seen_ms;
	s64 wall_ms = kbr_clock_now_ms();
	s64 now_ms = kbr_expiry_clock_read(clock, wall_ms, kbr_clock_boot_ms());

	kbr_expiry_note_jump(broker, wall_ms, clock->seen_ms - seen_ms);
	if (clock->until_ms > until_ms && clock->seen_ms > max(seen_ms, clock->believed_ms))
		pr_warn("%s: the clock jumped ahead by %lld seconds; if it is wrong, correct it within a day, before old records are deleted\n",
			broker->name, div_s64(clock->seen_ms - seen_ms, MSEC_PER_SEC));
	now_ms -= kbr_expiry_compare(broker);
	WRITE_ONCE(broker->latest_ms, now_ms + abs(clock->seen_ms - clock->believed_ms));
	/* Save the jumps first: once the clock file is updated, a start could no longer detect the last jump. */
	if (!kbr_expiry_save_jumps(broker) && unlikely(clock->unsaved))
		kbr_expiry_save(broker);
	return now_ms;
}
