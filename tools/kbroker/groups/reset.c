// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * "kbroker group reset-offsets": set the offsets from which a group continues,
 * or from which a new group starts. This file computes the offsets; the kernel
 * commits them, unless the group has members.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "groups/groups.h"
#include "groups/offset_plan.h"
#include "groups/queue.h"
#include "kbroker.h"
#include "kernel/device.h"
#include "kernel/objects.h"

const struct kb_opt kb_group_reset_opts[] = {
	{ "topic", 't', "TOPIC[:0,2,5-7]", "reset this topic, or these partitions of it; repeatable" },
	{ "all-topics", 0, NULL, "reset all topics that the group has offsets for" },
	{ "to-earliest", 0, NULL, "reset to the oldest record" },
	{ "to-latest", 0, NULL, "reset to the end of the log" },
	{ "to-offset", 0, "earliest|latest|N|-N|@TIME",
	  "reset to this offset, in any form that 'kbroker consume --offset' accepts", true },
	{ "to-datetime", 0, "TIME",
	  "reset to the first record at or after this time (ms, -2h, 2026-01-31T12:00Z)" },
	{ "shift-by", 0, "N", "move the offsets forward by N records, or back if N is negative" },
	{ "to-current", 0, NULL, "keep the current offsets, moving those whose records retention removed" },
	{ "by-duration", 0, "DURATION", "reset to the first record of the last 90m, or PT1H30M" },
	{ "from-group", 0, "CONSUMER-GROUP", "reset to the committed offsets of this group" },
	{ "from-file", 0, "FILE", "reset to the offsets in this CSV file of --export or of Kafka" },
	{ "export", 0, NULL, "print the offsets as CSV, and commit them only with --execute" },
	{ "queue", 0, NULL, "if the group does not exist, create it as a queue instead of a consumer group" },
	{ "dry-run", 'n', NULL, "show the new offsets without committing them" },
	{ "execute", 0, NULL, "commit the new offsets: the default, accepted for compatibility with Kafka's tool" },
	KB_OPT_NO_WAIT,
	{ 0 }
};

/* How long a reset waits for the election of a leader, and how often it looks */
#define LEADER_MS	30000
#define LEADER_STEP_MS	100

#define NO_OFFSETS	"cannot find the offsets of %s partition %" PRId32 ": "

/* BACK_FROM_END has no option here: see kb_group_set_start() */
enum target {
	TO_EARLIEST, TO_LATEST, TO_OFFSET, TO_TIME, SHIFT_BY, TO_CURRENT, BY_DURATION, FROM_GROUP,
	FROM_FILE, TARGETS, BACK_FROM_END
};

/* by enum target */
static const char *const target_opts[TARGETS] = {
	"to-earliest", "to-latest", "to-offset", "to-datetime", "shift-by", "to-current",
	"by-duration", "from-group", "from-file",
};

/**
 * struct place - one partition to be set
 * @topic: its topic, of struct reset
 * @partition: its number
 * @start: log start
 * @end: high watermark
 * @before: committed offset, -1 none
 * @offset: new offset
 * @remote: this broker does not lead, so only the leader knows @start and @end
 * @follows: this broker has a replica, which may be behind
 * @leaderless: it is a partition of a cluster, and has no leader
 * @offline: its log has failed or is not open here, and no other broker leads
 */
struct place {
	const char *topic;
	int32_t partition;
	int64_t start;
	int64_t end;
	int64_t before;
	int64_t offset;
	bool remote;
	bool follows;
	bool leaderless;
	bool offline;
};

/**
 * struct reset - the state of the command
 * @group: name of the group
 * @target: where to
 * @option: name of the option that gave an offset
 * @value: the offset, a number of records, or a time
 * @plan: the offsets of FROM_GROUP and FROM_FILE
 * @topics: topics named by --topic, or those that @plan or the group has offsets for
 * @topics_count: how many
 * @places: partitions
 * @count: how many
 * @now: the group; empty if it does not exist
 * @share: it is a share group, or is to be one
 */
struct reset {
	const char *group;
	enum target target;
	const char *option;
	int64_t value;
	struct kb_offset_plan plan;
	struct kb_group_topic *topics;
	size_t topics_count;
	struct place *places;
	size_t count;
	struct kb_groups now;
	bool share;
};

/* the value of --offset or --to-offset */
static int read_start(struct reset *r, const char *option, const char *text)
{
	static const enum target targets[] = {
		[KB_START_BEGINNING] = TO_EARLIEST, [KB_START_END] = TO_LATEST, [KB_START_OFFSET] = TO_OFFSET,
		[KB_START_BACK] = BACK_FROM_END, [KB_START_TIME] = TO_TIME,
	};
	struct kb_start from;
	int ret = kb_parse_start(option, text, &from);

	if (ret != KB_OK)
		return ret;
	r->option = option;
	r->target = targets[from.kind];
	r->value = from.value;
	return KB_OK;
}

static bool has_plan(const struct reset *r)
{
	return r->target == FROM_GROUP || r->target == FROM_FILE;
}

/* A plain --export saves the committed offsets as they are, so it needs no log. */
static bool needs_logs(const struct reset *r)
{
	return r->target != FROM_GROUP || kb_opt_has("from-group") || kb_opt_has("execute");
}

static int read_duration(struct reset *r)
{
	int64_t now = kb_now_ms(), span = 0;
	int ret = kb_arg_span("--by-duration", kb_opt_get("by-duration"), 0, INT64_MAX, &span);

	r->target = TO_TIME;
	r->value = span < now ? now - span : 0;
	return ret;
}

static int read_options(struct reset *r)
{
	const char *text;
	int target, ret = KB_OK;
	size_t i;

	r->target = TARGETS;
	for (target = 0; target < TARGETS; target++) {
		if (!kb_opt_has(target_opts[target]))
			continue;
		if (r->target != TARGETS)
			return kb_usage("--%s and --%s cannot be used together", target_opts[r->target],
					target_opts[target]);
		r->target = target;
	}
	if (r->target == TARGETS && !kb_opt_has("export"))
		return kb_usage("give the new offsets with --shift-by, --by-duration, %s",
				"or one of the options that begin with --to- or --from-");
	if (r->target == TARGETS)
		r->target = FROM_GROUP;
	if (kb_opt_has("export") && (kb.json || kb_opt_has("no-wait")))
		return kb_usage("--export and --%s cannot be used together",
				kb.json ? "json" : "no-wait");
	if (kb_opt_has("dry-run") && kb_opt_has("execute"))
		return kb_usage("--dry-run and --execute cannot be used together");
	if (r->target == TO_OFFSET)
		ret = read_start(r, "to-offset", kb_opt_get("to-offset"));
	else if (r->target == BY_DURATION)
		ret = read_duration(r);
	if (ret == KB_OK)
		ret = kb_opt_s64("shift-by", -INT64_MAX, INT64_MAX, &r->value);
	if (ret == KB_OK && kb_opt_get("to-datetime"))
		ret = kb_parse_time("--to-datetime", kb_opt_get("to-datetime"), &r->value);
	if (ret != KB_OK)
		return ret;
	if (kb_opt_get("topic") && kb_opt_has("all-topics"))
		return kb_usage("--topic and --all-topics cannot be used together");
	if (!kb_opt_get("topic") && !kb_opt_has("all-topics") && !has_plan(r))
		return kb_usage("give --topic, or --all-topics");
	for (i = 0; (text = kb_opt_nth("topic", i)) && ret == KB_OK; i++) {
		r->topics = kb_realloc(r->topics, (i + 1) * sizeof(*r->topics));
		r->topics_count++;
		ret = kb_group_topic_parse(text, &r->topics[i]);
	}
	return ret;
}

/* Offsets are sorted, so those of a topic follow each other. */
static void add_topic(struct reset *r, const char *name)
{
	if (r->topics_count && !strcmp(r->topics[r->topics_count - 1].name, name))
		return;
	r->topics = kb_realloc(r->topics, (r->topics_count + 1) * sizeof(*r->topics));
	r->topics[r->topics_count++] = (struct kb_group_topic){ .name = kb_strdup(name) };
}

/* the topics that the plan, or else the group, has offsets for */
static int find_topics(struct kb_nl *nl, struct reset *r)
{
	const struct kb_group *group = r->now.count ? &r->now.list[0] : NULL;
	size_t i;

	for (i = 0; i < r->plan.count; i++)
		add_topic(r, r->plan.list[i].topic);
	for (i = 0; !has_plan(r) && group && i < group->count; i++)
		if (!kb_offset_is_orphaned(nl, &group->offsets[i]))
			add_topic(r, group->offsets[i].topic);
	if (r->topics_count)
		return KB_OK;
	return kb_fail(ENOENT, "name the topic with --topic", "group %s has no committed offsets yet", r->group);
}

static int64_t committed(const struct reset *r, const char *topic, int32_t partition)
{
	const struct kb_group *group = r->now.count ? &r->now.list[0] : NULL;
	size_t i;

	for (i = 0; group && i < group->count; i++)
		if (group->offsets[i].partition == partition && !strcmp(group->offsets[i].topic, topic))
			return group->offsets[i].committed;
	return -1;
}

/**
 * struct finding - the partitions of a topic being taken
 * @r: where to
 * @topic: the topic
 * @self: node.id of this broker
 */
struct finding {
	struct reset *r;
	const char *topic;
	int32_t self;
};

static void take_place(const struct kb_nl_msg *msg, void *arg)
{
	uint8_t state = kb_attr_u8(msg->attrs[KBROKER_A_PARTITION_STATE]);
	int32_t leader = kb_attr_s32(msg->attrs[KBROKER_A_PARTITION_LEADER]);
	struct finding *finding = arg;
	struct reset *r = finding->r;
	struct place *place;

	r->places = kb_realloc(r->places, (r->count + 1) * sizeof(*r->places));
	place = &r->places[r->count++];
	*place = (struct place){
		.topic = finding->topic,
		.partition = kb_attr_s32(msg->attrs[KBROKER_A_PARTITION_INDEX]),
		.start = kb_attr_s64(msg->attrs[KBROKER_A_PARTITION_LOG_START]),
		.end = kb_attr_s64(msg->attrs[KBROKER_A_PARTITION_HIGH_WATERMARK]),
		.follows = state == KBROKER_PARTITION_STATE_FOLLOWER,
	};
	place->remote = place->follows || state == KBROKER_PARTITION_STATE_REMOTE ||
			(leader >= 0 && leader != finding->self);
	place->leaderless = place->remote && leader < 0;
	place->offline = !place->remote && (state == KBROKER_PARTITION_STATE_OFFLINE ||
					    state == KBROKER_PARTITION_STATE_FAILED);
	place->before = committed(r, place->topic, place->partition);
}

/* Removes the partitions from @wanted that the plan has no offsets for. */
static int keep_planned(const struct reset *r, const struct kb_group_topic *topic,
			size_t partitions, uint8_t *wanted)
{
	const struct kb_offset_plan *plan = &r->plan;
	bool any = false;

	for (const struct kb_planned *at = plan->list; at < plan->list + plan->count; at++)
		if (!topic->list && (size_t)at->partition >= partitions &&
		    !strcmp(at->topic, topic->name))
			return kb_fail(ERANGE, "add partitions, or select the others with --topic",
				       "%s names partition %" PRId32 " of topic %s, which has %zu",
				       plan->source, at->partition, at->topic, partitions);
	for (size_t i = 0; i < partitions; i++) {
		wanted[i] = wanted[i] && kb_offset_plan_find(plan, topic->name, (int32_t)i) >= 0;
		any |= wanted[i];
	}
	return any ? KB_OK : kb_fail(ENOENT, NULL, "%s has no offsets for %stopic %s", plan->source,
				     topic->list ? "these partitions of " : "", topic->name);
}

static int list_places(struct kb_nl *nl, struct reset *r, const struct kb_group_topic *topic)
{
	struct finding finding = { r, topic->name, kb_own_id(nl) };
	struct nl_msg *msg = kb_request(nl, KBROKER_CMD_PARTITION_GET, NLM_F_DUMP);
	size_t from = r->count, to = from, i;
	uint8_t *wanted;
	int ret;

	kb_put_text(msg, KBROKER_A_PARTITION_TOPIC, topic->name);
	ret = kb_nl_call(nl, msg, take_place, &finding);
	if (ret)
		return kb_nl_refused(nl, ret, "'kbroker topic list' lists the topics",
				     "cannot reset offsets of topic %s", topic->name);
	wanted = kb_alloc(r->count - from + 1);
	ret = kb_parse_partitions("topic", topic->list, (uint32_t)(r->count - from), wanted);
	if (ret == KB_OK && has_plan(r))
		ret = keep_planned(r, topic, r->count - from, wanted);
	for (i = from; i < r->count && ret == KB_OK; i++)
		if (wanted[r->places[i].partition])
			r->places[to++] = r->places[i];
	r->count = to;
	free(wanted);
	return ret;
}

/*
 * Without a leader, a follower's device would answer with its own offsets, so wait for one.
 * With @only_new, leave out the partitions for which the group has an offset.
 */
static int find_places(struct kb_nl *nl, struct reset *r, const struct kb_group_topic *topic,
		       bool only_new)
{
	int64_t end = kb_mono_ms() + LEADER_MS;
	size_t from = r->count, to, i;
	int32_t leaderless;
	int ret;

	do {
		r->count = from;
		ret = list_places(nl, r, topic);
		leaderless = -1;
		for (i = to = from; i < r->count; i++) {
			if (only_new && r->places[i].before >= 0)
				continue;
			if (ret == KB_OK && r->places[i].offline && needs_logs(r))
				return kb_fail(EIO, "'kbroker partition describe' shows the cause",
					       NO_OFFSETS "it is offline", topic->name,
					       r->places[i].partition);
			if (r->places[i].leaderless && needs_logs(r))
				leaderless = r->places[i].partition;
			r->places[to++] = r->places[i];
		}
		r->count = to;
		if (ret != KB_OK || leaderless < 0)
			return ret;
	} while (kb_mono_ms() < end && !kb_poll(NULL, 0, LEADER_STEP_MS));
	return kb_fail(EHOSTUNREACH, "'kbroker cluster status' shows brokers that are down",
		       NO_OFFSETS "it has no leader", topic->name, leaderless);
}

/* like Kafka's tool: move an offset outside the log to the nearer end of it, with a warning */
static void clamp(const struct reset *r, struct place *place)
{
	if (place->offset < place->start) {
		if (r->target == TO_OFFSET || r->target == SHIFT_BY || has_plan(r))
			kb_warn("%s partition %" PRId32 ": offset %" PRId64
				" no longer exists; using the oldest, %" PRId64,
				place->topic, place->partition, place->offset, place->start);
		place->offset = place->start;
	} else if (place->offset > place->end) {
		kb_warn("%s partition %" PRId32 ": offset %" PRId64
			" is past the end of the log; using the end, %" PRId64,
			place->topic, place->partition, place->offset, place->end);
		place->offset = place->end;
	}
}

static int64_t shifted(int64_t offset, int64_t by)
{
	int64_t sum;

	if (!__builtin_add_overflow(offset, by, &sum))
		return sum;
	return by > 0 ? INT64_MAX : INT64_MIN;
}

static int choose(const struct reset *r, const struct kb_topic_dev *dev, struct place *place)
{
	int ret = KB_OK;

	switch (r->target) {
	case TO_EARLIEST:
		place->offset = place->start;
		break;
	case TO_OFFSET:
		ret = kb_check_offset(r->option, r->value, place->end);
		place->offset = r->value;
		break;
	case TO_TIME:
		ret = kb_offset_of_time(dev, place->partition, r->value, &place->offset);
		/* records may have been appended since the end was read */
		if (ret == KB_OK && place->offset > place->end)
			place->end = place->offset;
		break;
	case SHIFT_BY:
		if (place->before < 0)
			return kb_fail(ENOENT, "set a first offset with --to-earliest, --to-latest or --to-offset",
				       "cannot shift %s partition %" PRId32 ": group %s has no offset for it",
				       place->topic, place->partition, r->group);
		place->offset = shifted(place->before, r->value);
		break;
	case TO_CURRENT:
		place->offset = place->before < 0 ? place->end : place->before;
		break;
	case FROM_GROUP:
	case FROM_FILE:
		place->offset = kb_offset_plan_find(&r->plan, place->topic, place->partition);
		break;
	case BACK_FROM_END:
		place->offset = shifted(place->end, -r->value);
		break;
	default:
		place->offset = place->end;
	}
	if (ret == KB_OK && needs_logs(r))
		clamp(r, place);
	return ret;
}

/*
 * The device asks the leader, unless this broker's replica counts as in sync. That one can still be
 * behind, so it first has to get what the leader has committed.
 */
static int find_remote_ends(const struct kb_topic_dev *dev, struct place *place)
{
	struct kbroker_position at = { .partition = -1 };
	int fd, ret = kb_partition_open(dev, place->partition, O_RDONLY | O_NONBLOCK, &fd);
	int err;

	if (ret != KB_OK)
		return ret;
	err = place->follows ? -kb_partition_catch_up(dev, place->partition) : 0;
	if (!err && ioctl(fd, KBROKER_IOC_GET_POSITION, &at))
		err = errno;
	place->start = at.log_start;
	place->end = at.log_end;
	/* A follower's log can end above the high watermark, at which a seek stops. */
	if (!err && place->follows && at.log_end > at.high_watermark) {
		place->end = lseek(fd, at.log_end, SEEK_SET);
		err = place->end < 0 ? errno : 0;
	}
	close(fd);
	if (err)
		return kb_fail_errno(err, "cannot ask the leader of %s partition %" PRId32
				     " for its offsets", place->topic, place->partition);
	return KB_OK;
}

static int choose_all(struct reset *r)
{
	struct kb_topic_dev dev = { 0 };
	int ret = KB_OK;
	size_t i;

	for (i = 0; i < r->count && ret == KB_OK; i++) {
		bool asks = r->places[i].remote && needs_logs(r);

		if ((r->target == TO_TIME || asks) && dev.topic != r->places[i].topic) {
			kb_topic_dev_release(&dev);
			ret = kb_topic_dev_find(r->places[i].topic, &dev);
		}
		if (ret == KB_OK && asks)
			ret = find_remote_ends(&dev, &r->places[i]);
		if (ret == KB_OK)
			ret = choose(r, &dev, &r->places[i]);
	}
	kb_topic_dev_release(&dev);
	return ret;
}

static int apply(struct kb_nl *nl, const struct reset *r)
{
	char *what = kb_asprintf("cannot reset offsets of group %s", r->group);
	struct nl_msg *msg = NULL;
	size_t i, done = 0;
	int ret = KB_OK;

	for (i = 0; i < r->count && ret == KB_OK; i++) {
		if (!msg)
			msg = kb_group_change_request(nl, KBROKER_CMD_GROUP_OFFSET_SET, r->group, r->share);
		kb_group_put_offset(msg, r->places[i].topic, r->places[i].partition, &r->places[i].offset);
		if (i + 1 < r->count && (i + 1) % KB_GROUP_OFFSETS_STEP)
			continue;
		ret = kb_group_change(nl, msg, what);
		msg = NULL;
		if (ret == KB_OK)
			done = i + 1;
	}
	if (ret != KB_OK && done)
		kb_fail(0, "'kbroker group reset-offsets --dry-run' lists the partitions in this order",
			"the command has set the first %zu of %zu offsets, up to partition %" PRId32 " of topic %s",
			done, r->count, r->places[done - 1].partition, r->places[done - 1].topic);
	free(what);
	return ret;
}

static void print_places(const struct reset *r)
{
	static const char *const heads[] = { "GROUP", "TOPIC", ">PARTITION", ">OLD-OFFSET", ">NEW-OFFSET" };
	struct kb_table *tab = kb_table_new(heads, ARRAY_SIZE(heads));
	size_t i;

	for (i = 0; i < r->count; i++) {
		kb_table_cell(tab, "%s", r->group);
		kb_table_cell(tab, "%s", r->places[i].topic);
		kb_table_cell(tab, "%" PRId32, r->places[i].partition);
		kb_table_known(tab, r->places[i].before);
		kb_table_cell(tab, "%" PRId64, r->places[i].offset);
	}
	kb_table_print(tab);
}

static void json_places(const struct reset *r)
{
	struct kb_json js;
	size_t i;

	kb_json_init(&js, stdout, true);
	kb_json_array(&js, NULL);
	for (i = 0; i < r->count; i++) {
		kb_json_object(&js, NULL);
		kb_json_string(&js, "group", r->group);
		kb_json_string(&js, "topic", r->places[i].topic);
		kb_json_s64(&js, "partition", r->places[i].partition);
		kb_json_known(&js, "old_offset", r->places[i].before);
		kb_json_s64(&js, "new_offset", r->places[i].offset);
		kb_json_object_end(&js);
	}
	kb_json_array_end(&js);
	kb_json_finish(&js);
}

static void export_places(const struct reset *r)
{
	for (const struct place *at = r->places; at < r->places + r->count; at++)
		printf("%s,%" PRId32 ",%" PRId64 "\n", at->topic, at->partition, at->offset);
}

static int load_plan(struct kb_nl *nl, struct reset *r)
{
	if (r->target == FROM_FILE)
		return kb_offset_plan_read(&r->plan, kb_opt_get("from-file"), r->group);
	return kb_offset_plan_copy(&r->plan, nl, kb_opt_get("from-group") ?: r->group);
}

static int reset(struct kb_nl *nl, struct reset *r)
{
	bool dry = kb_opt_has("dry-run") || (kb_opt_has("export") && !kb_opt_has("execute"));
	size_t i;
	int ret;

	if (has_plan(r) && load_plan(nl, r))
		return KB_REFUSED;
	if (!dry)
		kb_queue_await_empty(nl, r->group);
	ret = kb_groups_load(nl, r->group, true, &r->now);
	/* resetting a group that does not exist yet sets its start */
	if (ret && ret != -ENOENT)
		return kb_nl_refused(nl, ret, NULL, "cannot reset offsets of group %s", r->group);
	r->share = r->now.count ? r->now.list[0].share : kb_opt_has("queue");
	if (!r->share && kb_opt_has("queue"))
		return kb_fail(EBUSY, "choose another name, or delete it with 'kbroker group delete'",
			       "cannot create queue %s: a consumer group has that name", r->group);
	if (kb_opt_has("dry-run") && r->now.count && r->now.list[0].members_count)
		kb_warn("group %s has members: its offsets can be reset once all have left", r->group);
	ret = r->topics_count ? KB_OK : find_topics(nl, r);
	for (i = 0; i < r->topics_count && ret == KB_OK; i++)
		ret = find_places(nl, r, &r->topics[i], false);
	if (ret == KB_OK)
		ret = choose_all(r);
	if (ret == KB_OK && !dry)
		ret = apply(nl, r);
	/* with --no-wait the ids of the operations were printed instead */
	if (ret != KB_OK || (!dry && kb_opt_has("no-wait")))
		return ret;
	if (kb.json)
		json_places(r);
	else if (kb_opt_has("export"))
		export_places(r);
	else
		print_places(r);
	return kb_out_check();
}

static void release(struct reset *r)
{
	size_t i;

	for (i = 0; i < r->topics_count; i++)
		free(r->topics[i].name);
	free(r->topics);
	free(r->places);
	kb_offset_plan_free(&r->plan);
}

/** kb_group_reset() - "group reset-offsets GROUP" */
int kb_group_reset(int argc, char **argv)
{
	struct reset r = { .group = argv[0] };
	struct kb_nl nl;
	int ret;

	(void)argc;
	if (!*r.group)
		return kb_fail(EINVAL, NULL, "the group name must not be empty");
	ret = read_options(&r);
	if (ret == KB_OK && kb_nl_open(&nl)) {
		ret = KB_REFUSED;
	} else if (ret == KB_OK) {
		ret = reset(&nl, &r);
		kb_nl_close(&nl);
	}
	kb_groups_free(&r.now);
	release(&r);
	return ret;
}

/**
 * kb_group_set_start() - set a group's first offsets, in the partitions that it has none for
 * @nl: connection
 * @now: the group; empty if it does not exist
 * @group: its name
 * @topic: the topic
 * @start: as "consume --offset" takes it
 *
 * Return: KB_OK, KB_USAGE or KB_REFUSED (reported).
 */
int kb_group_set_start(struct kb_nl *nl, const struct kb_groups *now, const char *group,
		       const char *topic, const char *start)
{
	struct reset r = { .group = group, .now = *now };
	int ret;

	ret = read_start(&r, "offset", start);
	if (ret == KB_OK) {
		r.topics = kb_alloc(sizeof(*r.topics));
		r.topics[r.topics_count++] = (struct kb_group_topic){ .name = kb_strdup(topic) };
		ret = find_places(nl, &r, &r.topics[0], true);
	}
	if (ret == KB_OK)
		ret = choose_all(&r);
	if (ret == KB_OK)
		ret = apply(nl, &r);
	release(&r);
	return ret;
}
