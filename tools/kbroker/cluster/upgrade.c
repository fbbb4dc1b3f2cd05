// SPDX-License-Identifier: GPL-2.0-only
/* "kbroker cluster upgrade": raise the cluster's level after all nodes got a new version. */
#include <inttypes.h>

#include "cluster/daemon.h"

int kb_cluster_upgrade(int argc, char **argv)
{
	struct kbd_buf buf = { 0 };
	struct kb_answer answer;
	int ret;

	(void)argc;
	(void)argv;
	kbd_begin(&buf, KBD_UPGRADE);
	ret = kb_daemon_ask(&buf, &answer, "cannot upgrade the cluster");
	if (ret != KB_OK)
		return ret;
	kb_note("the cluster is at level %" PRIu64, (uint64_t)kbd_u64(&answer.msg.attr[KBD_A_EPOCH]));
	kb_answer_free(&answer);
	return KB_OK;
}
