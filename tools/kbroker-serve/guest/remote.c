// SPDX-License-Identifier: GPL-2.0-or-later
/* Tiered storage: the config that names the store, and a "kbroker tier run" for each node. */
#include <err.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "guest.h"

/* The commands of "kbroker tier" look here by default. */
#define USUAL_S3_CONFIG	"/etc/kbroker/s3.conf"
#define RETRY_SECONDS	10
#define TIER_OWNER	"remote.log.storage.owner"
#define IDENTITY_NOTE	DISK "/remote-identity"

static bool has_tiered_topics(void)
{
	char *json;
	bool found = !run_captured(AT(1, "partition", "list", "--json"), &json) &&
		     strstr(json, "\"local_start\"");

	free(json);
	return found;
}

static void warn_if_needed(void)
{
	const char *stored;

	if (setting("format") && !setting("cluster-host"))
		return;
	stored = configs_value(1, "config", KS_LOCATION) ?:
		 configs_value(1, "all brokers", KS_LOCATION);
	if (stored && has_tiered_topics())
		warnx("warning: there are tiered topics, %s\n  start with --remote-storage %s",
		      "but their old records cannot be read, and new ones fill the disk", stored);
}

/* The service finds a move only when it reaches the store. A full disk may lose the note. */
static void warn_if_moved(const char *place)
{
	const char *identity = setting("remote-identity") ?: "";
	const char *token = configs_value(1, "config", TIER_OWNER) ?:
			    configs_value(1, "all brokers", TIER_OWNER);
	const char *condition = setting("cluster-host") ?
				"they do not resume within a minute, and no other copy is in use" :
				"no other copy is in use";
	char before[128];
	bool is_new = strcmp(read_line(IDENTITY_NOTE, before, sizeof(before)), identity);
	FILE *note = is_new ? fopen(IDENTITY_NOTE, "we") : NULL;

	if (note) {
		fprintf(note, "%s\n", identity);
		fclose(note);
	}
	/* A '?' follows the token until another node vouches for the cluster. */
	if (token && ((is_new && *before) || !strcmp(token, "nobody") || strchr(token, '?')))
		warnx("warning: a disk was moved, copied or rolled back, so uploads to %s are %s",
		      place, TEXT("paused\n  if %s, run 'kbroker-serve tier own'", condition));
}

/* A config of the node itself overrides that of all brokers. */
void remote_apply(void)
{
	const char *place = setting("remote-storage"), *own, *common, *before;
	bool is_cluster = nodes > 1 || setting("cluster-host");

	if (!place) {
		warn_if_needed();
		return;
	}
	own = configs_value(1, "config", KS_LOCATION);
	common = configs_value(1, "all brokers", KS_LOCATION);
	warn_if_moved(place);
	before = own ?: common ?: "";
	if (is_cluster && strcmp(common ?: "", place))
		must_run(AT(1, "broker", "alter", "--all-brokers", "--config",
			    TEXT(KS_LOCATION "=%s", place)));
	if ((own || !is_cluster) && strcmp(before, place))
		must_run(AT(1, "broker", "alter", "--config", TEXT(KS_LOCATION "=%s", place)));
	if (*before && strcmp(before, place))
		warnx("warning: the remote storage was %s, and is now %s\n  %s", before, place,
		      "its files must have moved there, or old records cannot be read");
}

/* The service outlasts the stops of its broker. It has said why it fails, unless it was killed. */
static void keep_running(int node)
{
	const char *key = access(KS_TIER_KEY, F_OK) ? NULL : "--key-file=" KS_TIER_KEY;

	if (must_fork())
		return;
	for (;;) {
		int status = run(AT(node, "tier", "run", "--quiet", key));

		sleep(status && status <= 128 ? RETRY_SECONDS : 1);
	}
}

void remote_start(void)
{
	if (!setting("remote-storage"))
		return;
	if (!access(KS_S3_CONFIG, F_OK) && symlink(KS_S3_CONFIG, USUAL_S3_CONFIG))
		err(1, "cannot create " USUAL_S3_CONFIG);
	each_node(keep_running);
}

/* A command writes to this FIFO when S3 refuses the key in @config. Returns -1 without a file. */
int remote_open_refusals(const char *config)
{
	const char *path = TEXT("%s" KS_REFUSALS, config);

	if (access(config, F_OK) || mkfifo(path, 0600))
		return -1;
	return open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC);
}

void remote_pass_refusals(int fifo, int host)
{
	char bytes[4096];

	if (read(fifo, bytes, sizeof(bytes)) > 0)
		ks_send(host, KS_KEY_REFUSED, NULL, 0);
}
