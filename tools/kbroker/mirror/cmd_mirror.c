// SPDX-License-Identifier: GPL-2.0-only
/* kbroker mirror: copy topics from or to another Kafka. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "kbroker.h"
#include "program.h"

static const struct kb_opt mirror_opts[] = {
	{ "from", 0, "HOST:PORT", "follow the topics of this Kafka or kbroker; commas separate several of its brokers" },
	{ "to", 0, "HOST:PORT", "forward local topics to this Kafka or kbroker" },
	{ "name", 0, "NAME", "name of the mirror (default: made from the first HOST)" },
	{ "client-config", 0, "FILE", "settings of librdkafka or of Java's clients, as for TLS and SASL" },
	{ "exclude", 0, "PATTERN", "leave out these topics; can be repeated" },
	{ "groups", 0, "PATTERN", "with --from: copy the offsets of these groups (default: all); can be repeated" },
	{ "rate", 0, "SIZE", "copy at most so many bytes a second" },
	{ "prefix", 0, "TEXT", "with --to: put this before the names of the target's topics" },
	{ "id", 0, "ID", "with --to: name of this source at the target" },
	{ "save", 0, NULL, "do not run the mirror, but save it for the service kbroker-mirror@NAME" },
	{ 0 }
};

static int save(const struct kb_mirror *mirror)
{
	char *path = kb_mirror_conf_path(mirror->name);
	bool existed = !access(path, F_OK);
	int ret = kb_mirror_check(mirror) ?: kb_mirror_save(mirror, path);

	if (!ret)
		kb_remark("saved %s; 'systemctl %s kbroker-mirror@%s' runs it", path, existed ? "restart" : "enable --now",
			  mirror->name);
	if (!ret && kb.netns)
		kb_remark("--netns is not saved: give the service NetworkNamespacePath=");
	free(path);
	return ret;
}

static int cmd_mirror(int argc, char **argv)
{
	struct kb_mirror mirror;
	int ret = kb_mirror_from_options(&mirror, argc, argv);

	if (!ret)
		ret = kb_opt_has("save") ? save(&mirror) : kb_mirror_run(&mirror);
	kb_mirror_free(&mirror);
	return ret;
}

static int cmd_run(int argc, char **argv)
{
	struct kb_mirror mirror = { 0 };
	int ret = kb_mirror_check_name(argv[0]);
	char *path;

	(void)argc;
	if (ret)
		return ret;
	path = kb_mirror_conf_path(argv[0]);
	if (access(path, F_OK) && errno == ENOENT)
		ret = kb_fail(ENOENT, "'kbroker mirror list' lists the mirrors, and --save saves one",
			      "no mirror '%s' is saved: %s does not exist", argv[0], path);
	else
		ret = kb_mirror_load(&mirror, argv[0], path) ?: kb_mirror_run(&mirror);
	kb_mirror_free(&mirror);
	free(path);
	return ret;
}

const struct kb_cmd kb_cmds_mirror[] = {
	{ NULL, "[TOPIC...]", "follow the topics of another Kafka with the same offsets, or forward local ones to it",
	  mirror_opts, cmd_mirror },
	{ "run", "NAME", "run a saved mirror, as its service does", NULL, cmd_run },
	{ 0 }
};
