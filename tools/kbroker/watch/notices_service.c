// SPDX-License-Identifier: GPL-2.0-or-later
/* Findings about this node's disk and listeners, from the probes and from the kernel's state. */
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "watch/watch.h"

/* Add @notice about this node. Its command is the status, which has the table of the probes. */
static void put(struct kb_watch *watch, struct kb_notice notice)
{
	notice.node = watch->now.broker.id;
	notice.no_remedy = !notice.command;
	if (!notice.command)
		notice.command = kb_notice_command("broker status --check");
	kb_notices_put(&watch->notices, &notice);
}

/* This evidence needs no right to write to the disk. Return: the error, or NULL. */
static const char *observed_disk_error(const struct kb_snap *now)
{
	if (now->broker.frozen)
		return "the file system is frozen";
	if (now->broker.sync_age_ms >= KT_PROBE_MS)
		return "a synced write does not end";
	/* XFS also lacks inodes when it is merely full. */
	if (now->disk.no_inodes && now->disk.free > now->disk.size / 100)
		return "no inodes are left";
	return NULL;
}

static bool is_visible(const char *root, const char *dir)
{
	char *path = kb_asprintf("%s%s/meta.properties", root, dir);
	bool visible = !access(path, F_OK);

	free(path);
	return visible;
}

/* A mount namespace alone is no evidence, because "ip netns exec" also makes one. */
static bool is_sandboxed(const char *dir)
{
	struct stat own, init;
	struct statvfs fs;

	if (stat("/proc/self/ns/mnt", &own))
		return false;
	/* Only a sandbox keeps root from looking at process 1. */
	if (stat("/proc/1/ns/mnt", &init))
		return !geteuid();
	if (own.st_ino == init.st_ino)
		return false;
	if (!is_visible("", dir))
		return is_visible("/proc/1/root", dir);
	return !statvfs(dir, &fs) && (fs.f_flag & ST_RDONLY);
}

/* Return: whether there is a finding. */
static bool check_disk(struct kb_watch *watch)
{
	const struct kb_probe *probe = &watch->probes.of[KB_PROBE_DISK];
	struct kb_notice notice = { KB_NOTICE_PROBLEM, .kind = "disk_failed" };
	const struct kt_try *try = probe->done.list;
	enum kt_outcome outcome = probe->done.count ? try->outcome : KT_TRY_SKIPPED;
	const struct kb_snap *now = &watch->now;

	/* A write that has succeeded since the snapshot refutes it. */
	if (outcome == KT_TRY_OK && !probe->running && probe->began_ms >= now->mono_ms)
		return false;
	notice.error = kb_snap_is_probed(now) ? NULL : observed_disk_error(now);
	if (!notice.error && outcome == KT_TRY_HIDDEN && !probe->has_passed &&
	    is_sandboxed(now->broker.dir)) {
		notice.level = KB_NOTICE_WARNING;
		notice.kind = "disk_unprobed";
	}
	if (!notice.error && (outcome == KT_TRY_FAILED || outcome == KT_TRY_HIDDEN))
		notice.error = try->why;
	if (!notice.error)
		return false;
	notice.probe = kb_probe_name(KB_PROBE_DISK);
	notice.text = kb_asprintf("The disk check fails in %s: %s.", now->broker.dir, notice.error);
	put(watch, notice);
	return true;
}

/* This must not fail a check: a restart would lose the only copy, which is in memory. */
static void check_metadata(struct kb_watch *watch)
{
	const struct kb_probe *probe = &watch->probes.of[KB_PROBE_DISK];

	if (!probe->no_metadata || probe->done.list[0].outcome == KT_TRY_HIDDEN)
		return;
	put(watch, (struct kb_notice){
		KB_NOTICE_ERROR,
		kb_asprintf("The metadata log in %s is missing. %s", watch->now.broker.dir,
			    "Do not stop the broker: it restores the log once it can write there."),
		kb_strdup("journalctl -e -k"), "metadata_missing",
	});
}

static void put_listener(struct kb_watch *watch, char *text, const char *error)
{
	put(watch, (struct kb_notice){
		KB_NOTICE_PROBLEM, text,
		watch->now.cluster.member ? kb_notice_command("cluster start") : NULL,
		"listener_failed", .probe = kb_probe_name(KB_PROBE_LISTENERS), .error = error,
	});
}

static bool is_open(const struct kb_snap *now, uint32_t id)
{
	size_t i;

	for (i = 0; i < now->listeners_count; i++)
		if (now->listeners[i].id == id)
			return !now->listeners[i].closed;
	return false;
}

/* Return: whether there is a finding. */
static bool check_listeners(struct kb_watch *watch)
{
	const struct kb_tries *done = &watch->probes.of[KB_PROBE_LISTENERS].done;
	const struct kb_snap_listener *list = watch->now.listeners;
	size_t before = watch->notices.count, i;
	const struct kt_try *try;

	for (i = 0; i < watch->now.listeners_count; i++)
		if (list[i].closed)
			put_listener(watch, kb_asprintf("Listener %s is closed: %s.",
							list[i].address, list[i].closed),
				     list[i].closed);
	for (try = done->list; try < done->list + done->count; try++) {
		if (try->outcome != KT_TRY_FAILED)
			continue;
		if (!*try->name)
			put_listener(watch, kb_asprintf("The listener check fails: %s.", try->why),
				     try->why);
		else if (is_open(&watch->now, try->id))
			put_listener(watch, kb_asprintf("Listener %s fails: %s.", try->name,
							try->why), try->why);
	}
	return watch->notices.count > before;
}

static void check_late(struct kb_watch *watch, enum kb_probe_kind kind)
{
	const char *name = kb_probe_name(kind);

	if (watch->probes.of[kind].running)
		put(watch, (struct kb_notice){
			KB_NOTICE_WARNING, kb_asprintf("The %s check takes over a second.", name),
			.kind = "probe_late", .probe = name,
		});
}

void kb_notices_find_service(struct kb_watch *watch)
{
	if (!check_disk(watch))
		check_late(watch, KB_PROBE_DISK);
	check_metadata(watch);
	if (!check_listeners(watch))
		check_late(watch, KB_PROBE_LISTENERS);
}
