// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker serve node": the host's side of guest/failover.c. */
#include <stdlib.h>
#include <strings.h>

#include "kbroker.h"
#include "kbroker-serve/commands/client.h"
#include "serve/program.h"

int kb_serve_node(int argc, char **argv)
{
	static const char *const actions[] = { "stop", "crash", "cut", "start" };
	struct ks_frame request = { KS_NODE_ACTION };
	int64_t node;

	if (!strcasecmp(argv[0], "leader")) {
		ks_word(&request, "leader");
		ks_word(&request, "%s", argv[1]);
		if (kb.json)
			ks_word(&request, "json");
		return ks_ask(&request, -1);
	}
	for (size_t i = 0; i < ARRAY_SIZE(actions); i++) {
		if (strcasecmp(argv[0], actions[i]))
			continue;
		if (kb_arg_s64("the node", argv[1], 1, KS_NODES_MAX, &node))
			return KB_USAGE;
		ks_word(&request, "%s", actions[i]);
		ks_word(&request, "%d", (int)node);
		return ks_ask(&request, -1);
	}
	return kb_usage("unknown action '%s': expected stop, crash, cut, start or leader", argv[0]);
}
