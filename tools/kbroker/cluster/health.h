/* SPDX-License-Identifier: GPL-2.0-only */
/* The controller's judgement of the cluster (kbrokerd/health.h): its answer to KBD_HEALTH. */
#ifndef KBROKER_TOOL_HEALTH_H
#define KBROKER_TOOL_HEALTH_H

#include "cluster/daemon.h"
#include "json.h"

/**
 * struct kb_health - an answer; all zero if there is none
 * @answer: the whole of it
 * @known: there is one
 * @number: its numbers, by enum kbd_health_attr
 * @problems: number of its findings that are no mere warnings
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
 * @command: command that mends it, to be run on @node if there is one; or ""
 */
struct kb_finding {
	uint8_t kind;
	bool problem;
	int32_t node;
	const char *text;
	const char *command;
};

/**
 * struct kb_health_daemon - a member of the Raft group
 * @id: node.id
 * @voter: it votes
 * @leader: it is the controller
 * @answers: the controller hears from it
 * @up: it also keeps up with the log
 * @silent_ms: time since its last answer
 * @lag: entries that it lacks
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

/* Always free the result of the next three. */

/** kb_health_get() - have the controller check thoroughly; KB_OK or KB_REFUSED (reported) */
int kb_health_get(struct kb_health *health, const char *what);
/** kb_health_try() - the same, but report nothing; false if there is no answer, as below level 7 */
bool kb_health_try(struct kb_health *health);
/** kb_health_try_at() - the same for a caller that knows the cluster's @level */
bool kb_health_try_at(uint64_t level, struct kb_health *health);
/** kb_health_glance() - ask the daemon in @dir for what the controller knows already; takes a second at most */
void kb_health_glance(const char *dir, struct kb_health *health);
void kb_health_free(struct kb_health *health);

/* These go through the answer; @pos begins with 0. They return false at the end. */
bool kb_health_next_finding(const struct kb_health *health, size_t *pos, struct kb_finding *finding);
bool kb_health_next_daemon(const struct kb_health *health, size_t *pos, struct kb_health_daemon *daemon);
/** kb_health_daemon() - find a member; false if there is none */
bool kb_health_daemon(const struct kb_health *health, int32_t id, struct kb_health_daemon *daemon);
/** kb_health_needs() - whether the others have no majority once node @id is @removed, or else only stopped */
bool kb_health_needs(const struct kb_health *health, int32_t id, bool removed);

/** kb_health_print() - print how much more may fail, and the findings */
void kb_health_print(const struct kb_health *health);
/** kb_health_json() - add the same as object "health" */
void kb_health_json(struct kb_json *js, const struct kb_health *health);

#endif /* KBROKER_TOOL_HEALTH_H */
