// SPDX-License-Identifier: GPL-2.0-only
/* top_table COLUMNS NAME: what a terminal of that width shows of a broker with the topic NAME */
#include <stdlib.h>

#include "kbroker.h"
#include "watch/top.h"

struct kb_state kb = { .out_tty = true };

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

	if (argc != 3)
		return 2;
	watch.now.broker = (struct kb_snap_broker){ .name = "one", .id = 1, .state = KBROKER_BROKER_STATE_RUNNING };
	watch.now.topics = topics;
	watch.now.topics_count = 2;
	kb_top_print(&watch, KB_TOP_TOPICS, 24, strtoul(argv[1], NULL, 10));
	return 0;
}
