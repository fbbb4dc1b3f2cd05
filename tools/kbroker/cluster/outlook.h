/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The moves that a cluster has yet to make, or would make: the controller's answer to KBD_PROGRESS or KBD_PLAN. */
#ifndef KBROKER_TOOL_OUTLOOK_H
#define KBROKER_TOOL_OUTLOOK_H

#include "cli/json.h"
#include "cluster/replica.h"
#include "node/daemon.h"

#define KB_PLURAL(count)	((count) == 1 ? "" : "s")
#define KB_LEFT_TEXT		96

/**
 * struct kb_outlook - the pending or planned moves
 * @answer: the raw response
 * @planned: the controller has a plan, or needs none; otherwise @moves, @leaders and @bytes are 0
 * @moves: partitions whose replicas change
 * @leaders: partitions that only get another preferred leader
 * @bytes: bytes to copy
 * @rate: limit in bytes per second and broker, or 0
 * @heal: healing is on: the replicas of a lost node are recreated automatically
 * @after_ms: silence after which healing replaces a node
 * @cancelled: Raft log index at which the operator last cancelled a goal
 * @obstacle: why moves wait and what to do, or ""
 */
struct kb_outlook {
	struct kb_answer answer;
	bool planned;
	uint32_t moves;
	uint32_t leaders;
	uint64_t bytes;
	uint64_t rate;
	bool heal;
	int64_t after_ms;
	uint64_t cancelled;
	const char *obstacle;
};

/* Sends the requests for outlooks, goals and health. It is kb_daemon_try() on a node. */
extern int (*kb_controller_try)(const struct kbd_buf *request, struct kb_answer *answer);

/* outlook.c; the caller always frees the result of the first three functions */

/** kb_outlook_ask() - like kb_daemon_ask(), but wait for a controller that is new or still collecting log sizes */
int kb_outlook_ask(struct kbd_buf *request, struct kb_outlook *outlook, const char *what);
/** kb_outlook_get() - ask the controller for the pending replica moves; KB_OK or KB_REFUSED (reported) */
int kb_outlook_get(struct kb_outlook *outlook, const char *what);
/** kb_outlook_try() - like kb_outlook_get(), but print no errors; returns like kb_daemon_try() */
int kb_outlook_try(struct kb_outlook *outlook);
void kb_outlook_free(struct kb_outlook *outlook);
/**
 * kb_outlook_next() - parse the response's next nested attribute of @type into the @count entries of @attrs
 *
 * The caller sets *@pos to 0 before the first call. Return: false at the end.
 */
bool kb_outlook_next(const struct kb_outlook *outlook, size_t *pos, int type, struct kbd_attr *attrs,
		     unsigned int count);
/** kb_outlook_node() - parse the response's attributes of broker @id into @node; false if the broker is not listed */
bool kb_outlook_node(const struct kb_outlook *outlook, uint32_t id, struct kbd_attr node[KBD_NODE_END]);
/** kb_outlook_busy() - whether there is a goal or a move, or healing is about to start one */
bool kb_outlook_busy(const struct kb_outlook *outlook);
/** kb_outlook_time_ms() - estimate how long the pending replica copies take at the rate limit; -1 if unknown */
int64_t kb_outlook_time_ms(const struct kb_outlook *outlook);

/* outlook_print.c */
const char *kb_brokers_text(const struct kbd_attr *ids, char buf[KB_IDS_TEXT]);
void kb_brokers_json(struct kb_json *js, const char *key, const struct kbd_attr *ids);
/* Formats the remaining work as "3 partitions, 1.5 GiB, about 40 s left"; a negative @time_ms omits the time. */
const char *kb_outlook_left(const struct kb_outlook *outlook, int64_t time_ms, char buf[KB_LEFT_TEXT]);
void kb_outlook_print_plan(const struct kb_outlook *plan, bool each_move);
size_t kb_outlook_print_moves(const struct kb_outlook *outlook);
void kb_outlook_print_healing(const struct kb_outlook *outlook);
void kb_outlook_print_work(const struct kb_outlook *outlook);
void kb_outlook_json_plan(const struct kb_outlook *plan, const char *state);
void kb_outlook_json_node(struct kb_json *js, const struct kb_outlook *outlook, uint32_t id);
void kb_outlook_json_healing(struct kb_json *js, const char *key, const struct kb_outlook *outlook);
void kb_outlook_json_work(struct kb_json *js, const char *key, const struct kb_outlook *outlook);

#endif /* KBROKER_TOOL_OUTLOOK_H */
