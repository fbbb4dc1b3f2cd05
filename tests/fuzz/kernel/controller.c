// SPDX-License-Identifier: GPL-2.0-only
/*
 * The controller of an input's cluster: it grants what the brokers ask for, and moves leaders when the input
 * says so. Even partitions begin at broker a, odd ones at b. A topic with three replicas has one at node 3, too,
 * whose part the input may play.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <linux/kbroker_netlink.h>

#include "machine.h"

#define TOPICS_MAX	12
#define PARTITIONS_MAX	8
#define REQUESTS_MAX	8
#define ENTRIES_MAX	32
#define TEXT_MAX	1500
#define LEVEL		11

struct partition {
	int leader, leader_epoch, epoch;
	/* Bit 0 is node 1. A reassignment is over when all of @target are in sync. */
	unsigned int replicas, isr, target;
};

static struct topic {
	/* A topic that is deleted has only a former name. */
	char name[TEXT_MAX], former[TEXT_MAX], id[17];
	unsigned int count, replicas;
	struct partition partitions[PARTITIONS_MAX];
} topics[TOPICS_MAX];

struct request {
	s64 id, kind, partition, partitions, replicas;
	unsigned int isr, target;
	bool now, validate;
	char topic[TEXT_MAX], as[TEXT_MAX], rest[4 * TEXT_MAX];
};

static struct request requests[REQUESTS_MAX];
static unsigned int requests_count, topics_made, entries_count, entries_index;
static char entries[ENTRIES_MAX][2][TEXT_MAX];
static int epochs[BROKERS];
static bool away, behind;

/* As a value of a step */
static const char *quoted(char text[TEXT_MAX], struct kbr_str value)
{
	size_t len = 0;

	for (s32 i = 0; i < value.len && len < TEXT_MAX - 5; i++) {
		u8 c = value.at[i];

		len += sprintf(text + len, c > ' ' && c < 127 && !strchr("\\%&#$*:", c) ? "%c" : "\\x%02x", c);
	}
	text[len] = 0;
	return text;
}

static struct topic *find(const char *name)
{
	for (struct topic *topic = topics; topic < topics + TOPICS_MAX; topic++)
		if (!strcmp(topic->name, name))
			return topic;
	return NULL;
}

static const char *nodes(unsigned int set)
{
	static const char *const lists[] = { "", "1", "2", "1,2", "3", "1,3", "2,3", "1,2,3" };

	return lists[set & 7];
}

/* Of the replicas, in their order, those in @set */
static unsigned int places(const struct partition *partition, unsigned int set)
{
	unsigned int result = 0;

	for (unsigned int node = 4; node; node >>= 1)
		if (partition->replicas & node)
			result = result << 1 | !!(set & node);
	return result;
}

static void tell_partition(unsigned int broker, const struct topic *topic, unsigned int i)
{
	const struct partition *partition = &topic->partitions[i];
	char moves[64] = "";

	if (partition->target)
		sprintf(moves, "replica.adding=%u replica.removing=%u",
			places(partition, partition->target & ~partition->isr),
			places(partition, ~partition->target));
	perform("replica-set %u replica=1 replica.topic=%s replica.topic-id=%s replica.partition=%u replica.leader=%d "
		"replica.leader-epoch=%d replica.partition-epoch=%d replica.replicas=ints:%s "
		"replica.isr=ints:%s replica.elr= %s",
		OWN_SLOT + broker, topic->name, topic->id, i, partition->leader, partition->leader_epoch,
		partition->epoch,
		nodes(partition->replicas), nodes(partition->isr), moves);
}

static void tell_all(const struct topic *topic, unsigned int i)
{
	for (unsigned int broker = 0; broker < BROKERS; broker++)
		tell_partition(broker, topic, i);
}

static void elect(struct topic *topic, unsigned int i, int leader)
{
	struct partition *partition = &topic->partitions[i];

	partition->leader = leader;
	partition->isr |= leader > 0 ? 1 << (leader - 1) : 0;
	partition->leader_epoch++;
	partition->epoch++;
	tell_all(topic, i);
}

static void set_isr(struct topic *topic, unsigned int i, unsigned int isr)
{
	struct partition *partition = &topic->partitions[i];

	partition->isr = isr;
	if (!partition->target || partition->target & ~isr) {
		partition->epoch++;
		tell_all(topic, i);
		return;
	}
	partition->replicas = partition->target;
	partition->isr = partition->target;
	partition->target = 0;
	elect(topic, i, __builtin_ffs(partition->isr));
}

static void tell_entries(unsigned int broker)
{
	for (unsigned int i = 0; i < entries_count; i++)
		perform("entry-set %u restart=%d index=null entry=1 entry.name=%s entry.value=%s entry.created=%u",
			OWN_SLOT + broker, !i, entries[i][0], entries[i][1], i + 1);
	perform("entry-set %u restart=%d index=%u entry=0", OWN_SLOT + broker, !entries_count, entries_index);
}

static void grow(struct topic *topic, unsigned int count)
{
	settle(500);
	for (; topic->count < count; topic->count++) {
		topic->partitions[topic->count] = (struct partition) {
			.leader = 1 + topic->count % 2,
			.replicas = topic->replicas == 1 ? 1 << topic->count % 2 : (1 << topic->replicas) - 1,
			.isr = topic->replicas == 1 ? 1 << topic->count % 2 : 3,
		};
		tell_all(topic, topic->count);
	}
}

static int create_topic(const struct request *request)
{
	struct topic *topic = topics_made < TOPICS_MAX ? &topics[topics_made] : NULL;
	unsigned int count = request->partitions ?: 2;

	if (find(request->topic))
		return -EEXIST;
	if (!topic || count > PARTITIONS_MAX || request->replicas > 3)
		return -EINVAL;
	*topic = (struct topic) { .replicas = request->replicas ?: 2 };
	strcpy(topic->name, request->topic);
	sprintf(topic->id, "topic-%010u", ++topics_made);
	for (unsigned int broker = 0; broker < BROKERS; broker++)
		perform("topic-new %u name=%s id=%s partitions=%u replication-factor=%u %s", OWN_SLOT + broker,
			topic->name,
			topic->id, count, topic->replicas, request->rest);
	grow(topic, count);
	return 0;
}

static int undelete_topic(const struct request *request)
{
	const char *name = request->as[0] ? request->as : request->topic;
	struct topic *topic = topics;

	while (topic < topics + topics_made && (topic->name[0] || strcmp(topic->former, request->topic)))
		topic++;
	if (topic == topics + topics_made)
		return -ENOENT;
	if (find(name))
		return -EEXIST;
	strcpy(topic->name, name);
	for (unsigned int broker = 0; broker < BROKERS; broker++)
		perform("topic-new %u name=%s id=%s partitions=%u undeleted=%u replication-factor=%u",
			OWN_SLOT + broker,
			topic->name, topic->id, topic->count, topic->count, topic->replicas);
	settle(500);
	for (unsigned int i = 0; i < topic->count; i++)
		elect(topic, i, topic->partitions[i].leader);
	return 0;
}

/* The broker @from gives up what another can lead. */
static void hand_over(int from)
{
	for (struct topic *topic = topics; topic < topics + TOPICS_MAX; topic++)
		for (unsigned int i = 0; topic->name[0] && i < topic->count; i++) {
			struct partition *partition = &topic->partitions[i];
			unsigned int others = partition->isr & ~(1 << (from - 1));

			if (!others)
				continue;
			partition->isr = others;
			elect(topic, i, partition->leader == from ? __builtin_ffs(others) : partition->leader);
		}
}

static int grant(const struct request *request, unsigned int asker)
{
	struct topic *topic = request->topic[0] ? find(request->topic) : NULL;
	struct partition *partition = topic && request->partition < topic->count ?
				      &topic->partitions[request->partition] : NULL;
	unsigned int broker, count;

	switch (request->kind) {
	case KBROKER_REQUEST_KIND_TOPIC_NEW:
		return create_topic(request);
	case KBROKER_REQUEST_KIND_TOPIC_SET:
		if (!topic || request->partitions > PARTITIONS_MAX)
			return -EINVAL;
		count = request->partitions > topic->count ? request->partitions : topic->count;
		for (broker = 0; broker < BROKERS; broker++)
			perform("topic-set %u name=%s id=%s partitions=%u %s", OWN_SLOT + broker, topic->name,
				topic->id, count,
				request->rest);
		grow(topic, count);
		return 0;
	case KBROKER_REQUEST_KIND_TOPIC_DEL:
		if (!topic)
			return -ENOENT;
		for (broker = 0; broker < BROKERS; broker++)
			perform("topic-del %u name=%s id=%s now=%d", OWN_SLOT + broker, topic->name, topic->id,
				request->now);
		strcpy(topic->former, request->topic);
		topic->name[0] = 0;
		return 0;
	case KBROKER_REQUEST_KIND_TOPIC_UNDEL:
		return undelete_topic(request);
	case KBROKER_REQUEST_KIND_LEAVE:
		hand_over(1 + asker);
		return 0;
	case KBROKER_REQUEST_KIND_ELECT:
	case KBROKER_REQUEST_KIND_ELECT_UNCLEAN:
		if (partition)
			elect(topic, request->partition, __builtin_ffs(partition->replicas));
		return 0;
	case KBROKER_REQUEST_KIND_REASSIGN:
		if (!partition || !(request->target | partition->target))
			return -ESRCH;
		partition->target = request->target;
		partition->replicas |= request->target;
		set_isr(topic, request->partition, partition->isr);
		return 0;
	case KBROKER_REQUEST_KIND_ISR:
		if (!partition || !request->isr)
			return -ESTALE;
		set_isr(topic, request->partition, request->isr);
		return 0;
	case KBROKER_REQUEST_KIND_BROKER_SET:
		for (broker = 0; broker < BROKERS; broker++)
			perform("broker-set %u decided=1 config=0 %s", OWN_SLOT + broker, request->rest);
		return 0;
	case KBROKER_REQUEST_KIND_ENTRIES:
		entries_index++;
		for (broker = 0; broker < BROKERS; broker++)
			tell_entries(broker);
		return 0;
	default:
		return 0;
	}
}

static void note_entry(unsigned int slot, unsigned int n)
{
	char key[32], name[TEXT_MAX];
	unsigned int i;

	sprintf(key, "nl.entry.name%u", n);
	quoted(name, recall(slot, key));
	for (i = 0; i < entries_count && strcmp(entries[i][0], name); i++)
		;
	if (i == ENTRIES_MAX)
		return;
	entries_count += i == entries_count;
	strcpy(entries[i][0], name);
	sprintf(key, "nl.entry.value%u", n);
	if (recall(slot, key).len)
		quoted(entries[i][1], recall(slot, key));
	else
		memmove(entries[i], entries[--entries_count], sizeof(entries[i]));
}

/* The set of the nodes in a list of big-endian numbers, from number @first on */
static unsigned int set_of(struct kbr_str list, unsigned int first)
{
	unsigned int set = 0;

	for (s32 i = 4 * first + 3; i < list.len; i += 4)
		set |= 1 << ((list.at[i] - 1) & 3) & 7;
	return set;
}

static void note_request(unsigned int slot)
{
	struct request *request = &requests[requests_count];
	char key[32], name[TEXT_MAX], value[TEXT_MAX];
	const char *list;
	size_t len = 0;

	behind |= requests_count == REQUESTS_MAX;
	if (requests_count == REQUESTS_MAX)
		return;
	requests_count++;
	*request = (struct request) {
		.id = recall_number(slot, "nl.id"),
		.kind = recall_number(slot, "nl.kind"),
		.partition = recall_number(slot, "nl.partition"),
		.partitions = recall_number(slot, "nl.partitions"),
		.replicas = recall_number(slot, "nl.replication-factor"),
		.isr = set_of(recall(slot, "nl.isr"), 0),
		.target = set_of(recall(slot, "nl.assignment"), 1),
		.now = recall_number(slot, "nl.now"),
		.validate = recall_number(slot, "nl.validate"),
	};
	quoted(request->topic, recall(slot, "nl.topic"));
	quoted(request->as, recall(slot, "nl.as"));
	list = request->kind == KBROKER_REQUEST_KIND_BROKER_SET ? "default" : "config";
	for (unsigned int i = 0; i < recall_number(slot, "nl.config") && len < TEXT_MAX; i++) {
		sprintf(key, "nl.config.name%u", i);
		quoted(name, recall(slot, key));
		sprintf(key, "nl.config.value%u", i);
		len += sprintf(request->rest + len, "%s=%u %s.name:%u=%s %s.value:%u=%s ", list, i + 1, list, i, name,
			       list, i,
			       recall(slot, key).len ? quoted(value, recall(slot, key)) : "null");
	}
	for (unsigned int i = 0; i < recall_number(slot, "nl.entry"); i++)
		note_entry(slot, i);
}

bool controller_pump(void)
{
	bool any = false, all = behind;

	if (!clustered || away || steps_exhausted())
		return false;
	behind = false;
	for (unsigned int broker = 0; broker < BROKERS; broker++) {
		if (!netlink_events(broker) && !all)
			continue;
		requests_count = 0;
		netlink_each = note_request;
		perform("request-get-all %u", OWN_SLOT + broker);
		for (unsigned int i = 0; i < requests_count; i++) {
			int error = requests[i].validate ? 0 : grant(&requests[i], broker);

			settle(500);
			perform("request-set %u id=%lld error=%d", OWN_SLOT + broker, requests[i].id, -error);
			any = true;
		}
	}
	return any;
}

void controller_register(unsigned int broker)
{
	unsigned int slot = OWN_SLOT + broker;

	epochs[broker] += 10;
	perform("cluster-set %u cluster-id=" CLUSTER_ID " secret=" CLUSTER_SECRET, slot);
	settle(500);
	perform("cluster-set %u broker-epoch=%d controller=1 voters=ints:1,2,3 agreed-level=%d", slot, epochs[broker],
		LEVEL);
	for (unsigned int to = 0; to < BROKERS; to++)
		for (unsigned int node = 1; node <= 3 && epochs[to]; node++)
			perform("peer-new %u id=%u epoch=%d address=" ADDRESS " port=%u rack=r%u", OWN_SLOT + to, node,
				node == 3 ? 10 : epochs[node - 1] ?: 10, node, PORT_PLAIN, node);
	tell_entries(broker);
	for (struct topic *topic = topics; topic < topics + TOPICS_MAX; topic++)
		for (unsigned int i = 0; topic->name[0] && i < topic->count; i++)
			elect(topic, i, topic->partitions[i].leader);
}

static void run_lead(const void *unused)
{
	struct topic *topic = find(ask_text("topic", "t"));
	s64 which = ask_number("partition", "-1"), leader = ask_range("leader", "1", -1, 3) ?: 1;
	unsigned int isr = ask_range("isr", "3", 0, 7);

	for (unsigned int i = 0; clustered && topic && topic->name[0] && i < topic->count; i++) {
		if (which >= 0 && which != i)
			continue;
		topic->partitions[i].isr = isr;
		elect(topic, i, leader);
		step->op->served = true;
	}
}

static void run_controller(const void *unused)
{
	away = ask_number("away", "1");
	behind = true;
	step->op->served = true;
}

void controller_init(void)
{
	op_add("lead", run_lead, NULL, 20);
	op_add("controller", run_controller, NULL, 3);
}

void controller_reset(void)
{
	for (struct topic *topic = topics; topic < topics + TOPICS_MAX; topic++)
		topic->name[0] = 0;
	memset(epochs, 0, sizeof(epochs));
	topics_made = 0;
	entries_count = 0;
	entries_index = 1;
	away = false;
	behind = false;
}
