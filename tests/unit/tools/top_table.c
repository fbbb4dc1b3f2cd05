// SPDX-License-Identifier: GPL-2.0-only
/*
 * top_table COLUMNS NAME [ROWS KEY]: what a terminal of that width shows of a broker with the topic NAME
 *
 * With ROWS the broker has many healthy topics, some processes and four warnings, and KEY (a, t or w) was pressed.
 */
#include <stdlib.h>

#include "kbroker.h"
#include "watch/top.h"

struct kb_state kb = { .out_tty = true };

static void print_crowd(struct kb_watch *watch, char *name, size_t rows, size_t columns, char key)
{
	static struct kb_snap_process processes[3];
	static struct kb_snap_topic topics[23];
	static struct kb_notice notices[4];
	size_t i;

	for (i = 0; i < ARRAY_SIZE(topics); i++)
		topics[i] = (struct kb_snap_topic){
			.name = i ? kb_asprintf("topic-%zu", i) : name, .count = 1, .bytes = i << 20,
		};
	for (i = 0; i < ARRAY_SIZE(processes); i++)
		processes[i] = (struct kb_snap_process){ .name = "cat", .topic = "t" };
	for (i = 0; i < ARRAY_SIZE(notices); i++)
		notices[i] = (struct kb_notice){
			KB_NOTICE_WARNING,
			"Group billing-of-the-northern-region has no members and is 11 min behind: 48213 records. Start its consumers.",
			"kbroker group reset-offsets 'a group; with spaces a group; with spaces ' --topic com.example.payments.transactions.settled-changelog --to-earliest",
		};
	watch->notices = (struct kb_notices){ notices, ARRAY_SIZE(notices) };
	watch->seconds = 2;
	watch->now.at_ms = 1798091634000;
	watch->now.broker.started_ms = watch->now.at_ms - 11 * 60000;
	watch->now.topics = topics;
	watch->now.topics_count = ARRAY_SIZE(topics);
	watch->now.processes = processes;
	watch->now.processes_count = columns >= 79 ? ARRAY_SIZE(processes) : 0;
	kb_top_print(watch, key == 't' ? KB_TOP_TOPICS : key == 'w' ? KB_TOP_NOTICES : KB_TOP_ALL, rows, columns);
}

int main(int argc, char **argv)
{
	static struct kb_watch watch;
	struct kb_snap_topic topics[] = {
		{
			.name = "orders", .count = 3, .records = 4816200, .bytes = 1234567890, .rate = 4120,
			.byte_rate = 1234567, .times = { { 1, 4 }, { 0.05, 0.3 } },
		}, {
			.name = argc == 3 ? argv[2] : "", .count = 12, .leaderless = 1, .behind = 7, .broken = 2,
			.times = { { KB_NO_RATE, KB_NO_RATE }, { KB_NO_RATE, KB_NO_RATE } },
		},
	};

	if (argc != 3 && argc != 5)
		return 2;
	watch.now.broker = (struct kb_snap_broker){ .name = "one", .id = 1, .state = KBROKER_BROKER_STATE_RUNNING };
	if (argc == 5) {
		print_crowd(&watch, argv[2], strtoul(argv[3], NULL, 10), strtoul(argv[1], NULL, 10), argv[4][0]);
		return 0;
	}
	watch.now.topics = topics;
	watch.now.topics_count = 2;
	kb_top_print(&watch, KB_TOP_TOPICS, 24, strtoul(argv[1], NULL, 10));
	return 0;
}
