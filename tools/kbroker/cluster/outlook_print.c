// SPDX-License-Identifier: GPL-2.0-or-later
/* Plans, progress and the state of healing, as text and as JSON. */
#include <inttypes.h>

#include "cli/served.h"
#include "cluster/outlook.h"

const char *kb_brokers_text(const struct kbd_attr *ids, char buf[KB_IDS_TEXT])
{
	struct kb_ids list;

	kb_ids_decode(ids->data, ids->len, &list);
	return kb_ids_text(&list, buf);
}

/* Like kb_human_span(), but in whole seconds */
static const char *rough_span(int64_t ms, char buf[24])
{
	if (ms >= 120 * 1000)
		return kb_human_span(ms, buf);
	snprintf(buf, 24, "%d s", ms < 1000 ? 1 : (int)(ms + 500) / 1000);
	return buf;
}

const char *kb_outlook_left(const struct kb_outlook *outlook, int64_t time_ms, char buf[KB_LEFT_TEXT])
{
	uint32_t count = outlook->moves + outlook->leaders;
	char bytes[16], span[24];

	if (!outlook->planned)
		return "the controller is making a plan";
	if (!count)
		return "no move is in progress";
	snprintf(buf, KB_LEFT_TEXT, "%u partition%s, %s%s%s left", count, KB_PLURAL(count),
		 kb_human_bytes(outlook->bytes, bytes), time_ms < 0 ? "" : ", about ",
		 time_ms < 0 ? "" : rough_span(time_ms, span));
	return buf;
}

/* ---- text ---- */

/* Pipes get plain numbers. */
static void bytes_cell(struct kb_table *tab, const struct kbd_attr *bytes)
{
	char text[16];

	if (kb.out_tty)
		kb_table_cell(tab, "%s", kb_human_bytes(kbd_u64(bytes), text));
	else
		kb_table_cell(tab, "%" PRIu64, (uint64_t)kbd_u64(bytes));
}

/** kb_outlook_print_moves() - a table of the listed moves and an empty line, if there are any; returns their number */
size_t kb_outlook_print_moves(const struct kb_outlook *outlook)
{
	static const char *const heads[] = { "TOPIC", ">PARTITION", "FROM", "TO", ">TO-COPY" };
	struct kbd_attr move[KBD_MOVE_END];
	struct kb_table *tab = NULL;
	size_t pos = 0, count = 0;
	char ids[KB_IDS_TEXT];

	while (kb_outlook_next(outlook, &pos, KBD_A_MOVE, move, KBD_MOVE_END)) {
		if (!count++)
			tab = kb_table_new(heads, ARRAY_SIZE(heads));
		kb_table_cell(tab, "%s", kbd_text(&move[KBD_MOVE_TOPIC]));
		kb_table_cell(tab, "%u", kbd_u32(&move[KBD_MOVE_PARTITION]));
		kb_table_cell(tab, "%s", kb_brokers_text(&move[KBD_MOVE_FROM], ids));
		kb_table_cell(tab, "%s", kb_brokers_text(&move[KBD_MOVE_TO], ids));
		bytes_cell(tab, &move[KBD_MOVE_BYTES]);
	}
	if (tab) {
		kb_table_print(tab);
		putchar('\n');
	}
	return count;
}

static void print_shares(const struct kb_outlook *plan)
{
	static const char *const heads[] = { "BROKER", "REPLICAS", "LEADS", "SIZE" };
	struct kb_table *tab = kb_table_new(heads, ARRAY_SIZE(heads));
	struct kbd_attr node[KBD_NODE_END];
	char before[16], after[16];
	size_t pos = 0;

	while (kb_outlook_next(plan, &pos, KBD_A_NODE, node, KBD_NODE_END)) {
		kb_table_cell(tab, "%u", kbd_u32(&node[KBD_NODE_ID]));
		kb_table_cell(tab, "%u -> %u", kbd_u32(&node[KBD_NODE_REPLICAS]),
			      kbd_u32(&node[KBD_NODE_NEW_REPLICAS]));
		kb_table_cell(tab, "%u -> %u", kbd_u32(&node[KBD_NODE_LEADERS]), kbd_u32(&node[KBD_NODE_NEW_LEADERS]));
		kb_table_cell(tab, "%s -> %s", kb_human_bytes(kbd_u64(&node[KBD_NODE_BYTES]), before),
			      kb_human_bytes(kbd_u64(&node[KBD_NODE_NEW_BYTES]), after));
	}
	kb_table_print(tab);
	putchar('\n');
}

static void print_rate(const struct kb_outlook *outlook)
{
	char rate[16];

	if (outlook->rate)
		printf(" at up to %s/s per broker", kb_human_bytes(outlook->rate, rate));
	else
		printf(" at full speed");
}

/** kb_outlook_print_plan() - each broker's share before and after a plan, and the sums */
void kb_outlook_print_plan(const struct kb_outlook *plan, bool each_move)
{
	size_t all = (size_t)plan->moves + plan->leaders, listed = each_move ? kb_outlook_print_moves(plan) : all;
	int64_t time_ms = kb_outlook_time_ms(plan);
	char bytes[16], span[24];

	if (listed < all)
		printf("and %zu more\n\n", all - listed);
	print_shares(plan);
	if (plan->moves) {
		printf("%u partition%s to change, %s to copy", plan->moves, KB_PLURAL(plan->moves),
		       plan->bytes ? kb_human_bytes(plan->bytes, bytes) : "nothing");
		if (plan->bytes)
			print_rate(plan);
		if (time_ms >= 1000)
			printf(": about %s", rough_span(time_ms, span));
		putchar('\n');
	}
	if (plan->leaders)
		printf("%u partition%s only another leader\n", plan->leaders, plan->leaders == 1 ? " gets" : "s get");
	if (!all && !plan->obstacle[0])
		puts("nothing to move");
	if (each_move && plan->obstacle[0])
		printf("would wait: %s\n", plan->obstacle);
}

static void print_remedy(uint32_t id, bool has_replicas)
{
	char text[96];

	snprintf(text, sizeof(text),
		 "start it, or if it is permanently lost, run 'kbroker cluster leave --id %u'", id);
	kb_served_trim(text);
	printf("%s; %s", has_replicas ? "" : " and has no replicas", text);
}

static void print_node(const struct kbd_attr *node)
{
	uint32_t id = kbd_u32(&node[KBD_NODE_ID]), flags = kbd_u32(&node[KBD_NODE_FLAGS]);
	uint32_t replicas = kbd_u32(&node[KBD_NODE_REPLICAS]);
	bool failed = flags & KBD_NODE_IS_FAILED;
	char span[24];

	if (flags & KBD_NODE_IS_MAINTAINED) {
		printf("node %u is in maintenance; 'kbroker cluster maintenance off --id %u' ends that\n", id, id);
	} else if (node[KBD_NODE_SILENT].data) {
		printf("node %u has %s for %s", id, failed ? "had no working disk" :
		       "been unreachable",
		       rough_span((int64_t)kbd_u64(&node[KBD_NODE_SILENT]), span));
		if (flags & KBD_NODE_IS_REPLACED && replicas)
			printf(" and is being replaced: %u replica%s left", replicas, KB_PLURAL(replicas));
		else if (!(flags & KBD_NODE_IS_LEAVING) && !failed)
			print_remedy(id, replicas);
		putchar('\n');
	} else if (flags & KBD_NODE_IS_UNREACHED) {
		printf("node %u cannot be reached, so it gets no replicas and its partitions get new leaders\n",
		       id);
	} else if (flags & KBD_NODE_IS_SICK) {
		printf("node %u is unhealthy, so its partitions get new leaders%s\n", id,
		       flags & KBD_NODE_IS_SLOW ? " and it leaves the ISR" : "");
	} else if (flags & KBD_NODE_IS_NEW) {
		printf("node %u is getting its share of the replicas\n", id);
	}
}

/** kb_outlook_print_healing() - the setting, and a line for each node that it concerns */
void kb_outlook_print_healing(const struct kb_outlook *outlook)
{
	struct kbd_attr node[KBD_NODE_END];
	size_t pos = 0;
	char span[24];

	printf("healing is %s a node is replaced after %s of silence\n",
	       outlook->heal ? "on:" : "off; with 'kbroker cluster heal on'", rough_span(outlook->after_ms, span));
	while (kb_outlook_next(outlook, &pos, KBD_A_NODE, node, KBD_NODE_END))
		print_node(node);
}

static void print_goal(const struct kbd_attr *goal)
{
	unsigned int factor = kbd_u16(&goal[KBD_GOAL_FACTOR]);

	switch (kbd_u8(&goal[KBD_GOAL_KIND])) {
	case KBD_TO_REBALANCE:
		puts("the cluster is rebalancing");
		if (factor > 1)
			printf("all topics are getting at least %u replicas\n", factor);
		break;
	case KBD_TO_REPLICATE:
		printf("topic %s is changing to replication factor %u\n", kbd_text(&goal[KBD_GOAL_TOPIC]), factor);
		break;
	case KBD_TO_MOVE:
		puts("the partitions of a reassignment file are moving");
		break;
	case KBD_TO_LEAVE:
		printf("node %u is leaving\n", kbd_u32(&goal[KBD_GOAL_NODE]));
		break;
	}
}

/** kb_outlook_print_work() - the goals and what is left of them; nothing if the cluster is idle */
void kb_outlook_print_work(const struct kb_outlook *outlook)
{
	struct kbd_attr goal[KBD_GOAL_END];
	char left[KB_LEFT_TEXT];
	size_t pos = 0;

	while (kb_outlook_next(outlook, &pos, KBD_A_GOAL, goal, KBD_GOAL_END))
		print_goal(goal);
	if (kb_outlook_busy(outlook)) {
		printf("progress: %s", kb_outlook_left(outlook, kb_outlook_time_ms(outlook), left));
		if (outlook->bytes)
			print_rate(outlook);
		putchar('\n');
	}
	if (outlook->obstacle[0])
		printf("waiting: %s\n", outlook->obstacle);
}

/* ---- JSON ---- */

void kb_brokers_json(struct kb_json *js, const char *key, const struct kbd_attr *ids)
{
	struct kb_ids list;
	size_t i;

	kb_ids_decode(ids->data, ids->len, &list);
	kb_json_array(js, key);
	for (i = 0; i < list.count; i++)
		kb_json_s64(js, NULL, list.id[i]);
	kb_json_array_end(js);
}

/* The list has the keys of Kafka's reassignment files. */
/* Returns how many partitions it has listed. */
static size_t json_moves(struct kb_json *js, const struct kb_outlook *outlook)
{
	bool known = outlook->planned;
	struct kbd_attr move[KBD_MOVE_END];
	size_t pos = 0, count;

	kb_json_known(js, "moves", known ? (int64_t)outlook->moves : -1);
	kb_json_known(js, "leader_changes", known ? (int64_t)outlook->leaders : -1);
	kb_json_known(js, "bytes", known ? (int64_t)outlook->bytes : -1);
	kb_json_u64(js, "rate", outlook->rate);
	kb_json_known(js, "estimate_ms", kb_outlook_time_ms(outlook));
	if (outlook->obstacle[0])
		kb_json_string(js, "waiting", outlook->obstacle);
	kb_json_array(js, "partitions");
	for (count = 0; kb_outlook_next(outlook, &pos, KBD_A_MOVE, move, KBD_MOVE_END); count++) {
		kb_json_object(js, NULL);
		kb_json_string(js, "topic", kbd_text(&move[KBD_MOVE_TOPIC]));
		kb_json_u64(js, "partition", kbd_u32(&move[KBD_MOVE_PARTITION]));
		kb_brokers_json(js, "from", &move[KBD_MOVE_FROM]);
		kb_brokers_json(js, "replicas", &move[KBD_MOVE_TO]);
		kb_json_u64(js, "bytes", kbd_u64(&move[KBD_MOVE_BYTES]));
		kb_json_object_end(js);
	}
	kb_json_array_end(js);
	return count;
}

static void json_share(struct kb_json *js, const struct kbd_attr *node, bool after)
{
	kb_json_object(js, after ? "after" : "before");
	kb_json_u64(js, "replicas", kbd_u32(&node[after ? KBD_NODE_NEW_REPLICAS : KBD_NODE_REPLICAS]));
	kb_json_u64(js, "leads", kbd_u32(&node[after ? KBD_NODE_NEW_LEADERS : KBD_NODE_LEADERS]));
	kb_json_u64(js, "bytes", kbd_u64(&node[after ? KBD_NODE_NEW_BYTES : KBD_NODE_BYTES]));
	kb_json_object_end(js);
}

/** kb_outlook_json_plan() - print a plan as a whole document */
void kb_outlook_json_plan(const struct kb_outlook *plan, const char *state)
{
	struct kbd_attr node[KBD_NODE_END];
	size_t all = (size_t)plan->moves + plan->leaders, pos = 0, listed;
	struct kb_json js;

	kb_json_init(&js, stdout, true);
	kb_json_object(&js, NULL);
	kb_json_u64(&js, "version", 1);
	kb_json_string(&js, "state", state);
	kb_json_array(&js, "brokers");
	while (kb_outlook_next(plan, &pos, KBD_A_NODE, node, KBD_NODE_END)) {
		kb_json_object(&js, NULL);
		kb_json_u64(&js, "id", kbd_u32(&node[KBD_NODE_ID]));
		json_share(&js, node, false);
		json_share(&js, node, true);
		kb_json_object_end(&js);
	}
	kb_json_array_end(&js);
	listed = json_moves(&js, plan);
	kb_json_u64(&js, "unlisted", listed < all ? all - listed : 0);
	kb_json_object_end(&js);
	kb_json_finish(&js);
}

/** kb_outlook_json_node() - add members to the open object of broker @id */
void kb_outlook_json_node(struct kb_json *js, const struct kb_outlook *outlook, uint32_t id)
{
	struct kbd_attr node[KBD_NODE_END];
	uint32_t flags;

	if (!kb_outlook_node(outlook, id, node))
		return;
	flags = kbd_u32(&node[KBD_NODE_FLAGS]);
	kb_json_bool(js, "maintenance", flags & KBD_NODE_IS_MAINTAINED);
	kb_json_bool(js, "leaving", flags & KBD_NODE_IS_LEAVING);
	kb_json_bool(js, "replaced", flags & KBD_NODE_IS_REPLACED);
	kb_json_bool(js, "new", flags & KBD_NODE_IS_NEW);
	kb_json_bool(js, "sick", flags & KBD_NODE_IS_SICK);
	kb_json_known(js, "silent_ms", node[KBD_NODE_SILENT].data ? (int64_t)kbd_u64(&node[KBD_NODE_SILENT]) : -1);
}

void kb_outlook_json_healing(struct kb_json *js, const char *key, const struct kb_outlook *outlook)
{
	kb_json_object(js, key);
	kb_json_bool(js, "on", outlook->heal);
	kb_json_s64(js, "after_ms", outlook->after_ms);
	kb_json_object_end(js);
}

static void json_goal(struct kb_json *js, const struct kbd_attr *goal)
{
	static const char *const kinds[] = {
		[0] = "unknown",
		[KBD_TO_REBALANCE] = "rebalance",
		[KBD_TO_REPLICATE] = "replication_factor",
		[KBD_TO_MOVE] = "file",
		[KBD_TO_LEAVE] = "leave",
		[KBD_TO_MAINTAIN] = "maintenance",
		[KBD_TO_HEAL] = "heal",
		[KBD_TO_REPLACE] = "replace",
	};
	u8 kind = kbd_u8(&goal[KBD_GOAL_KIND]);

	kb_json_object(js, NULL);
	kb_json_string(js, "kind", kinds[kind < ARRAY_SIZE(kinds) ? kind : 0]);
	if (kind == KBD_TO_LEAVE || kind == KBD_TO_REPLACE)
		kb_json_u64(js, "id", kbd_u32(&goal[KBD_GOAL_NODE]));
	if (kind == KBD_TO_REPLICATE)
		kb_json_string(js, "topic", kbd_text(&goal[KBD_GOAL_TOPIC]));
	if (kbd_u16(&goal[KBD_GOAL_FACTOR]))
		kb_json_u64(js, "replication_factor", kbd_u16(&goal[KBD_GOAL_FACTOR]));
	kb_json_object_end(js);
}

void kb_outlook_json_work(struct kb_json *js, const char *key, const struct kb_outlook *outlook)
{
	struct kbd_attr goal[KBD_GOAL_END];
	size_t pos = 0;

	kb_json_object(js, key);
	kb_json_string(js, "state", outlook->obstacle[0] ? "waiting" : kb_outlook_busy(outlook) ? "moving" : "idle");
	kb_json_array(js, "goals");
	while (kb_outlook_next(outlook, &pos, KBD_A_GOAL, goal, KBD_GOAL_END))
		json_goal(js, goal);
	kb_json_array_end(js);
	json_moves(js, outlook);
	kb_json_object_end(js);
}
