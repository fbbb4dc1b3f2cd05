/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The controller's health report for the cluster (kbrokerd/controller/health.h), as returned for KBD_HEALTH. */
#ifndef KBROKER_TOOL_HEALTH_H
#define KBROKER_TOOL_HEALTH_H

#include "cli/json.h"
#include "node/daemon.h"

/**
 * struct kb_health - a health report; all zero if there is none
 * @answer: the raw response
 * @known: a report was received
 * @number: the report's numeric attributes, indexed by enum kbd_health_attr
 * @problems: number of its findings that are problems, not warnings
 */
struct kb_health {
	struct kb_answer answer;
	bool known;
	uint32_t number[KBD_HEALTH_END];
	uint32_t problems;
};

/**
 * struct kb_finding - a problem or a warning
 * @kind: enum kbd_finding_kind
 * @problem: it is a problem
 * @node: the node that it concerns, or -1
 * @text: description of the problem or warning
 * @command: command that fixes it, to be run on @node if there is one; or ""
 * @probe: the probe that has found it: "disk", "listener" or "peer"; or ""
 * @error: that probe's own error, or ""
 * @partition: "TOPIC/NUMBER" if it is known to concern only that partition; or ""
 */
struct kb_finding {
	uint8_t kind;
	bool problem;
	int32_t node;
	const char *text;
	const char *command;
	const char *probe;
	const char *error;
	const char *partition;
};

/**
 * struct kb_health_daemon - a member of the Raft group
 * @id: node.id
 * @voter: it votes
 * @leader: it is the controller
 * @answers: the controller hears from it
 * @up: the member responds and keeps up with the Raft log
 * @silent_ms: time since its last answer
 * @lag: number of Raft log entries that the member lacks
 */
struct kb_health_daemon {
	int32_t id;
	bool voter;
	bool leader;
	bool answers;
	bool up;
	uint64_t silent_ms;
	uint64_t lag;
};

/* The caller always frees the result of the next three functions. */

/** kb_health_get() - request a thorough health report from the controller; KB_OK or KB_REFUSED (reported) */
int kb_health_get(struct kb_health *health, const char *what);
/** kb_health_try() - like kb_health_get(), but print no errors; false without a report */
bool kb_health_try(struct kb_health *health);
/** kb_health_glance() - ask the daemon in @dir for the controller's existing findings; takes a second at most */
void kb_health_glance(const char *dir, struct kb_health *health);
/** kb_health_read_published() - replace @health with the report that every user can read */
void kb_health_read_published(struct kb_health *health);
void kb_health_free(struct kb_health *health);

/** kb_finding_name() - the word for a finding's kind in JSON and in metrics */
const char *kb_finding_name(uint8_t kind);

/* Iterators over the report. Set @pos to 0 first. They return false at the end. */
bool kb_health_next_finding(const struct kb_health *health, size_t *pos, struct kb_finding *finding);
bool kb_health_next_daemon(const struct kb_health *health, size_t *pos, struct kb_health_daemon *daemon);
/** kb_health_daemon() - fill @daemon with the report's entry for node @id; false if there is none */
bool kb_health_daemon(const struct kb_health *health, int32_t id, struct kb_health_daemon *daemon);
/**
 * kb_health_needs() - would the Raft voters lose their majority if node @id stopped, or left the cluster if @removed?
 */
bool kb_health_needs(const struct kb_health *health, int32_t id, bool removed);

/** kb_health_print() - print how many more failures the cluster tolerates */
void kb_health_print(const struct kb_health *health);
/** kb_health_json() - write the report as the JSON object "health" */
void kb_health_json(struct kb_json *js, const struct kb_health *health);

#endif /* KBROKER_TOOL_HEALTH_H */
