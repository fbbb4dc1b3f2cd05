/* SPDX-License-Identifier: GPL-2.0-only */
/* The moves that a cluster has yet to make, or would make: the controller's answer to KBD_PROGRESS or KBD_PLAN. */
#ifndef KBROKER_TOOL_OUTLOOK_H
#define KBROKER_TOOL_OUTLOOK_H

#include "cluster/daemon.h"
#include "cluster/replica.h"
#include "json.h"

#define KB_PLURAL(count)	((count) == 1 ? "" : "s")
#define KB_LEFT_TEXT		96

/**
 * struct kb_outlook - an answer
 * @answer: the whole of it
 * @planned: the controller has a plan, or needs none; otherwise the next three are 0
 * @moves: partitions whose replicas change
 * @leaders: partitions that only get another preferred leader
 * @bytes: bytes to copy
 * @rate: limit in bytes per second and broker, or 0
 * @heal: healing is on
 * @after_ms: silence after which healing replaces a node
 * @cancelled: index of the last cancellation in the daemons' log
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

/* outlook.c; always free the result of the first three */

/** kb_outlook_ask() - like kb_daemon_ask(), but wait for a controller that is new or collects the sizes of logs */
int kb_outlook_ask(struct kbd_buf *request, struct kb_outlook *outlook, const char *what);
/** kb_outlook_get() - ask for the progress; KB_OK or KB_REFUSED (reported) */
int kb_outlook_get(struct kb_outlook *outlook, const char *what);
/** kb_outlook_try() - ask for the progress; returns like kb_daemon_try() */
int kb_outlook_try(struct kb_outlook *outlook);
void kb_outlook_free(struct kb_outlook *outlook);
/** kb_outlook_next() - open the next nest of @type into @count attributes; false at the end */
bool kb_outlook_next(const struct kb_outlook *outlook, size_t *pos, int type, struct kbd_attr *attrs,
		     unsigned int count);
/** kb_outlook_node() - find a broker; false if there is none */
bool kb_outlook_node(const struct kb_outlook *outlook, uint32_t id, struct kbd_attr node[KBD_NODE_END]);
/** kb_outlook_busy() - whether there is a goal or a move, or healing is about to make one */
bool kb_outlook_busy(const struct kb_outlook *outlook);
/** kb_outlook_time_ms() - how long the copies take at the limit; -1 if that is not known */
int64_t kb_outlook_time_ms(const struct kb_outlook *outlook);

/* outlook_print.c */
const char *kb_brokers_text(const struct kbd_attr *ids, char buf[KB_IDS_TEXT]);
void kb_brokers_json(struct kb_json *js, const char *key, const struct kbd_attr *ids);
/* "3 partitions, 1.5 GiB, about 40 s left"; without the time if @time_ms is negative */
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
