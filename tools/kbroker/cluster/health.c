// SPDX-License-Identifier: GPL-2.0-or-later
/* Asks the controller for its judgement of the cluster, and prints it; see health.h. */
#include <errno.h>
#include <inttypes.h>

#include "cli/served.h"
#include "cluster/health.h"
#include "cluster/outlook.h"
#include "common/bulletin.h"

#define GLANCE_S	1
/* The controller may change in the meantime. */
#define TRIES		5

static void open_answer(struct kb_health *health)
{
	struct kbd_attr number[KBD_HEALTH_END];
	struct kb_finding finding;
	size_t pos = 0, i;

	health->known = true;
	kbd_open(&health->answer.msg.attr[KBD_A_HEALTH], number, KBD_HEALTH_END);
	for (i = 0; i < KBD_HEALTH_END; i++)
		health->number[i] = kbd_u32(&number[i]);
	while (kb_health_next_finding(health, &pos, &finding))
		health->problems += finding.problem;
}

static void begin_request(struct kbd_buf *buf, bool thorough, struct kb_health *health)
{
	*health = (struct kb_health){ 0 };
	kbd_begin(buf, KBD_HEALTH);
	kbd_put_u8(buf, KBD_A_THOROUGH, thorough);
}

int kb_health_get(struct kb_health *health, const char *what)
{
	struct kbd_buf buf = { 0 };
	int ret;

	begin_request(&buf, true, health);
	ret = kb_daemon_ask(&buf, &health->answer, what);
	if (ret == KB_OK)
		open_answer(health);
	return ret;
}

bool kb_health_try(struct kb_health *health)
{
	int err = EAGAIN, tries;
	struct kbd_buf buf = { 0 };

	begin_request(&buf, true, health);
	for (tries = 0; err == EAGAIN && tries < TRIES; tries++) {
		kb_answer_free(&health->answer);
		err = kb_controller_try(&buf, &health->answer);
	}
	kbd_buf_free(&buf);
	if (!err)
		open_answer(health);
	return !err;
}

void kb_health_glance(const char *dir, struct kb_health *health)
{
	struct kbd_buf buf = { 0 };

	begin_request(&buf, false, health);
	if (!kb_daemon_try_at(dir, GLANCE_S, &buf, &health->answer))
		open_answer(health);
	kbd_buf_free(&buf);
}

void kb_health_read_published(struct kb_health *health)
{
	char why[KBD_WHY_SIZE];
	size_t len;

	kb_health_free(health);
	health->answer.data = kt_bulletin_read(KT_BULLETIN_HEALTH, &len);
	if (health->answer.data && !kbd_decode(&health->answer.msg, health->answer.data, len, why))
		open_answer(health);
}

void kb_health_free(struct kb_health *health)
{
	kb_answer_free(&health->answer);
	*health = (struct kb_health){ 0 };
}

static bool next_nest(const struct kb_health *health, size_t *pos, int type, struct kbd_attr *attrs, unsigned int count)
{
	struct kbd_attr attr;

	while (health->known && kbd_each(health->answer.msg.body, health->answer.msg.len, pos, &attr)) {
		if (attr.type == type) {
			kbd_open(&attr, attrs, count);
			return true;
		}
	}
	return false;
}

bool kb_health_next_finding(const struct kb_health *health, size_t *pos, struct kb_finding *finding)
{
	struct kbd_attr attr[KBD_FINDING_END];

	if (!next_nest(health, pos, KBD_A_FINDING, attr, KBD_FINDING_END))
		return false;
	kb_served_trim((char *)kbd_text(&attr[KBD_FINDING_TEXT]));
	*finding = (struct kb_finding){
		.kind = kbd_u8(&attr[KBD_FINDING_KIND]),
		.problem = kbd_u8(&attr[KBD_FINDING_PROBLEM]),
		.node = attr[KBD_FINDING_NODE].data ? (int32_t)kbd_u32(&attr[KBD_FINDING_NODE]) : -1,
		.text = kbd_text(&attr[KBD_FINDING_TEXT]),
		.command = kbd_text(&attr[KBD_FINDING_COMMAND]),
		.probe = kbd_text(&attr[KBD_FINDING_PROBE]),
		.error = kbd_text(&attr[KBD_FINDING_ERROR]),
		.partition = kbd_text(&attr[KBD_FINDING_PARTITION]),
	};
	return true;
}

bool kb_health_next_daemon(const struct kb_health *health, size_t *pos, struct kb_health_daemon *daemon)
{
	struct kbd_attr attr[KBD_DAEMON_END];

	if (!next_nest(health, pos, KBD_A_DAEMON, attr, KBD_DAEMON_END))
		return false;
	*daemon = (struct kb_health_daemon){
		.id = (int32_t)kbd_u32(&attr[KBD_DAEMON_ID]),
		.voter = kbd_u8(&attr[KBD_DAEMON_VOTER]),
		.leader = kbd_u8(&attr[KBD_DAEMON_LEADER]),
		.answers = kbd_u8(&attr[KBD_DAEMON_ANSWERS]),
		.up = kbd_u8(&attr[KBD_DAEMON_UP]),
		.silent_ms = kbd_u64(&attr[KBD_DAEMON_SILENT]),
		.lag = kbd_u64(&attr[KBD_DAEMON_LAG]),
	};
	return true;
}

bool kb_health_daemon(const struct kb_health *health, int32_t id, struct kb_health_daemon *daemon)
{
	size_t pos = 0;

	while (kb_health_next_daemon(health, &pos, daemon))
		if (daemon->id == id)
			return true;
	return false;
}

bool kb_health_needs(const struct kb_health *health, int32_t id, bool removed)
{
	struct kb_health_daemon daemon;

	return kb_health_daemon(health, id, &daemon) && daemon.voter &&
	       2 * (health->number[KBD_HEALTH_VOTERS_UP] - daemon.up) <= health->number[KBD_HEALTH_VOTERS] - removed;
}

/* ---- output ---- */

static void print_margin(uint32_t count, const char *what, const char *or_else)
{
	if (count)
		printf("%" PRIu32 " more %s%s may fail", count, what, KB_PLURAL(count));
	else
		printf("no further %s may fail", what);
	printf(" %s\n", or_else);
}

void kb_health_print(const struct kb_health *health)
{
	printf("voters that are up: %" PRIu32 " of %" PRIu32 "; ", health->number[KBD_HEALTH_VOTERS_UP],
	       health->number[KBD_HEALTH_VOTERS]);
	print_margin(health->number[KBD_HEALTH_VOTERS_MAY_FAIL], "voter", "without losing the controller");
	print_margin(health->number[KBD_HEALTH_BROKERS_MAY_FAIL], "broker", "without a partition refusing writes");
}

const char *kb_finding_name(uint8_t kind)
{
	static const char *const names[] = {
		[KBD_FOUND_STALLED] = "stalled",
		[KBD_FOUND_RECOVERING] = "recovering",
		[KBD_FOUND_LOST_LOG] = "lost_log",
		[KBD_FOUND_DAEMON_SILENT] = "daemon_silent",
		[KBD_FOUND_DAEMON_BEHIND] = "daemon_behind",
		[KBD_FOUND_BROKER_DOWN] = "broker_down",
		[KBD_FOUND_BROKER_UNREACHED] = "broker_unreachable",
		[KBD_FOUND_BROKERS_CUT] = "brokers_disconnected",
		[KBD_FOUND_BROKER_REFUSES] = "change_refused",
		[KBD_FOUND_BROKER_FULL] = "disk_full",
		[KBD_FOUND_ACCESS_DIFFERS] = "access_differs",
		[KBD_FOUND_LEADERLESS] = "leaderless",
		[KBD_FOUND_ORPHANS] = "no_eligible_replica",
		[KBD_FOUND_READ_ONLY] = "read_only",
		[KBD_FOUND_BEHIND] = "under_replicated",
		[KBD_FOUND_FEW_REPLICAS] = "few_replicas",
		[KBD_FOUND_FEW_RACKS] = "few_racks",
		[KBD_FOUND_VOTES_IN_RACK] = "votes_in_one_rack",
		[KBD_FOUND_COPY] = "copy_of_node",
		[KBD_FOUND_DISK_FAILED] = "disk_failed",
		[KBD_FOUND_DISK_SLOW] = "disk_slow",
		[KBD_FOUND_LISTENER_FAILED] = "listener_failed",
		[KBD_FOUND_LINK_FAILED] = "link_failed",
		[KBD_FOUND_MOST_SICK] = "most_nodes_sick",
		[KBD_FOUND_WAS_SICK] = "was_sick",
		[KBD_FOUND_DISK_UNPROBED] = "disk_unprobed",
		[KBD_FOUND_EXPIRED] = "certificate_expired",
		[KBD_FOUND_TLS_UNUSABLE] = "tls_unusable",
		[KBD_FOUND_EXPIRING] = "certificate_expiring",
		[KBD_FOUND_RENEWAL_REFUSED] = "renewal_refused",
		[KBD_FOUND_TOKENS_UNUSABLE] = "tokens_unusable",
		[KBD_FOUND_TOKEN_KEYS_STALE] = "token_keys_stale",
		[KBD_FOUND_DIVERGED] = "diverged",
		[KBD_FOUND_REPLICATION_SLOW] = "replication_slow",
		[KBD_FOUND_OLD_LEVEL] = "old_level",
	};

	return kind < ARRAY_SIZE(names) && names[kind] ? names[kind] : "unknown";
}

static void json_findings(struct kb_json *js, const char *key, const struct kb_health *health, bool problems)
{
	struct kb_finding finding;
	size_t pos = 0;

	kb_json_array(js, key);
	while (kb_health_next_finding(health, &pos, &finding)) {
		if (finding.problem != problems)
			continue;
		kb_json_object(js, NULL);
		kb_json_string(js, "kind", kb_finding_name(finding.kind));
		if (finding.node >= 0)
			kb_json_s64(js, "node", finding.node);
		if (finding.probe[0])
			kb_json_string(js, "probe", finding.probe);
		if (finding.error[0])
			kb_json_string(js, "error", finding.error);
		kb_json_string(js, "text", finding.text);
		if (finding.command[0])
			kb_json_string(js, "command", finding.command);
		kb_json_object_end(js);
	}
	kb_json_array_end(js);
}

void kb_health_json(struct kb_json *js, const struct kb_health *health)
{
	kb_json_object(js, "health");
	kb_json_u64(js, "voters", health->number[KBD_HEALTH_VOTERS]);
	kb_json_u64(js, "voters_up", health->number[KBD_HEALTH_VOTERS_UP]);
	kb_json_u64(js, "voters_may_fail", health->number[KBD_HEALTH_VOTERS_MAY_FAIL]);
	kb_json_u64(js, "brokers_may_fail", health->number[KBD_HEALTH_BROKERS_MAY_FAIL]);
	kb_json_u64(js, "few_replicas", health->number[KBD_HEALTH_FEW_REPLICAS]);
	kb_json_u64(js, "few_racks", health->number[KBD_HEALTH_FEW_RACKS]);
	json_findings(js, "problems", health, true);
	json_findings(js, "warnings", health, false);
	kb_json_object_end(js);
}
