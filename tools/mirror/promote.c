// SPDX-License-Identifier: GPL-2.0-only
/*
 * "kbroker mirror promote": make the topics of mirrors ordinary ones.
 *
 * It asks the source itself where its logs end, open transactions included, and reads in the mirror's status how far
 * they are copied. If the mirror is not running, it runs it for that time.
 */
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "json.h"
#include "kbroker.h"
#include "local.h"
#include "mirror/program.h"
#include "notes.h"
#include "offsets.h"
#include "records/device.h"

#define LOOK_MS		500
/* A source whose ends and offsets stay the same for so long has no producers and no consumers. */
#define QUIET_MS	3000
/* A reason to wait is printed when it has lasted so long, and then repeated. */
#define SAY_AFTER_MS	2000
#define SAY_AGAIN_MS	30000
#define RESTORE_PREFIX	"restore:"
#define HINT_FORCE	"this mirror was not promoted; --force promotes what is here"

/**
 * struct promotion - the topics of one mirror
 * @nl: connection
 * @argc: number of @argv
 * @argv: the patterns of the command line
 * @name: the mirror's name
 * @mirror: its definition; no servers if this machine has none
 * @path: the file of that
 * @source: a client of its source, or NULL
 * @topics: the names of its local topics that are to be promoted
 * @partitions: how many each one has
 * @survey: the source's topics at the last look
 * @groups: its groups then
 * @child: the mirror, if this process runs it
 * @left: offsets that are not copied
 * @why: what it waits for, or NULL
 * @why_kind: the format of @why
 * @hash: of the source's ends and offsets
 * @ends_hash: of the ends alone
 */
struct promotion {
	struct kb_nl *nl;
	int argc;
	char **argv;
	const char *name;
	struct kb_mirror mirror;
	char *path;
	struct kb_source *source;
	struct kb_patterns topics;
	int32_t *partitions;
	struct kb_source_survey *survey;
	struct kb_source_groups groups;
	pid_t child;
	int64_t left;
	char *why;
	const char *why_kind;
	uint64_t hash;
	uint64_t ends_hash;
};

/* The first reason counts. */
static kb_printf(2, 3) void wait_for(struct promotion *p, const char *fmt, ...)
{
	va_list ap;

	if (p->why)
		return;
	va_start(ap, fmt);
	if (vasprintf(&p->why, fmt, ap) < 0)
		abort();
	va_end(ap);
	kb_disarm(p->why);
	p->why_kind = fmt;
}

static bool is_asked(int argc, char **argv, const char *topic)
{
	int i;

	for (i = 0; i < argc; i++)
		if (kb_name_matches(argv[i], topic))
			return true;
	return !argc;
}

static bool has(const struct kb_patterns *names, const char *name)
{
	size_t i;

	for (i = 0; i < names->count; i++)
		if (!strcmp(names->list[i], name))
			return true;
	return false;
}

static void add_name(struct kb_patterns *names, const char *name)
{
	names->list = kb_realloc(names->list, (names->count + 1) * sizeof(*names->list));
	names->list[names->count++] = kb_strdup(name);
}

static void clear_names(struct kb_patterns *names)
{
	while (names->count)
		free(names->list[--names->count]);
}

/* ---- waiting ---- */

/* Find the local topics again, since the mirror may create more. @others: it has topics that are not asked for. */
static int find_topics(struct promotion *p, bool *others)
{
	struct kb_catalog catalog;
	int ret = kb_catalog_load(p->nl, &catalog);
	size_t i;

	clear_names(&p->topics);
	p->partitions = kb_realloc(p->partitions, catalog.count * sizeof(*p->partitions));
	for (i = 0; !ret && i < catalog.count; i++) {
		struct kb_topic *topic = &catalog.list[i];
		bool asked = is_asked(p->argc, p->argv, topic->name);

		if (!asked && !others)
			continue;
		ret = kb_topic_load_configs(p->nl, topic);
		if (ret || strcmp(kb_topic_mirror_source(topic) ?: "", p->name))
			continue;
		if (asked) {
			p->partitions[p->topics.count] = topic->partitions;
			add_name(&p->topics, topic->name);
		} else {
			*others = true;
		}
	}
	for (i = 0; !ret && p->survey && i < p->survey->count; i++)
		if (is_asked(p->argc, p->argv, p->survey->topics[i].name) &&
		    !kb_catalog_find(&catalog, p->survey->topics[i].name))
			wait_for(p, "topic %s is not here yet", p->survey->topics[i].name);
	kb_catalog_free(&catalog);
	return ret;
}

static int run_mirror(struct promotion *p)
{
	const char *const argv[] = { "kbroker", "mirror", "run", p->path, "--broker", kb_broker_name(), "--quiet",
				     kb.json ? "--json" : NULL, NULL };
	pid_t parent = getpid();

	if (p->child) {
		if (!waitpid(p->child, NULL, WNOHANG))
			return KB_OK;
		p->child = 0;
		return kb_fail(ECHILD, HINT_FORCE, "the mirror %s cannot be run", p->name);
	}
	kb_remark("the mirror %s is not running, so this command runs it", p->name);
	p->child = fork();
	if (!p->child) {
		if (!prctl(PR_SET_PDEATHSIG, SIGKILL) && getppid() == parent)
			execv("/proc/self/exe", (char *const *)argv);
		_exit(KB_REFUSED);
	}
	if (p->child > 0)
		return KB_OK;
	p->child = 0;
	return kb_fail(errno, NULL, "cannot start the mirror: %s", strerror(errno));
}

static int look_at_topic(struct promotion *p, const struct kb_mirror_status *status, const char *name,
			 int32_t partitions)
{
	const struct kb_source_topic *topic = kb_source_topic_find(p->survey, name);
	int32_t i;

	if (!kb_mirror_has_topic(&p->mirror, name))
		return kb_fail(ENOENT, HINT_FORCE, "the mirror %s does not follow topic %s now", p->name, name);
	if (!topic || topic->partitions < partitions)
		return kb_fail(ENOENT, HINT_FORCE, "the source does not have topic %s, or not all of its partitions",
			       name);
	for (i = 0; i < topic->partitions; i++) {
		const struct kb_mirror_part *part = kb_local_status(status, name, i);
		const struct kb_range *range = &topic->ranges[i];
		int64_t position = part ? part->position : -1;

		if (part && part->stopped)
			return kb_fail(EIO, HINT_FORCE, "%s/%" PRId32 " is not copied: %s", name, i, part->stopped);
		p->hash = kb_hash(p->hash, &range->end, sizeof(range->end));
		if (range->end < 0)
			wait_for(p, "the source's leader of %s/%" PRId32 " does not answer", name, i);
		else if (position >= 0 && position < range->end && position == part->end)
			wait_for(p, "%s/%" PRId32 " has an open transaction or a producer at the source", name, i);
		else if (position != range->end)
			wait_for(p, "%s/%" PRId32 " is being copied", name, i);
		if (range->end > position && range->end > range->start)
			p->left += range->end - (position > range->start ? position : range->start);
	}
	return KB_OK;
}

static void look_at_groups(struct promotion *p)
{
	size_t i;
	int n;

	kb_source_groups_free(&p->groups);
	kb_source_groups(p->source, &p->groups);
	if (p->groups.error)
		wait_for(p, "%s", p->groups.error);
	for (i = 0; i < p->groups.count; i++) {
		const struct kb_source_group *group = &p->groups.list[i];

		for (n = 0; group->offsets && n < group->offsets->cnt; n++) {
			const rd_kafka_topic_partition_t *offset = &group->offsets->elems[n];

			if (offset->offset < 0 || !has(&p->topics, offset->topic))
				continue;
			/* A sum, because the source lists them in any order */
			p->hash += kb_hash(KB_HASH_INIT, &offset->offset, sizeof(offset->offset));
			if (group->has_members)
				wait_for(p, "group %s has members at the source; stop them", group->name);
		}
	}
}

/* Set @p->why unless everything is here. */
static int look(struct promotion *p)
{
	const struct kb_mirror_status *status;
	struct kb_mirrors mirrors;
	size_t i;
	int ret;

	free(p->why);
	p->why = NULL;
	p->left = 0;
	p->hash = KB_HASH_INIT;
	kb_source_survey_free(p->survey);
	p->survey = kb_source_survey(p->source, false);
	if (!p->survey->answered) {
		wait_for(p, "the source does not answer (%s); if it is gone, use --force", p->survey->error);
		return KB_OK;
	}
	ret = find_topics(p, NULL);
	kb_mirrors_read(kb_broker_name(), &mirrors);
	status = kb_mirrors_find(&mirrors, p->name);
	if (!ret && (!status || status->state == KB_MIRROR_ENDED)) {
		status = NULL;
		ret = run_mirror(p);
	}
	for (i = 0; !ret && i < p->topics.count; i++)
		ret = look_at_topic(p, status, p->topics.list[i], p->partitions[i]);
	kb_mirrors_free(&mirrors);
	p->ends_hash = p->hash;
	if (!ret && !p->why)
		look_at_groups(p);
	return ret;
}

static int wait_for_all(struct promotion *p, int64_t timeout_ms)
{
	int64_t began = kb_mono_ms(), quiet_ms = began, say_ms = 0, most = 0, most_ms = began, now;
	uint64_t hash = 0, ends_hash = 0;
	const char *kind = NULL;
	struct kb_progress progress;
	char span[24], left[80];
	int ret, changes = 0;

	kb_progress_start(&progress, "promoting");
	while (!(ret = look(p))) {
		now = kb_mono_ms();
		changes = p->ends_hash != ends_hash ? changes + 1 : now - quiet_ms > QUIET_MS ? 0 : changes;
		if (p->why || p->hash != hash)
			quiet_ms = now;
		if (p->survey->began_ms - quiet_ms >= QUIET_MS)
			break;
		/* A mirror that keeps up with producers is now behind, now not. */
		if (changes > 2 && p->ends_hash != ends_hash) {
			free(p->why);
			p->why = NULL;
			wait_for(p, "producers still write at the source; stop them");
		}
		wait_for(p, "making sure that the source stays as it is");
		hash = p->hash;
		ends_hash = p->ends_hash;
		if (p->left >= most) {
			most = p->left;
			most_ms = now;
		}
		left[0] = '\0';
		if (p->left && p->left < most)
			snprintf(left, sizeof(left), "%" PRId64 " offsets and %s left: ", p->left,
				 kb_human_span((double)p->left / (most - p->left) * (now - most_ms), span));
		kb_progress_update(&progress, most - p->left, most, "%s%s", left, p->why);
		if (p->why_kind != kind)
			say_ms = now + SAY_AFTER_MS;
		kind = p->why_kind;
		if (now >= say_ms && now == quiet_ms) {
			kb_progress_end(&progress);
			kb_remark("waiting: %s%s", left, p->why);
			kb_progress_start(&progress, "promoting");
			say_ms = now + SAY_AGAIN_MS;
		}
		if (!kb_interrupted() && (!timeout_ms || now - began < timeout_ms) && !kb_poll(NULL, 0, LOOK_MS))
			continue;
		kb_progress_end(&progress);
		return kb_fail(kb_interrupted() ? EINTR : ETIMEDOUT, HINT_FORCE, "stopped waiting: %s", p->why);
	}
	kb_progress_end(&progress);
	return ret;
}

/* ---- promoting ---- */

/* Name what the source has before and beyond the local logs. */
static void warn_missing(struct promotion *p)
{
	char *root = kb_device_root();
	struct kb_range here;
	size_t i;
	int32_t n;

	for (i = 0; i < p->topics.count; i++) {
		const struct kb_source_topic *topic = kb_source_topic_find(p->survey, p->topics.list[i]);

		for (n = 0; topic && n < topic->partitions; n++) {
			if (n >= p->partitions[i])
				here = (struct kb_range) { topic->ranges[n].start, topic->ranges[n].start };
			else if (kb_local_range(root, topic->name, n, &here))
				continue;
			if (topic->ranges[n].start >= 0 && topic->ranges[n].start < here.start)
				kb_warn("%s/%" PRId32 " begins at offset %" PRId64 ", but the source's at %" PRId64,
					topic->name, n, here.start, topic->ranges[n].start);
			if (topic->ranges[n].end > here.end)
				kb_warn("%s/%" PRId32 " lacks the source's offsets %" PRId64 " to %" PRId64,
					topic->name, n, here.end, topic->ranges[n].end - 1);
		}
	}
	free(root);
}

/* Topics that the mirror has chosen, but that are not its own here, such as one that a client created first */
static void warn_left_out(struct promotion *p)
{
	const struct kb_mirror_status *status;
	struct kb_mirrors mirrors;
	size_t i;

	kb_mirrors_read(kb_broker_name(), &mirrors);
	status = kb_mirrors_find(&mirrors, p->name);
	for (i = 0; status && i < status->parts_count; i++) {
		const struct kb_mirror_part *part = &status->parts[i];

		if (part->stopped && is_asked(p->argc, p->argv, part->topic) && !has(&p->topics, part->topic))
			kb_warn("topic %s is not copied: %s", part->topic, part->stopped);
	}
	kb_mirrors_free(&mirrors);
}

/* The source cannot be asked, so the mirror's last status is all that is known. */
static void warn_unknown(struct promotion *p)
{
	const struct kb_mirror_status *status;
	struct kb_mirrors mirrors;
	char when[40];
	size_t i;

	kb_mirrors_read(kb_broker_name(), &mirrors);
	status = kb_mirrors_find(&mirrors, p->name);
	for (i = 0; status && i < status->parts_count; i++) {
		const struct kb_mirror_part *part = &status->parts[i];

		if (has(&p->topics, part->topic) && kb_mirror_part_lag(part) > 0)
			kb_warn("%s/%" PRId32 " lacks the source's offsets %" PRId64 " to %" PRId64, part->topic,
				part->partition, part->position, part->end - 1);
	}
	kb_warn("the source of %s cannot be asked: records and offsets of groups from after %s may be missing", p->name,
		status && status->state != KB_MIRROR_CONNECTING ?
			kb_human_time(status->state == KB_MIRROR_DOWN ? status->since_ms : status->updated_ms, when) :
			"its last run");
	kb_mirrors_free(&mirrors);
}

static int make_ordinary(struct promotion *p, struct kb_patterns *done)
{
	int lock = p->groups.count ? kb_offsets_lock(p->name) : -1, ret = KB_OK;
	size_t i;

	if (p->groups.count && lock < 0)
		ret = kb_fail(lock, NULL, "cannot lock the mirror's file in " KB_MIRROR_STATE_DIR ": %s",
			      strerror(-lock));
	ret = ret ?: kb_offsets_copy(p->nl, p->name, &p->groups, &p->topics);
	if (kb_opt_has("force"))
		ret = KB_OK;
	for (i = 0; !ret && i < p->topics.count; i++) {
		struct kb_topic change = KB_TOPIC_INIT(p->topics.list[i]);

		kb_config_list_put(&change.configs, KB_CONFIG_MIRROR, NULL, true);
		ret = kb_topic_change(p->nl, &change);
		kb_config_list_free(&change.configs);
		if (!ret)
			add_name(done, change.name);
	}
	if (lock >= 0)
		close(lock);
	return ret;
}

static int force(struct promotion *p, struct kb_patterns *done)
{
	int ret = find_topics(p, NULL);

	if (!ret && p->source) {
		p->survey = kb_source_survey(p->source, false);
		if (p->survey->answered && !p->survey->error)
			kb_source_groups(p->source, &p->groups);
		if (p->groups.error)
			kb_warn("not all offsets of groups are copied: %s", p->groups.error);
	}
	ret = ret ?: make_ordinary(p, done);
	if (!ret && p->survey && p->survey->answered)
		warn_missing(p);
	if (!ret && !strncmp(p->name, RESTORE_PREFIX, strlen(RESTORE_PREFIX)))
		kb_warn("the restore was not finished, so records are missing, and retention and compaction are off");
	else if (!ret && (!p->survey || p->survey->error))
		warn_unknown(p);
	return ret;
}

static int wait_and_promote(struct promotion *p, int64_t timeout_ms, struct kb_patterns *done)
{
	int ret = wait_for_all(p, timeout_ms) ?: make_ordinary(p, done);
	struct kb_source_survey *after;
	size_t i;
	int32_t n;

	if (ret)
		return ret;
	warn_missing(p);
	after = kb_source_survey(p->source, false);
	for (i = 0; i < p->topics.count; i++) {
		const struct kb_source_topic *then = kb_source_topic_find(p->survey, p->topics.list[i]);
		const struct kb_source_topic *now = kb_source_topic_find(after, p->topics.list[i]);

		for (n = 0; now && n < now->partitions && n < then->partitions; n++)
			if (now->ranges[n].end > then->ranges[n].end)
				ret = kb_fail(EAGAIN,
					      "stop the source's producers, and copy these records with 'kbroker produce'",
					      "%s/%" PRId32 " is promoted, but the source has just got offsets %" PRId64
					      " to %" PRId64,
					      now->name, n, then->ranges[n].end, now->ranges[n].end - 1);
	}
	kb_source_survey_free(after);
	return ret;
}

/* The definition with which the mirror last ran, or else the saved one */
static int find_source(struct promotion *p)
{
	bool forced = kb_opt_has("force");

	if (!strncmp(p->name, RESTORE_PREFIX, strlen(RESTORE_PREFIX)))
		return forced ? KB_OK :
				kb_fail(EBUSY, "repeat 'kbroker restore' to finish it; --force keeps what is here",
					"a restore that was interrupted, or still runs, has these topics");
	if (kb_mirror_is_name(p->name)) {
		p->path = kb_mirror_state_path(p->name, "conf");
		if (access(p->path, F_OK)) {
			free(p->path);
			p->path = kb_mirror_conf_path(p->name);
		}
	}
	if (!p->path || access(p->path, F_OK))
		return forced ? KB_OK :
				kb_fail(ENOENT,
					"run this on the node that runs the mirror; --force promotes what is here",
					"this machine does not know the source of the mirror %s", p->name);
	if (kb_mirror_load(&p->mirror, p->name, p->path))
		return forced ? KB_OK : KB_REFUSED;
	if (p->mirror.forwards && !forced)
		return kb_fail(EINVAL, HINT_FORCE,
			       "%s defines a mirror with --to, so the source of the topics is unknown", p->path);
	if (!p->mirror.forwards)
		p->source = kb_source_new(&p->mirror, false);
	return p->source || forced ? KB_OK : KB_REFUSED;
}

/* A mirror without topics shall not show as one that has failed. */
static void tidy_up(struct promotion *p)
{
	struct kb_mirror_publisher *publisher;
	char *saved = kb_mirror_conf_path(p->name);
	bool others = false;
	int err;

	if (p->mirror.servers && !find_topics(p, &others) && !others) {
		err = kb_mirror_status_open(&publisher, kb_broker_name(), p->name);
		if (!err)
			kb_mirror_status_close(publisher, true);
		if (!access(saved, F_OK))
			kb_remark("the mirror %s has no topics; 'systemctl disable --now kbroker-mirror@%s' ends it",
				  p->name, p->name);
		else if (err == -EBUSY)
			kb_remark("the mirror %s has no topics left, and can be stopped", p->name);
	}
	free(saved);
}

static int promote(struct promotion *p, int64_t timeout_ms, struct kb_patterns *done)
{
	int ret = find_source(p);

	if (!ret)
		ret = kb_opt_has("force") ? force(p, done) : wait_and_promote(p, timeout_ms, done);
	if (!ret)
		warn_left_out(p);
	if (p->child && !kill(p->child, SIGTERM))
		waitpid(p->child, NULL, 0);
	if (!ret)
		tidy_up(p);
	return ret;
}

/* The mirrors of the topics that are asked for. Topics of a restore must be named. */
static int find_mirrors(struct kb_nl *nl, int argc, char **argv, struct kb_patterns *names)
{
	struct kb_catalog catalog;
	int ret = kb_catalog_load(nl, &catalog), n;
	const char *name;
	size_t i;

	for (i = 0; !ret && i < catalog.count; i++) {
		if (!is_asked(argc, argv, catalog.list[i].name))
			continue;
		ret = kb_topic_load_configs(nl, &catalog.list[i]);
		name = kb_topic_mirror_source(&catalog.list[i]);
		if (name && !has(names, name) && (argc || strncmp(name, RESTORE_PREFIX, strlen(RESTORE_PREFIX))))
			add_name(names, name);
	}
	for (n = 0; !ret && n < argc; n++) {
		for (i = 0; i < catalog.count && !kb_name_matches(argv[n], catalog.list[i].name); i++)
			;
		if (i == catalog.count)
			ret = kb_fail(ENOENT, "'kbroker mirror list --partitions' lists the topics of mirrors",
				      "no topic matches '%s'", argv[n]);
	}
	if (!ret && !names->count)
		kb_remark(argc ? "none of these topics is a mirror" : "no topic is a mirror");
	kb_catalog_free(&catalog);
	return ret;
}

static void print_topics(const struct kb_patterns *done)
{
	struct kb_json js;
	size_t i;

	for (i = 0; !kb.json && i < done->count; i++)
		printf("promoted %s\n", done->list[i]);
	if (!kb.json)
		return;
	kb_json_init(&js, stdout, true);
	kb_json_array(&js, NULL);
	for (i = 0; i < done->count; i++)
		kb_json_string(&js, NULL, done->list[i]);
	kb_json_array_end(&js);
	kb_json_finish(&js);
}

int kb_mirror_promote(int argc, char **argv, int64_t timeout_ms)
{
	struct kb_patterns names = { 0 }, done = { 0 };
	struct promotion *all;
	struct kb_nl nl;
	size_t i;
	int ret;

	kb_mirror_program();
	if (geteuid())
		return kb_fail(EPERM, "run this as root", "cannot promote topics: %s", strerror(EPERM));
	if (kb_nl_open(&nl))
		return KB_REFUSED;
	ret = find_mirrors(&nl, argc, argv, &names);
	all = kb_alloc(names.count * sizeof(*all));
	for (i = 0; !ret && i < names.count; i++) {
		all[i] = (struct promotion) { .nl = &nl, .argc = argc, .argv = argv, .name = names.list[i] };
		ret = promote(&all[i], timeout_ms, &done);
	}
	print_topics(&done);
	kb_client_exit(ret);
}
