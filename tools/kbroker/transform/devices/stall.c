// SPDX-License-Identifier: GPL-2.0-or-later
/* Explaining long waits; see stall.h. */
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#include "base/limits.h"
#include "groups/groups.h"
#include "groups/offset_set.h"
#include "kernel/objects.h"
#include "records/produce.h"
#include "transform/devices/stall.h"

#define TICK_MS		1000
#define PATIENCE_TICKS	5
/* The exit waits this long for a request of the thread. */
#define EXIT_SECONDS	2
/* Partitions whose numbers differ by a multiple of this are not told apart in a write. */
#define SENT_MAX	16384

/**
 * struct wait - a wait of the main thread
 * @kind: its kind
 * @topic: the topic that it writes, or NULL
 * @serial: the number of the wait, from 1
 * @commits: the commits before it
 */
struct wait {
	enum kb_wait kind;
	char topic[KBR_TOPIC_NAME_MAX + 1];
	uint64_t serial;
	uint64_t commits;
};

/**
 * struct source - a partition of the input at the last look
 * @committed: the group's offset
 * @position: that of its member
 * @blocked: its records were not being delivered
 * @told: the user knows that
 */
struct source {
	int64_t committed;
	int64_t position;
	bool blocked;
	bool told;
};

/**
 * struct search - a search among the partitions of a topic
 * @serial: only the partitions of this write count; 0 for all
 * @min_isr: the topic's min.insync.replicas
 * @cause: the first obstacle, or NULL
 * @group: for the input, the transform's group
 */
struct search {
	uint64_t serial;
	int64_t min_isr;
	char *cause;
	const struct kb_group *group;
};

/* The state is static, because a thread that waits for the broker ends only with the process. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct wait current;
/* For each partition, the serial number of its last write */
static _Atomic uint64_t sent[SENT_MAX];
static const char *input, *group_name;
static char *input_dir;
static pthread_t thread;
static int stop = -1;
/* These belong to the thread. */
static struct source *sources;
static size_t sources_count;
static char *last_told;

/* ---- the main thread ---- */

void kb_stall_enter(enum kb_wait wait, const char *topic)
{
	pthread_mutex_lock(&lock);
	current.kind = wait;
	snprintf(current.topic, sizeof(current.topic), "%s", topic ?: "");
	current.serial++;
	pthread_mutex_unlock(&lock);
}

void kb_stall_sent(int32_t partition)
{
	atomic_store_explicit(&sent[partition % SENT_MAX], current.serial, memory_order_relaxed);
}

void kb_stall_committed(void)
{
	pthread_mutex_lock(&lock);
	current.commits++;
	pthread_mutex_unlock(&lock);
}

/* ---- asking the broker ---- */

static struct wait current_wait(void)
{
	struct wait wait;

	pthread_mutex_lock(&lock);
	wait = current;
	pthread_mutex_unlock(&lock);
	return wait;
}

/* A request could load the module again in the middle of an upgrade. */
static bool connect_broker(struct kb_nl *nl)
{
	return !access(input_dir, F_OK) && !kb_nl_connect(nl);
}

static void visit(struct kb_nl *nl, const char *topic,
		  void (*take)(const struct kb_nl_msg *msg, void *arg), struct search *search)
{
	struct nl_msg *msg = kb_nl_request(nl, KBROKER_CMD_PARTITION_GET, NLM_F_DUMP);

	kb_put_text(msg, KBROKER_A_PARTITION_BROKER, kb_broker_name());
	kb_put_text(msg, KBROKER_A_PARTITION_TOPIC, topic);
	kb_nl_exchange(nl, msg, take, search);
	nlmsg_free(msg);
}

static void take_obstacle(const struct kb_nl_msg *msg, void *arg)
{
	int32_t index = kb_attr_s32(msg->attrs[KBROKER_A_PARTITION_INDEX]);
	struct search *search = arg;

	if (!search->cause && (!search->serial || sent[index % SENT_MAX] == search->serial))
		search->cause = kb_produce_obstacle(msg, search->min_isr);
}

/* Returns a warning if a partition of @topic cannot commit, and otherwise NULL. Free it. */
static char *find_obstacle(struct kb_nl *nl, const char *topic, uint64_t serial)
{
	struct search search = { serial, kb_config_integer(nl, topic, "min.insync.replicas", 1) };
	char *text;

	visit(nl, topic, take_obstacle, &search);
	text = search.cause ? kb_asprintf("waiting for topic %s: %s", topic, search.cause) : NULL;
	free(search.cause);
	return text;
}

/* Frees @text, which may be NULL. */
static void tell(char *text)
{
	if (text && strcmp(text, last_told ?: ""))
		kb_warn("%s", text);
	free(last_told);
	last_told = text;
}

/* ---- writes and transactions ---- */

static char *describe_write(const struct wait *wait)
{
	struct kb_offset_set partitions = { 0 };
	char *list, *text;
	int i;

	for (i = 0; i < SENT_MAX; i++)
		if (sent[i] == wait->serial)
			kb_offset_set_add(&partitions, i, i);
	list = kb_offset_set_text(&partitions);
	text = kb_asprintf("waiting for topic %s: a disk, a replica or a quota delays partition %s",
			   wait->topic, list);
	free(list);
	kb_offset_set_clear(&partitions);
	return text;
}

static void explain(const struct wait *wait)
{
	bool writes = wait->kind == KB_WAIT_WRITE;
	char *text = NULL;
	struct kb_nl nl;

	/* The first write of a transaction waits for its coordinator, too. */
	if (connect_broker(&nl)) {
		text = (writes ? find_obstacle(&nl, wait->topic, wait->serial) : NULL) ?:
		       find_obstacle(&nl, "__transaction_state", 0) ?:
		       (writes ? NULL : find_obstacle(&nl, "__consumer_offsets", 0) ?:
					find_obstacle(&nl, wait->topic, 0));
		kb_nl_close(&nl);
	}
	if (!text && writes)
		text = describe_write(wait);
	tell(text ?: kb_asprintf("waiting for the transaction on topic %s: %s", wait->topic,
				 "a disk, a replica or a coordinator delays it"));
}

/* ---- reads ---- */

static struct source *source_of(int32_t index)
{
	if ((size_t)index >= sources_count) {
		sources = kb_realloc(sources, ((size_t)index + 1) * sizeof(*sources));
		while (sources_count <= (size_t)index)
			sources[sources_count++] = (struct source){ 0 };
	}
	return &sources[index];
}

/* Returns what would keep the records of the partition in @msg from this process, or NULL. */
static const char *find_block(const struct kb_nl_msg *msg, const struct kb_group *group,
			      const struct kb_group_offset *at)
{
	const struct kb_group_member *owner = at->owner < 0 ? NULL : &group->members[at->owner];
	struct nlattr *local_start = msg->attrs[KBROKER_A_PARTITION_LOCAL_START];

	if (owner && (owner->node >= 0 || owner->pid != (uint32_t)getpid()))
		return NULL;
	if (kb_attr_s32(msg->attrs[KBROKER_A_PARTITION_LEADER]) < 0)
		return "has no leader";
	if (at->lag <= 0)
		return at->held > 0 ? "has records behind an open transaction" : NULL;
	if (!owner)
		return "has no owner, as while it moves or its offset is in a transaction";
	if (local_start && MAX(at->position, at->committed) < kb_attr_s64(local_start))
		return "has its next records in the tier, which does not deliver them";
	return "has records that its leader, a disk or the tier does not deliver";
}

/* A partition counts as stalled if it has not moved between two looks. */
static void take_source(const struct kb_nl_msg *msg, void *arg)
{
	const struct kb_group *group = ((struct search *)arg)->group;
	const struct kb_group_offset key = {
		.topic = (char *)input,
		.partition = kb_attr_s32(msg->attrs[KBROKER_A_PARTITION_INDEX]),
		.owner = -1,
	}, *at = NULL;
	struct source *source = source_of(key.partition);
	const char *block;
	bool stalled;

	if (group && group->count)
		at = bsearch(&key, group->offsets, group->count, sizeof(key),
			     kb_group_compare_offsets);
	at = at ?: &key;
	block = find_block(msg, group, at);
	stalled = block && source->blocked && source->committed == at->committed &&
		  source->position == at->position;
	if (stalled && !source->told)
		kb_warn("waiting for topic %s: partition %d %s", input, key.partition, block);
	*source = (struct source){ at->committed, at->position, !!block, stalled };
}

static void look_at_input(void)
{
	struct search search = { 0 };
	struct kb_groups groups;
	struct kb_nl nl;

	if (!connect_broker(&nl))
		return;
	if (kb_groups_load(&nl, group_name, true, &groups))
		tell(find_obstacle(&nl, "__consumer_offsets", 0));
	else if (!groups.hidden)
		search.group = kb_group_find(&groups, group_name);
	visit(&nl, input, take_source, &search);
	kb_groups_free(&groups);
	kb_nl_close(&nl);
}

/* ---- the thread ---- */

static void *watch(void *)
{
	struct pollfd stopped = { stop, POLLIN };
	uint64_t ticks = 0, unlooked = 0;
	struct wait last = { 0 }, wait;

	while (!poll(&stopped, 1, TICK_MS)) {
		wait = current_wait();
		ticks = wait.serial == last.serial ? ticks + 1 : 0;
		unlooked++;
		if (wait.commits != last.commits)
			tell(NULL);
		/* One partition can stall while the others keep ending the wait. */
		if (wait.kind == KB_WAIT_READ && unlooked >= PATIENCE_TICKS) {
			look_at_input();
			unlooked = 0;
		} else if (wait.kind > KB_WAIT_READ && ticks == PATIENCE_TICKS) {
			explain(&wait);
		}
		last = wait;
	}
	return NULL;
}

void kb_stall_start(const struct kb_transform_options *options, const char *dir)
{
	sigset_t all, before;

	input = options->input;
	group_name = options->group;
	input_dir = kb_strdup(dir);
	stop = eventfd(0, EFD_CLOEXEC);
	/* Signals are for the main thread. */
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	if (stop >= 0 && pthread_create(&thread, NULL, watch, NULL)) {
		close(stop);
		stop = -1;
	}
	pthread_sigmask(SIG_SETMASK, &before, NULL);
}

void kb_stall_stop(void)
{
	struct timespec until;

	if (stop < 0)
		return;
	eventfd_write(stop, 1);
	clock_gettime(CLOCK_MONOTONIC, &until);
	until.tv_sec += EXIT_SECONDS;
	pthread_clockjoin_np(thread, NULL, CLOCK_MONOTONIC, &until);
}
