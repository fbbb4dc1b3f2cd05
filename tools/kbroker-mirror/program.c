// SPDX-License-Identifier: GPL-2.0-or-later
/* The entries of kbroker-mirror, which the command's main() reaches through cmd_mirror.c. */
#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>

#include "kbroker.h"
#include "mirror.h"
#include "mirror/program.h"

int kb_mirror_program(void)
{
	struct rlimit files;

	/* Each partition takes a descriptor. */
	if (!getrlimit(RLIMIT_NOFILE, &files)) {
		files.rlim_cur = files.rlim_max;
		setrlimit(RLIMIT_NOFILE, &files);
	}
	/* "kbroker upgrade" knows it by this name. */
	prctl(PR_SET_NAME, KB_MIRROR_PROGRAM);
	signal(SIGPIPE, SIG_IGN);
	kb_signals_catch();
	return KB_OK;
}

int kb_mirror_run(const struct kb_mirror *mirror)
{
	kb_mirror_program();
	return mirror->forwards ? kb_forward_run(mirror) : kb_follow_run(mirror);
}

int kb_mirror_check(const struct kb_mirror *mirror)
{
	rd_kafka_conf_t *conf = kb_client_conf(mirror, NULL);
	rd_kafka_t *client;

	if (!conf)
		return KB_REFUSED;
	/* Only a client reads the keys and certificates. Without servers it connects to none. */
	kb_client_set(conf, "bootstrap.servers", "");
	client = kb_client_new(RD_KAFKA_PRODUCER, conf);
	if (!client)
		return KB_REFUSED;
	rd_kafka_destroy(client);
	return KB_OK;
}
