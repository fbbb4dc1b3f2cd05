// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker cluster handover": let another voter be the controller. */
#include <errno.h>
#include <inttypes.h>

#include "cluster/commands.h"
#include "cluster/handover.h"
#include "cluster/outlook.h"

#define FAILS	"cannot transfer the controller role"

const struct kb_opt kb_cluster_handover_opts[] = {
	{ "to", 0, "N", "the new controller (default: any other voter)" },
	KB_OPT_DAEMON_DIR,
	{ 0 }
};

int32_t kb_handover_choose(const struct kb_health *health)
{
	struct kbd_attr node[KBD_NODE_END];
	struct kb_outlook outlook = { 0 };
	struct kb_health_daemon daemon;
	bool known = !kb_outlook_try(&outlook);
	int32_t id = -1;
	size_t pos = 0;

	while (kb_health_next_daemon(health, &pos, &daemon)) {
		if (!daemon.voter || !daemon.up || daemon.leader)
			continue;
		id = daemon.id;
		if (!known || !kb_outlook_node(&outlook, (uint32_t)id, node) ||
		    !(kbd_u32(&node[KBD_NODE_FLAGS]) & (KBD_NODE_DEMOTED | KBD_NODE_IS_LEAVING)))
			break;
	}
	kb_outlook_free(&outlook);
	return id;
}

int kb_handover(int32_t id)
{
	struct kbd_buf buf = { 0 };
	struct kb_answer answer;
	size_t nest;
	int ret;

	kbd_begin(&buf, KBD_HANDOVER);
	nest = kbd_nest(&buf, KBD_A_DAEMON);
	kbd_put_u32(&buf, KBD_DAEMON_ID, (uint32_t)id);
	kbd_nest_end(&buf, nest);
	ret = kb_daemon_ask(&buf, &answer, FAILS);
	if (ret == KB_OK)
		kb_answer_free(&answer);
	return ret;
}

/** kb_cluster_handover() - "cluster handover" */
int kb_cluster_handover(int argc, char **argv)
{
	struct kb_health health = { 0 };
	int64_t id = -1;
	int ret = kb_opt_s64("to", 0, KBROKER_ID_MAX, &id);

	(void)argc;
	(void)argv;
	if (ret == KB_OK && id < 0) {
		ret = kb_health_get(&health, FAILS);
		id = ret == KB_OK ? kb_handover_choose(&health) : -1;
	}
	kb_health_free(&health);
	if (ret == KB_OK && id < 0)
		ret = kb_fail(EHOSTUNREACH, "'kbroker cluster status' shows the voters",
			      FAILS ": no other voter is up");
	ret = ret ?: kb_handover((int32_t)id);
	if (ret == KB_OK && !kb.json && !kb.quiet)
		printf("node %" PRId64 " is the controller\n", id);
	return ret;
}
