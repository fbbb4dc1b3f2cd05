// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The judge of health. Each finding suggests a command, which fixes it if there is only one way
 * to do so, and shows more if there is a choice.
 *
 * People paste these commands into a root shell, so no name may add words to them: group
 * names are whatever a client has sent.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "cli/served.h"
#include "cluster/listeners_status.h"
#include "cluster/redundancy.h"
#include "codec/dead_letter.h"
#include "groups/holding.h"
#include "groups/queue.h"
#include "host/pause_note.h"
#include "host/unit.h"
#include "kbroker.h"
#include "watch/exposed.h"
#include "watch/watch.h"

/* Topics and groups that are named; the others are counted */
#define NAMED_MAX	10
/* A group that is behind by less than this is only busy */
#define LAG_MS		60000
/* A group without members for longer than this was given up */
#define GROUP_AGE_MS	(24 * 3600 * 1000LL)
/* A transaction that is open for longer was not ended by its time-out, which is at most 15 minutes by default */
#define TXN_MS		(16 * 60000LL)
/* A group's loss of unread records is an error for so long */
#define OVERTAKEN_MS	(24 * 3600 * 1000LL)
/* A mirror's loss is news for so long */
#define LOSS_MS		(7 * 24 * 3600 * 1000LL)
/* A failed append or .pipe is an error for so long, and then a warning */
#define APPEND_ERROR_MS		(5 * 60000LL)
#define APPEND_WARNING_MS	(24 * 3600 * 1000LL)
/* A memory limit that was reached is an error for so long, and then a warning */
#define LIMIT_ERROR_MS		(5 * 60000LL)
#define LIMIT_WARNING_MS	(3600 * 1000LL)
/* Free space of a disk, in per cent */
#define FREE_WARNING	10
#define FREE_ERROR	3
/* A disk with fewer free bytes is full. */
#define FREE_MIN	(1 << 20)

#define KERNEL_LOG	"journalctl -k -g kbroker:"

static void put(struct kb_watch *watch, int32_t node, const char *kind, enum kb_notice_level level,
		char *command, const char *fmt, ...) kb_printf(6, 7);

/* Add a finding about @node, or about no single node if that is -1. The list frees @command. */
static void put(struct kb_watch *watch, int32_t node, const char *kind, enum kb_notice_level level,
		char *command, const char *fmt, ...)
{
	struct kb_notice notice = { level, NULL, command, kind, node };
	va_list ap;

	va_start(ap, fmt);
	if (vasprintf(&notice.text, fmt, ap) < 0)
		abort();
	va_end(ap);
	kb_served_trim(notice.text);
	kb_notices_put(&watch->notices, &notice);
}

static int32_t own_node(const struct kb_watch *watch)
{
	return watch->now.broker.name ? watch->now.broker.id : -1;
}

/* Add a finding about this node. */
#define add(watch, ...) ({ struct kb_watch *w = (watch); put(w, own_node(w), __VA_ARGS__); })

/* @text as one word of a shell; NULL if it has characters that a terminal or a shell may take amiss */
static char *shell_word(const char *text)
{
	static const char plain[] =
		"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._/:@%+=,-";
	const unsigned char *p;

	for (p = (const unsigned char *)text; *p; p++)
		if (*p < 0x20 || *p == '\'' || *p >= 0x7f)
			return NULL;
	/* an option, not a name */
	if (!*text || *text == '-')
		return NULL;
	return kb_asprintf(text[strspn(text, plain)] ? "'%s'" : "%s", text);
}

static char *kbroker(const char *fmt, ...) kb_printf(1, 2);

/* "kbroker ..." for the broker that is watched */
static char *kbroker(const char *fmt, ...)
{
	char *rest, *netns = kb.netns ? shell_word(kb.netns) : NULL, *whole;
	char *broker = kb.broker ? shell_word(kb.broker) : NULL;
	va_list ap;

	va_start(ap, fmt);
	if (vasprintf(&rest, fmt, ap) < 0)
		abort();
	va_end(ap);
	whole = kb_asprintf("%s%s%s%s%s %s", kb.via ?: "kbroker", netns ? " --netns " : "",
			    netns ?: "", broker ? " --broker " : "", broker ? broker : "", rest);
	free(rest);
	free(netns);
	free(broker);
	return whole;
}

char *kb_notice_command(const char *words)
{
	return kbroker("%s", words);
}

/* @fmt has one %s for @name; @instead is for a name that can't be on a command line */
static char *kbroker_about(const char *fmt, const char *name, const char *instead)
{
	char *word = shell_word(name), *rest, *command;

	if (!word)
		return kbroker("%s", instead);
	rest = kb_asprintf(fmt, word);
	command = kbroker("%s", rest);
	free(rest);
	free(word);
	return command;
}

static const char *plural(size_t n)
{
	return n == 1 ? "" : "s";
}

/* ---- the broker ---- */

static char *start_command(const struct kb_watch *watch)
{
	if (kb_pause_is_noted())
		return kbroker("broker restart");
	if (watch->last_member)
		return kbroker("cluster start");
	/* Only a restart of kbroker-serve brings up its broker with the listeners. */
	if (kb_is_served())
		return kb_strdup(KERNEL_LOG);
	if (kb_start_hint(NULL))
		return kbroker("broker start");
	return kbroker_about("broker start --dir %s", watch->last_dir ? watch->last_dir : "/var/lib/kbroker",
			     "broker start --help");
}

/* false: there is nothing more to look at */
static bool check_broker(struct kb_watch *watch)
{
	const struct kb_snap *now = &watch->now;

	if (now->error == -ENOENT)
		add(watch, "broker_down", KB_NOTICE_PROBLEM, start_command(watch),
		    "The kbroker module is not loaded.");
	else if (now->error)
		add(watch, "broker_unreadable", KB_NOTICE_PROBLEM, kbroker("broker list"),
		    "Cannot read the broker's state: %s.", now->reason);
	else if (!now->broker.name)
		add(watch, "broker_down", KB_NOTICE_PROBLEM, start_command(watch),
		    "No broker is running.");
	else if (now->broker.state == KBROKER_BROKER_STATE_STARTING)
		add(watch, "broker_starting", KB_NOTICE_WARNING, kbroker("op list"),
		    "Broker %s is starting.", now->broker.name);
	else if (now->broker.state == KBROKER_BROKER_STATE_STOPPING)
		add(watch, "broker_stopping", KB_NOTICE_WARNING, kbroker("op list"),
		    "Broker %s is stopping.", now->broker.name);
	else if (now->broker.state != KBROKER_BROKER_STATE_RUNNING)
		add(watch, "broker_down", KB_NOTICE_PROBLEM, kb_strdup(KERNEL_LOG),
		    "Broker %s is not running.", now->broker.name);
	else
		return true;
	return false;
}

static void check_shortages(struct kb_watch *watch)
{
	const struct kb_snap_broker *broker = &watch->now.broker;
	char span[24];
	size_t i;

	for (i = 0; i < broker->shortages_count; i++) {
		const struct kb_snap_shortage *one = &broker->shortages[i];

		if (one->age_ms > LIMIT_WARNING_MS)
			continue;
		kb_notices_put(&watch->notices, &(struct kb_notice){
			one->age_ms > LIMIT_ERROR_MS ? KB_NOTICE_WARNING : KB_NOTICE_ERROR,
			kb_asprintf("Clients reached the limit %s %s ago. %s", one->config,
				    kb_human_span(one->age_ms, span),
				    "Further requests are refused: raise the limit, or reduce usage."),
			kbroker("broker describe --configs"), "limit_reached", broker->id,
			.config = one->config,
		});
	}
}

/* ---- tokens and certificates ---- */

static void check_tokens(struct kb_watch *watch)
{
	const struct kt_token_health *tokens = &watch->now.tokens;
	bool stale = tokens->trouble == KT_TOKENS_STALE;

	if (tokens->trouble)
		add(watch, stale ? "token_keys_stale" : "tokens_unusable",
		    stale ? KB_NOTICE_WARNING : KB_NOTICE_PROBLEM,
		    kb_strdup("journalctl -e -u kbroker-tokend"),
		    "%s: %s.", kt_token_health_effect(tokens), tokens->why);
}

static void check_expiries(struct kb_watch *watch)
{
	const struct kb_snap *now = &watch->now;
	int node = now->cluster.member ? now->broker.id : -1;
	char text[KT_EXPIRY_TEXT_SIZE];
	enum kt_expiry_state state;
	size_t i;

	for (i = 0; i < now->expiries.count; i++) {
		state = kt_expiries_judge(&now->expiries, i, node, text);
		if (state != KT_VALID)
			add(watch, kt_expiry_state_name(state),
			    state >= KT_EXPIRED ? KB_NOTICE_PROBLEM : KB_NOTICE_WARNING,
			    kbroker("broker status --check"), "%s", text);
	}
}

/* ---- the disk ---- */

static const struct kb_snap_topic *largest_topic(const struct kb_snap *now)
{
	const struct kb_snap_topic *largest = NULL;
	size_t i;

	for (i = 0; i < now->topics_count; i++)
		if (!now->topics[i].internal && (!largest || now->topics[i].bytes > largest->bytes))
			largest = &now->topics[i];
	return largest;
}

static bool is_full(const struct kb_watch *watch)
{
	const struct kb_tries *tries = &watch->probes.of[KB_PROBE_DISK].done;
	const struct kb_snap *now = &watch->now;

	return now->cluster.disk_full || (now->disk.sized && now->disk.free < FREE_MIN) ||
	       (tries->count && tries->list[0].outcome == KT_TRY_FULL);
}

static const char *space_remedy(const struct kb_snap_topic *topic)
{
	if (topic->report.group && !topic->remote.tiered)
		return "It keeps old records for a group: " KB_HOLD_REMEDY;
	if (!topic->remote.tiered || topic->copy_disabled)
		return "Lower its retention.ms or retention.bytes; "
		       "a partition with one segment (see segment.bytes) is freed only as a whole";
	if (topic->remote.lag_bytes > topic->bytes / 2)
		return "Most of that is not uploaded yet: check the remote storage and its service";
	return "Lower its local.retention.ms or local.retention.bytes";
}

static void check_space(struct kb_watch *watch)
{
	const struct kb_snap_disk *disk = &watch->now.disk;
	const struct kb_snap_topic *largest = largest_topic(&watch->now);
	bool full = is_full(watch);
	const char *kind = full ? "disk_full" : "disk_low";
	char free_text[16], size[16];
	enum kb_notice_level level;

	if (!full && (!disk->sized || disk->free >= disk->size / 100 * FREE_WARNING))
		return;
	level = full ? KB_NOTICE_PROBLEM :
		disk->free < disk->size / 100 * FREE_ERROR ? KB_NOTICE_ERROR : KB_NOTICE_WARNING;
	kb_human_bytes(disk->free, free_text);
	if (largest && largest->bytes > disk->size / 10)
		add(watch, kind, level,
		    kbroker_about("topic describe %s --configs", largest->name, "topic list"),
		    "%s has %s left, and topic %s uses %s. %s.",
		    disk->device, free_text, largest->name, kb_human_bytes(largest->bytes, size),
		    space_remedy(largest));
	else
		add(watch, kind, level, kbroker("topic list --deleted"),
		    "%s has %s left. This command shows the space that deleted topics still use.",
		    disk->device, free_text);
}

static void check_syncs(struct kb_watch *watch, const struct kb_snap *before)
{
	const struct kb_snap_broker *broker = &watch->now.broker;
	bool new = before->broker.name && broker->sync_errors > before->broker.sync_errors;

	if (broker->sync_errors)
		add(watch, "sync_failed", new ? KB_NOTICE_ERROR : KB_NOTICE_WARNING,
		    kb_strdup(KERNEL_LOG),
		    "%" PRIu64 " sync%s of %s failed since the broker was started: the disk may be failing.",
		    broker->sync_errors, plural(broker->sync_errors), watch->now.disk.device);
}

/* ---- partitions ---- */

static char *log_check_command(const struct kb_snap *now, const struct kb_snap_part *part)
{
	const char *topic = now->topics[part->topic].name;
	char *path = kb_asprintf("%s/%s-%" PRId32, now->broker.dir, topic, part->index);
	char *command = kbroker_about("log check %s", path, "partition list");

	free(path);
	return command;
}

/* A new partition is offline until its log is open, which must not fail a check. */
static enum kb_notice_level level_of_broken(const struct kb_snap_part *parts, size_t count)
{
	while (count--)
		if (kb_snap_has_failed(&parts[count]))
			return KB_NOTICE_PROBLEM;
	return KB_NOTICE_ERROR;
}

static void say_broken(struct kb_watch *watch, const struct kb_snap_topic *topic)
{
	const struct kb_snap_part *part = &watch->now.parts[topic->first];
	enum kb_notice_level level = level_of_broken(part, topic->count);
	char *command, more[64] = "";

	while (!kb_snap_is_broken(part))
		part++;
	if (topic->broken > 1)
		snprintf(more, sizeof(more), ", and so are %zu more of its partitions", topic->broken - 1);
	if (part->state == KBROKER_PARTITION_STATE_REPAIRING) {
		add(watch, "partition_failed", level, kb_strdup(KERNEL_LOG),
		    "%s/%" PRId32 " is being repaired after a failed sync of the disk%s.", topic->name, part->index,
		    more);
		return;
	}
	command = log_check_command(&watch->now, part);
	if (part->damaged >= 0)
		add(watch, "partition_failed", level, command,
		    "%s/%" PRId32 " is corrupt from offset %" PRId64 " on%s.",
		    topic->name, part->index, part->damaged, more);
	else
		add(watch, "partition_failed", level, command,
		    "%s/%" PRId32 " is offline%s%s%s.", topic->name, part->index,
		    part->error ? ": " : "", part->error ? strerror((int)part->error) : "", more);
}

static void check_broken(struct kb_watch *watch)
{
	const struct kb_snap *now = &watch->now;
	size_t i, topics = 0;

	for (i = 0; i < now->topics_count; i++)
		if (now->topics[i].broken && topics++ < NAMED_MAX)
			say_broken(watch, &now->topics[i]);
	if (topics > NAMED_MAX)
		add(watch, "partition_failed", level_of_broken(now->parts, now->parts_count),
		    kbroker("partition list"),
		    "%zu more topics have partitions that cannot be used.", topics - NAMED_MAX);
}

/* These partitions go on, in spite of damage or a loss. */
static void check_flaws(struct kb_watch *watch)
{
	const struct kb_snap *now = &watch->now;
	size_t flawed = 0, i;

	for (i = 0; i < now->parts_count; i++) {
		const struct kb_snap_part *part = &now->parts[i];
		const char *topic = now->topics[part->topic].name;

		if ((part->damaged < 0 && part->lost_from < 0) || kb_snap_is_broken(part) ||
		    flawed++ >= NAMED_MAX)
			continue;
		if (part->damaged >= 0)
			add(watch, "log_damaged", KB_NOTICE_ERROR, log_check_command(now, part),
			    "%s/%" PRId32 " is corrupt at offset %" PRId64 ", but accepts records.",
			    topic, part->index, part->damaged);
		else
			add(watch, "records_lost", KB_NOTICE_WARNING, kb_strdup(KERNEL_LOG),
			    "%s/%" PRId32 " has lost records at offset %" PRId64
			    ", which may have been acknowledged.",
			    topic, part->index, part->lost_from);
	}
	if (flawed > NAMED_MAX)
		add(watch, "log_damaged", KB_NOTICE_WARNING, kb_strdup(KERNEL_LOG),
		    "%zu partitions in all are corrupt or have lost records.", flawed);
}

static void check_appends(struct kb_watch *watch)
{
	const struct kb_snap_part *last = NULL;
	const struct kb_snap *now = &watch->now;
	char span[24], more[64] = "";
	size_t failed = 0, i;
	bool full;

	for (i = 0; i < now->parts_count; i++) {
		const struct kb_snap_part *part = &now->parts[i];

		if (!part->append_error || part->append_error_age_ms > APPEND_WARNING_MS ||
		    kb_snap_is_broken(part))
			continue;
		if (!failed++ || part->append_error_age_ms < last->append_error_age_ms)
			last = part;
	}
	if (!last)
		return;
	if (failed > 1)
		snprintf(more, sizeof(more), " Appends failed in %zu partitions.", failed);
	full = last->append_error == ENOSPC;
	add(watch, "append_failed",
	    last->append_error_age_ms > APPEND_ERROR_MS ? KB_NOTICE_WARNING : KB_NOTICE_ERROR,
	    kb_strdup(full ? "df -h --output=target,avail,iavail" : "journalctl -e -k"),
	    "An append to %s/%" PRId32 " failed %s ago: %s.%s", now->topics[last->topic].name,
	    last->index, kb_human_span(last->append_error_age_ms, span),
	    full && now->disk.no_inodes ? "the file system has no inodes left" :
	    strerror((int)last->append_error), more);
}

/* ---- losses that writers can miss ---- */

static void check_pipes(struct kb_watch *watch)
{
	const struct kb_snap *now = &watch->now;
	size_t i, failed = 0;
	char span[24];

	for (i = 0; i < now->topics_count; i++) {
		const struct kb_snap_topic *topic = &now->topics[i];

		if (!topic->pipe_error || topic->pipe_age_ms > APPEND_WARNING_MS ||
		    failed++ >= NAMED_MAX)
			continue;
		add(watch, "pipe_failed",
		    topic->pipe_age_ms > APPEND_ERROR_MS ? KB_NOTICE_WARNING : KB_NOTICE_ERROR,
		    kb_strdup(KERNEL_LOG), "A device of topic %s failed %s ago: %s. %s %s",
		    topic->name, kb_human_span(topic->pipe_age_ms, span),
		    kb_errno_cause(-(int)topic->pipe_error),
		    "Its last records may be missing: write them again.",
		    "A shell ignores a failed close(), but cp and tee report it.");
	}
	if (failed > NAMED_MAX)
		add(watch, "pipe_failed", KB_NOTICE_WARNING, kb_strdup(KERNEL_LOG),
		    "A device has failed in %zu more topics.", failed - NAMED_MAX);
}

/* ---- the cluster ---- */

static void check_membership(struct kb_watch *watch)
{
	const struct kb_snap_cluster *cluster = &watch->now.cluster;

	if (!cluster->daemon)
		add(watch, "daemon_silent", KB_NOTICE_PROBLEM, kbroker("cluster start"),
		    "This node's daemon, kbrokerd, is not running: its broker cannot lead partitions.");
	else if (cluster->state != KBROKER_CLUSTER_STATE_ACTIVE)
		add(watch, "broker_down", KB_NOTICE_PROBLEM, kbroker("cluster status"),
		    "This broker has no session with the controller: it cannot lead partitions.");
	else if (cluster->controller_lost)
		put(watch, -1, "no_controller", KB_NOTICE_PROBLEM, kbroker("cluster status"),
		    "This node's daemon cannot reach a controller: the node is cut off, or most of the cluster's daemons are missing. If they are permanently lost, see 'kbroker cluster rescue'.");
}

static void check_peers(struct kb_watch *watch)
{
	const struct kb_snap *now = &watch->now;
	size_t i;

	for (i = 0; i < now->peers_count; i++) {
		const struct kb_snap_peer *peer = &now->peers[i];

		if (peer->id == now->broker.id)
			continue;
		/* the command is for another machine, where the broker may have another name */
		if (peer->fenced)
			put(watch, peer->id, "broker_down", KB_NOTICE_PROBLEM,
			    kb_strdup("kbroker cluster start"),
			    "Broker %" PRId32 " (%s) does not respond; %zu of %zu replicas %s behind. Run this there.",
			    peer->id, peer->address, peer->behind, peer->replicas, peer->behind == 1 ? "is" : "are");
		else if (peer->behind)
			put(watch, peer->id, "under_replicated", KB_NOTICE_WARNING,
			    kbroker("cluster status"),
			    "Broker %" PRId32 " (%s) is behind: %zu of its %zu replicas %s not in sync.", peer->id,
			    peer->address, peer->behind, peer->replicas, peer->behind == 1 ? "is" : "are");
	}
}

static void check_replicas(struct kb_watch *watch)
{
	const struct kb_snap_part *leaderless = NULL, *refusing = NULL;
	size_t without = 0, refuse = 0, i;
	const struct kb_snap *now = &watch->now;

	for (i = 0; i < now->parts_count; i++) {
		const struct kb_snap_part *part = &now->parts[i];

		if (part->leader < 0)
			leaderless = without++ ? leaderless : part;
		else if (kb_snap_in_sync(part) < part->min_isr)
			refusing = refuse++ ? refusing : part;
	}
	if (leaderless)
		put(watch, -1, "leaderless", KB_NOTICE_PROBLEM, kbroker("cluster status"),
		    "%zu partition%s no leader, for example %s/%" PRId32 ": nobody can write to or read from it.",
		    without, without == 1 ? " has" : "s have", now->topics[leaderless->topic].name, leaderless->index);
	if (refusing)
		put(watch, -1, "read_only", KB_NOTICE_PROBLEM, kbroker("cluster status"),
		    "%zu partition%s writes with acks=all, for example %s/%" PRId32
		    ": fewer replicas are in sync than min.insync.replicas requires.",
		    refuse, refuse == 1 ? " refuses" : "s refuse", now->topics[refusing->topic].name, refusing->index);
}

/* The controller knows neither the options that select this broker, nor kbroker-serve. */
static char *controller_command(const struct kb_watch *watch, const struct kb_finding *found)
{
	const char *words = kb_served_words(found->command);
	bool is_here = found->node < 0 || (kb.via && found->node == own_node(watch));

	return words && is_here ? kbroker("%s", words) : kb_strdup(found->command);
}

static void merge_controller(struct kb_watch *watch)
{
	struct kb_notices all = { 0 };
	struct kb_finding found;
	size_t pos = 0;

	while (kb_health_next_finding(&watch->now.health, &pos, &found)) {
		bool remedy = *found.command;

		kb_notices_put(&all, &(struct kb_notice){
			.level = found.problem ? KB_NOTICE_PROBLEM : KB_NOTICE_WARNING,
			.text = kb_strdup(found.text),
			.command = remedy ? controller_command(watch, &found) :
					    kbroker("cluster status"),
			.kind = kb_finding_name(found.kind),
			.node = found.node,
			.on_node = remedy && found.node >= 0,
			.no_remedy = !remedy,
			.probe = *found.probe ? found.probe : NULL,
			.error = *found.error ? found.error : NULL,
		});
	}
	if (watch->now.members.data)
		kb_status_warn_listeners(&all, &watch->now.members.msg);
	kb_notices_merge(&watch->notices, &all);
}

static void check_asides(struct kb_watch *watch)
{
	const struct kb_snap *now = &watch->now;
	size_t i;

	for (i = 0; i < now->asides_count && i < NAMED_MAX; i++) {
		const struct kb_snap_aside *aside = &now->asides[i];
		char *word = shell_word(aside->topic);

		add(watch, "records_set_aside", KB_NOTICE_WARNING,
		    word ? kbroker("topic undelete %s --partition %" PRIu32 " --as %.200s-%" PRIu32 "-rescued", word,
				   aside->partition, word, aside->partition) : kbroker("topic list --deleted"),
		    "Partition %s/%" PRIu32 " may lack records that were acknowledged. %s %s",
		    aside->topic, aside->partition,
		    "This broker has set aside its copy until you run 'kbroker topic discard'.",
		    "Check whether the partition has them again before you produce any of them.");
		free(word);
	}
	if (now->asides_count > NAMED_MAX)
		add(watch, "records_set_aside", KB_NOTICE_WARNING, kbroker("topic list --deleted"),
		    "This broker has set aside such records %zu more times.", now->asides_count - NAMED_MAX);
	if (now->strays)
		add(watch, "stray_directories", KB_NOTICE_WARNING, kbroker("topic list --deleted"),
		    "%zu %s records of an unknown topic. %s %s", now->strays,
		    now->strays == 1 ? "directory has" : "directories have",
		    now->cluster.member ?
		    "'kbroker topic undelete --partition' copies them into a new topic." :
		    "'kbroker repair' restores them.",
		    "If you do not need them, remove them with 'kbroker topic discard'.");
}

static void check_redundancy(struct kb_watch *watch)
{
	const struct kb_snap *now = &watch->now;
	struct kb_redundancy found = { 0 };
	char *text, *remedy;
	size_t i;
	int fenced;

	for (fenced = 0; fenced < 2; fenced++)
		for (i = 0; i < now->peers_count; i++)
			if (now->peers[i].fenced == fenced)
				kb_redundancy_note_broker(&found, now->peers[i].id);
	for (i = 0; i < now->parts_count; i++)
		kb_redundancy_note_partition(&found, now->topics[now->parts[i].topic].name, now->parts[i].replicas,
					     now->parts[i].min_isr);
	for (i = 0; i < KB_OWN_TOPICS; i++) {
		text = kb_redundancy_warning(&found, i, &remedy);
		if (!text)
			continue;
		put(watch, -1, KB_KIND_INTERNAL_TOPIC, KB_NOTICE_WARNING, kbroker("%s", remedy),
		    "%s", text);
		free(remedy);
		free(text);
	}
}

/* ---- consumers ---- */

/* Neither delayed jobs nor a pause, which has its own notice, put a queue behind. */
static int64_t behind_ms(const struct kb_snap *now, size_t i)
{
	struct kb_queue sum;

	if (!now->groups.list[i].share)
		return now->lags[i].ms;
	kb_queue_sum(&now->groups.list[i], &sum);
	return KB_QUEUE(&sum, PAUSED) ? 0 : KB_QUEUE(&sum, BEHIND_MS);
}

static bool is_behind(const struct kb_snap *now, size_t i)
{
	const struct kb_group *group = &now->groups.list[i];

	/* Nobody consumes the groups in which mirrors and backups keep their places. */
	if (!strncmp(group->name, KB_HOLD_MIRROR, strlen(KB_HOLD_MIRROR)) ||
	    !strncmp(group->name, KB_HOLD_BACKUP, strlen(KB_HOLD_BACKUP)))
		return false;
	return behind_ms(now, i) >= LAG_MS &&
	       (group->members_count || now->at_ms - group->state_ms < GROUP_AGE_MS);
}

static const char *behind_format(const struct kb_group *group)
{
	if (group->share)
		return group->members_count ? "The oldest job of queue %s is %s old; %" PRId64 " unfinished." :
		       "Queue %s has no workers, and its oldest job is %s old; %" PRId64 " unfinished. Start them.";
	if (group->members_count)
		return "Group %s is %s behind: %" PRId64 " records.";
	/* A note changes only the advice, because its writer may have no rights to the group. */
	return kb_notices_is_stopped(group) ?
	       "Group %s has no members and is %s behind: %" PRId64 " records." :
	       "Group %s has no members and is %s behind: %" PRId64 " records. Start its consumers.";
}

static void check_groups(struct kb_watch *watch)
{
	const struct kb_snap *now = &watch->now;
	size_t i, behind = 0;
	char span[24], age[40];

	for (i = 0; i < now->groups.count; i++) {
		const struct kb_group *group = &now->groups.list[i];

		if (!is_behind(now, i) || behind++ >= NAMED_MAX)
			continue;
		snprintf(age, sizeof(age), "%s%s", now->lags[i].at_least ? "at least " : "",
			 kb_human_span(behind_ms(now, i), span));
		put(watch, -1, "group_lag", KB_NOTICE_WARNING,
		    kbroker_about("group describe %s", group->name, "group list"),
		    behind_format(group), group->name, age, now->lags[i].records);
	}
	if (behind > NAMED_MAX)
		put(watch, -1, "group_lag", KB_NOTICE_WARNING, kbroker("group top"),
		    "%zu more groups are behind.", behind - NAMED_MAX);
}

static const char *hold_advice(struct kb_watch *watch, const char *name, const char *group)
{
	const struct kb_snap_topic *topic = kb_snap_topic(&watch->now, name);

	if (!topic || kb_hold_names(topic->hold.groups, group) ||
	    kb_positions_hold(&watch->nl, name))
		return "";
	return " With 'kbroker work --hold', retention.ms waits for unfinished jobs.";
}

/* Returns whether there was anything to say. A loss is news until the queue has got ahead of retention. */
static bool check_queue(struct kb_watch *watch, const struct kb_group *group)
{
	const struct kb_group_offset *stuck = NULL, *losing = NULL;
	struct kb_queue sum;
	size_t count = kb_queue_sum(group, &sum), i;
	char more[64] = "";

	for (i = group->count; i--;) {
		const struct kb_group_offset *at = &group->offsets[i];

		if (at->queue->problem)
			stuck = at;
		if (KB_QUEUE(at->queue, LOST) > 0 && at->position <= at->start)
			losing = at;
	}
	if (count > 1)
		snprintf(more, sizeof(more), " and %zu more partition%s", count - 1, plural(count - 1));
	if (stuck)
		put(watch, -1, "queue_stuck", KB_NOTICE_ERROR,
		    kbroker_about("group describe %s", group->name, "group list"),
		    "Queue %s is stuck in %s/%" PRId32 "%s: %s.", group->name, stuck->topic, stuck->partition, more,
		    stuck->queue->problem);
	if (losing)
		put(watch, -1, "jobs_lost", KB_NOTICE_WARNING,
		    kbroker_about("topic describe %s --configs", losing->topic, "topic list"),
		    "Queue %s lost %" PRId64 " job%s that retention deleted.%s", group->name,
		    KB_QUEUE(&sum, LOST), plural((size_t)KB_QUEUE(&sum, LOST)),
		    hold_advice(watch, losing->topic, group->name));
	if (KB_QUEUE(&sum, PAUSED))
		put(watch, -1, "queue_paused", KB_NOTICE_WARNING,
		    kbroker_about("group resume %s", group->name, "group list"),
		    "Queue %s is paused; %" PRId64 " waiting.", group->name, KB_QUEUE(&sum, WAITING));
	return stuck || losing || KB_QUEUE(&sum, PAUSED);
}

static void check_queues(struct kb_watch *watch)
{
	const struct kb_groups *groups = &watch->now.groups;
	size_t i, named = 0;

	for (i = 0; i < groups->count && named < NAMED_MAX; i++)
		named += groups->list[i].share && check_queue(watch, &groups->list[i]);
}

static void check_dead_letters(struct kb_watch *watch, const struct kb_configured *configured)
{
	struct kb_exposed found[NAMED_MAX], *at;
	size_t count = kb_exposed_find(&watch->nl, &watch->now, configured, found, NAMED_MAX);

	for (at = found; at < found + count; at++) {
		const char *name = at->letters->name, *jobs = at->jobs->name;

		put(watch, -1, "dead_letters_exposed", KB_NOTICE_WARNING,
		    at->letters->dead_source || *name == '-' ?
		    kbroker_about("topic describe %s", name, "topic list") :
		    kbroker("topic alter %s --config dead.letter.source=%s", name, jobs),
		    "Dead-letter topic %s is easier to read than its jobs in %s, because of %s.",
		    name, jobs, at->cause);
	}
}

static void check_dead_sources(struct kb_watch *watch)
{
	const struct kb_snap *now = &watch->now;
	size_t i, named = 0;

	for (i = 0; i < now->topics_count; i++) {
		const char *name = now->topics[i].name, *jobs = now->topics[i].dead_source;

		if (jobs && !kb_snap_topic(now, jobs) && named++ < NAMED_MAX)
			put(watch, -1, "dead_letter_source_gone", KB_NOTICE_WARNING,
			    kbroker_about("topic describe %s --configs", name, "topic list"),
			    "Only administrators can read %s: its dead.letter.source, %s, is gone.",
			    name, jobs);
	}
}

static void check_group_configs(struct kb_watch *watch)
{
	struct kb_configured all;
	char *orphans;

	/* These come from the controller, and a request for them would wait a minute for one. */
	if (watch->now.cluster.member && watch->now.cluster.state == KBROKER_CLUSTER_STATE_WAITING)
		return;
	kb_configured_load(&watch->nl, &all);
	check_dead_letters(watch, &all);
	if (all.count >= KB_CONFIGURED_MANY && !watch->now.groups_late) {
		orphans = kb_configured_orphans(&watch->nl, &all, &watch->now.groups);
		put(watch, -1, "many_group_configs", KB_NOTICE_WARNING,
		    kbroker("group configs --orphans"),
		    "%zu of at most %d groups have configs; %s.", all.count,
		    KBR_CONFIGURED_GROUPS_MAX, orphans);
		free(orphans);
	}
	kb_configured_free(&all);
}

/* @named counts the groups that hold a topic for long. */
static void check_hold(struct kb_watch *watch, const struct kb_snap_topic *topic, size_t *named)
{
	struct kb_held_topic held = {
		.name = topic->name,
		.hold = &topic->hold,
		.report = &topic->report,
		.count = topic->count,
	};
	char *names = kb_strdup(topic->hold.groups), *rest = names, *name;
	const struct kb_snap *now = &watch->now;
	const struct kb_group *group;
	struct kb_holding holding;
	size_t i;

	held.oldest_ms = kb_alloc((held.count + 1) * sizeof(*held.oldest_ms));
	held.bytes = kb_alloc((held.count + 1) * sizeof(*held.bytes));
	for (i = 0; i < held.count; i++) {
		const struct kb_snap_part *part = &now->parts[topic->first + i];

		held.oldest_ms[i] = part->oldest_ms < 0 ? -1 : now->at_ms - part->oldest_ms;
		held.bytes[i] = kb_remote_total(&part->remote, part->bytes);
	}
	while ((name = strsep(&rest, ","))) {
		group = kb_group_find(&now->groups, name);
		if (!group && now->groups_late)
			continue;
		kb_holding_find(&held, name, group, &holding);
		if ((holding.is_long || holding.is_ending) && (*named)++ < NAMED_MAX)
			add(watch, "retention_held",
			    holding.is_ending ? KB_NOTICE_ERROR : KB_NOTICE_WARNING,
			    kbroker_about("topic describe %s", topic->name, "topic list"),
			    "Topic %s is held by %s %s: %s.", topic->name, holding.kind, holding.name, holding.text);
	}
	free(held.oldest_ms);
	free(held.bytes);
	free(names);
}

static char *describe_holder(const struct kb_snap *now, const char *group)
{
	if (!group)
		return kbroker(now->cluster.member ? "cluster status" : "group list");
	return kbroker_about("group describe %s", group, "group list");
}

/* A restart does not help, and other topics work, so a refusal is no problem for --check. */
static void check_refusals(struct kb_watch *watch)
{
	const struct kb_snap *now = &watch->now;
	size_t named = 0;

	for (size_t i = 0; i < now->topics_count; i++) {
		const struct kb_snap_topic *topic = &now->topics[i];
		char *cause;

		if (topic->report.state != KBROKER_HOLD_STATE_REFUSING || named++ >= NAMED_MAX)
			continue;
		cause = kb_hold_cause(&topic->report);
		add(watch, "writes_refused", KB_NOTICE_ERROR,
		    describe_holder(now, topic->report.group),
		    "Topic %s refuses writes: %s. To resume them, " KB_HOLD_REMEDY ".",
		    topic->name, cause);
		free(cause);
	}
	if (named > NAMED_MAX)
		add(watch, "writes_refused", KB_NOTICE_ERROR, kbroker("topic list --json"),
		    "%zu more topics refuse writes.", named - NAMED_MAX);
}

static void check_overtaken(struct kb_watch *watch)
{
	const struct kb_snap *now = &watch->now;
	size_t named = 0;
	char span[24];

	for (size_t i = 0; i < now->topics_count; i++) {
		const struct kb_hold_report *report = &now->topics[i].report;

		if (!report->overtaken || report->overtaken_age_ms > OVERTAKEN_MS ||
		    named++ >= NAMED_MAX)
			continue;
		add(watch, "group_overtaken", KB_NOTICE_ERROR,
		    describe_holder(now, report->overtaken),
		    "Group %s lost unread records of topic %s %s ago: %s %s", report->overtaken,
		    now->topics[i].name, kb_human_span(report->overtaken_age_ms, span),
		    KB_CONFIG_HOLD_MAX " had passed, or a disk was low.",
		    "Start its consumers, or delete the group.");
	}
	if (named > NAMED_MAX)
		add(watch, "group_overtaken", KB_NOTICE_ERROR, kbroker("topic list --json"),
		    "Groups have lost unread records of %zu more topics.", named - NAMED_MAX);
}

/* check_hold() covers the groups that the topic lists. */
static void check_position(struct kb_watch *watch, const struct kb_snap_topic *topic, size_t *named)
{
	const struct kb_hold_report *report = &topic->report;
	char *cause;

	if (!report->state || report->state == KBROKER_HOLD_STATE_REFUSING ||
	    (report->group && kb_hold_names(topic->hold.groups, report->group)) ||
	    (*named)++ >= NAMED_MAX)
		return;
	cause = kb_hold_cause(report);
	add(watch, "retention_held", KB_NOTICE_WARNING, describe_holder(&watch->now, report->group),
	    "Topic %s keeps records for more than seven days, because %s.%s", topic->name, cause,
	    report->group ? " Let the group catch up, or delete it." : "");
	free(cause);
}

static void check_holds(struct kb_watch *watch)
{
	const struct kb_snap *now = &watch->now;
	size_t i, named = 0;

	check_refusals(watch);
	check_overtaken(watch);
	for (i = 0; i < now->topics_count; i++)
		if (now->topics[i].hold.groups)
			check_hold(watch, &now->topics[i], &named);
	for (i = 0; i < now->topics_count; i++)
		check_position(watch, &now->topics[i], &named);
	if (named > NAMED_MAX)
		add(watch, "retention_held", KB_NOTICE_WARNING, kbroker("group top"),
		    "Groups have held topics for a long time in %zu more cases.",
		    named - NAMED_MAX);
}

/* Readers of committed records wait behind an open transaction. */
static void check_transactions(struct kb_watch *watch)
{
	const struct kb_snap_part *oldest = NULL;
	const struct kb_snap *now = &watch->now;
	char span[24], more[64] = "", *place;
	size_t i, late = 0;

	for (i = 0; i < now->parts_count; i++) {
		const struct kb_snap_part *part = &now->parts[i];

		if (!part->txn_ms || now->at_ms - part->txn_ms < TXN_MS || part->leader != now->broker.id)
			continue;
		late++;
		if (!oldest || part->txn_ms < oldest->txn_ms)
			oldest = part;
	}
	if (!late)
		return;
	if (late > 1)
		snprintf(more, sizeof(more), ", and others in %zu more partitions", late - 1);
	place = kb_asprintf("partition describe %s %" PRId32, now->topics[oldest->topic].name, oldest->index);
	add(watch, "transaction_open", KB_NOTICE_WARNING, kbroker("%s", place),
	    "A transaction in %s/%" PRId32
	    " has been open for %s%s: readers are waiting for it to end.",
	    now->topics[oldest->topic].name, oldest->index,
	    kb_human_span(now->at_ms - oldest->txn_ms, span), more);
	free(place);
}

static void check_processes(struct kb_watch *watch)
{
	const struct kb_snap *now = &watch->now;
	size_t i, named = 0;

	for (i = 0; i < now->processes_count; i++) {
		const struct kb_snap_process *process = &now->processes[i];

		/* A mirror reports its own losses. */
		if (process->lost && strcmp(process->name, "kbroker-mirror") && named++ < NAMED_MAX)
			add(watch, "records_missed", KB_NOTICE_WARNING,
			    kbroker_about("topic describe %s --configs", process->topic, "topic list"),
			    "%s (process %" PRIu32 ") missed %" PRIu64 " record%s of topic %s that retention deleted.",
			    process->name, process->pid, process->lost, plural(process->lost), process->topic);
	}
}

static void check_backups(struct kb_watch *watch)
{
	char span[24];
	size_t i;

	if (watch->now.backups.damaged)
		add(watch, "backup_unknown", KB_NOTICE_WARNING,
		    kb_strdup("systemctl start kbroker-backup"),
		    "%s is corrupt, so the age of its backups is unknown until the next one.",
		    watch->now.backups.damaged);
	for (i = 0; i < watch->now.backups.lossy_count; i++) {
		const struct kb_fresh_place *note = &watch->now.backups.lossy[i];

		add(watch, "history_gap", KB_NOTICE_ERROR,
		    kbroker_about("backup list %s --history", note->place, "backup --help"),
		    "The history in %s has lost records. %s If the destination no longer exists, remove %s.",
		    note->place, "'kbroker backup acknowledge' acknowledges the loss.", note->path);
	}
	for (i = 0; i < watch->now.backups.count; i++) {
		const struct kb_fresh_place *place = &watch->now.backups.list[i];

		if (place->lost_ms && llabs(watch->now.at_ms - place->lost_ms) < place->limit_ms)
			add(watch, "backup_lost", KB_NOTICE_WARNING,
			    kb_strdup("journalctl -e -u kbroker-backup"),
			    "%s has lost earlier backups, or is another disk.", place->place);
		if (!kb_fresh_is_overdue(place, watch->now.at_ms))
			continue;
		if (place->since_ms > watch->now.at_ms)
			add(watch, "backup_unknown", KB_NOTICE_WARNING, kb_strdup("timedatectl"),
			    "The last backup to %s is dated in the future. Check the clock, and make another.",
			    place->place);
		else
			add(watch, "backup_overdue", KB_NOTICE_WARNING,
			    kb_strdup("journalctl -e -u kbroker-backup"),
			    "%s has received no complete backup for %s. If it is no longer in use, remove %s.",
			    place->place,
			    kb_human_span(watch->now.at_ms - place->since_ms, span), place->path);
	}
}

/* ---- mirrors ---- */

static void check_mirror_link(struct kb_watch *watch, const struct kb_mirror_status *mirror,
			      const struct kb_mirror_sum *sum)
{
	char span[24], *word = shell_word(mirror->name);
	char *log = word ? kb_asprintf("journalctl -e -u kbroker-mirror@%s", word) : kbroker("mirror list");

	free(word);
	kb_human_span(watch->now.at_ms > mirror->since_ms ? watch->now.at_ms - mirror->since_ms : 0, span);
	if (mirror->state == KB_MIRROR_ENDED)
		add(watch, "mirror_down", KB_NOTICE_ERROR, log,
		    "Mirror %s has not run for %s. Start it, or remove it with 'kbroker mirror delete'.",
		    mirror->name,
		    span);
	else if (mirror->state == KB_MIRROR_STALLED)
		add(watch, "mirror_down", KB_NOTICE_ERROR, log,
		    "Mirror %s is not responding: it has reported nothing for %s.", mirror->name,
		    span);
	else if (mirror->state == KB_MIRROR_DOWN)
		add(watch, "mirror_disconnected", KB_NOTICE_WARNING, log,
		    "The link of mirror %s %s %s has been down for %s%s%s.",
		    mirror->name, kb_mirror_direction_name(mirror->direction), mirror->peer, span,
		    mirror->error ? ": " : "", mirror->error ?: "");
	else
		free(log);
	if (mirror->state == KB_MIRROR_UP && sum->lag > 0 && sum->lag_ms >= LAG_MS)
		add(watch, "mirror_lag", KB_NOTICE_WARNING, kbroker("mirror list --partitions"),
		    "Mirror %s is %s behind: %" PRId64 " records.",
		    mirror->name, kb_human_span(sum->lag_ms, span), sum->lag);
}

static void check_mirror(struct kb_watch *watch, const struct kb_mirror_status *mirror)
{
	struct kb_mirror_sum sum = kb_mirror_sum(mirror->parts, mirror->parts_count);
	const struct kb_mirror_part *stopped = NULL, *risk = NULL, *lost = NULL;
	char more[64] = "", *name;
	size_t i;

	for (i = mirror->parts_count; i--;) {
		const struct kb_mirror_part *part = &mirror->parts[i];

		stopped = part->stopped ? part : stopped;
		risk = part->at_risk ? part : risk;
		lost = part->lost && (!part->lost_ms || watch->now.at_ms - part->lost_ms < LOSS_MS) ? part : lost;
	}
	check_mirror_link(watch, mirror, &sum);
	if (stopped) {
		if (sum.stopped > 1)
			snprintf(more, sizeof(more), " and %zu more partition%s", sum.stopped - 1,
				 plural(sum.stopped - 1));
		name = kb_mirror_part_name(stopped);
		add(watch, "mirror_stopped", KB_NOTICE_ERROR, kbroker("mirror list --partitions"),
		    "Mirror %s has stopped %s%s: %s.",
		    mirror->name, name, more, stopped->stopped);
		free(name);
	}
	if (risk)
		add(watch, "mirror_at_risk", KB_NOTICE_ERROR,
		    kbroker_about("topic describe %s --configs", risk->topic, "topic list"),
		    "Retention will soon remove %" PRId64 " record%s that mirror %s has not copied, such as in %s.",
		    sum.at_risk, plural((size_t)sum.at_risk), mirror->name, risk->topic);
	if (lost)
		add(watch, "mirror_lost", KB_NOTICE_WARNING, kbroker("mirror list --partitions"),
		    "Mirror %s lost %" PRId64 " record%s that the source removed too early, such as in %s.",
		    mirror->name, sum.lost, plural((size_t)sum.lost), lost->topic);
}

static void check_node(struct kb_watch *watch, const struct kb_snap *before)
{
	size_t i;

	check_expiries(watch);
	if (watch->now.cluster.member) {
		check_membership(watch);
		/* The controller knows these better, if it answers. */
		if (!watch->now.health.known) {
			check_replicas(watch);
			check_peers(watch);
		}
		check_redundancy(watch);
	}
	kb_notices_find_service(watch);
	check_shortages(watch);
	check_tokens(watch);
	check_asides(watch);
	check_broken(watch);
	check_flaws(watch);
	check_appends(watch);
	check_pipes(watch);
	check_space(watch);
	kb_notices_find_tier(watch);
	check_syncs(watch, before);
	kb_notices_find_transforms(watch);
	check_groups(watch);
	check_queues(watch);
	check_group_configs(watch);
	check_dead_sources(watch);
	check_holds(watch);
	check_transactions(watch);
	check_processes(watch);
	check_backups(watch);
	for (i = 0; i < watch->now.mirrors.count; i++)
		check_mirror(watch, &watch->now.mirrors.list[i]);
}

void kb_notices_find(struct kb_watch *watch, const struct kb_snap *before)
{
	/* The controller knows whether a node should have a broker: a witness has none. */
	if (watch->now.members.data ? kb_snap_is_running(&watch->now) : check_broker(watch))
		check_node(watch, before);
	merge_controller(watch);
}
