// SPDX-License-Identifier: GPL-2.0-only
/* "kbroker cluster recover": go on after the daemons' log was replaced by an old copy. */
#include <errno.h>

#include "cluster/daemon.h"

const struct kb_opt kb_cluster_recover_opts[] = {
	{ "force", 0, NULL, "really let the controller forget all topics" },
	KB_OPT_DAEMON_DIR,
	{ 0 }
};

int kb_cluster_recover(int argc, char **argv)
{
	struct kbd_buf buf = { 0 };
	struct kb_answer answer;
	int ret;

	(void)argc;
	(void)argv;
	if (!kb_opt_has("force"))
		return kb_fail(EINVAL, "read OLD COPIES in kbrokerd(8), then add --force",
			       "the controller would forget all topics, which cannot be undone");
	kbd_begin(&buf, KBD_RECOVER);
	ret = kb_daemon_ask(&buf, &answer, "cannot recover the cluster");
	if (ret != KB_OK)
		return ret;
	kb_note("the recovery has begun: now run 'kbroker cluster start' on all nodes");
	kb_answer_free(&answer);
	return KB_OK;
}
