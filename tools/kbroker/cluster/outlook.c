// SPDX-License-Identifier: GPL-2.0-or-later
/* Asks the controller for its progress or a plan; see outlook.h. */
#include <errno.h>

#include "cli/served.h"
#include "cluster/outlook.h"

#define PAUSE_MS	200
#define PATIENCE_MS	60000

int (*kb_controller_try)(const struct kbd_buf *request, struct kb_answer *answer) = kb_daemon_try;

static void open_answer(struct kb_outlook *outlook)
{
	const struct kbd_message *msg = &outlook->answer.msg;
	struct kbd_attr progress[KBD_PROGRESS_END];

	kbd_open(&msg->attr[KBD_A_PROGRESS], progress, KBD_PROGRESS_END);
	outlook->planned = progress[KBD_PROGRESS_MOVES].data;
	outlook->moves = kbd_u32(&progress[KBD_PROGRESS_MOVES]);
	outlook->leaders = kbd_u32(&progress[KBD_PROGRESS_LEADERS]);
	outlook->bytes = kbd_u64(&progress[KBD_PROGRESS_BYTES]);
	outlook->rate = kbd_u64(&progress[KBD_PROGRESS_RATE]);
	outlook->heal = kbd_u8(&progress[KBD_PROGRESS_HEAL]);
	outlook->after_ms = (int64_t)kbd_u64(&progress[KBD_PROGRESS_AFTER]);
	outlook->cancelled = kbd_u64(&progress[KBD_PROGRESS_CANCELLED]);
	outlook->obstacle = kbd_text(&msg->attr[KBD_A_MESSAGE]);
	kb_served_trim((char *)outlook->obstacle);
}

static int try_patiently(const struct kbd_buf *request, struct kb_answer *answer)
{
	int64_t end = kb_mono_ms() + PATIENCE_MS;

	for (;;) {
		int err = kb_controller_try(request, answer);

		if ((err != EAGAIN && err != EINPROGRESS) || kb_mono_ms() > end || kb_poll(NULL, 0, PAUSE_MS) < 0)
			return err;
		kb_answer_free(answer);
	}
}

int kb_outlook_ask(struct kbd_buf *request, struct kb_outlook *outlook, const char *what)
{
	int err = try_patiently(request, &outlook->answer), ret = KB_OK;

	if (err < 0) {
		/* The second attempt reports what is wrong with the daemon. */
		kb_outlook_free(outlook);
		ret = kb_daemon_ask(request, &outlook->answer, what);
	} else {
		kbd_buf_free(request);
	}
	if (err > 0)
		ret = kb_answer_refused(&outlook->answer, what);
	if (ret == KB_OK)
		open_answer(outlook);
	return ret;
}

int kb_outlook_get(struct kb_outlook *outlook, const char *what)
{
	struct kbd_buf buf = { 0 };

	kbd_begin(&buf, KBD_PROGRESS);
	return kb_outlook_ask(&buf, outlook, what);
}

int kb_outlook_try(struct kb_outlook *outlook)
{
	struct kbd_buf buf = { 0 };
	int err;

	kbd_begin(&buf, KBD_PROGRESS);
	err = try_patiently(&buf, &outlook->answer);
	kbd_buf_free(&buf);
	if (!err)
		open_answer(outlook);
	return err;
}

void kb_outlook_free(struct kb_outlook *outlook)
{
	kb_answer_free(&outlook->answer);
}

bool kb_outlook_next(const struct kb_outlook *outlook, size_t *pos, int type, struct kbd_attr *attrs,
		     unsigned int count)
{
	struct kbd_attr attr;

	while (kbd_each(outlook->answer.msg.body, outlook->answer.msg.len, pos, &attr)) {
		if (attr.type == type) {
			kbd_open(&attr, attrs, count);
			return true;
		}
	}
	return false;
}

bool kb_outlook_node(const struct kb_outlook *outlook, uint32_t id, struct kbd_attr node[KBD_NODE_END])
{
	size_t pos = 0;

	while (kb_outlook_next(outlook, &pos, KBD_A_NODE, node, KBD_NODE_END))
		if (kbd_u32(&node[KBD_NODE_ID]) == id)
			return true;
	return false;
}

bool kb_outlook_busy(const struct kb_outlook *outlook)
{
	const struct kbd_attr *attr = outlook->answer.msg.attr;
	struct kbd_attr node[KBD_NODE_END];
	size_t pos = 0;

	while (kb_outlook_next(outlook, &pos, KBD_A_NODE, node, KBD_NODE_END))
		if (kbd_u32(&node[KBD_NODE_FLAGS]) == KBD_NODE_IS_NEW && !node[KBD_NODE_SILENT].data)
			return true;
	return !outlook->planned || outlook->moves || outlook->leaders || attr[KBD_A_GOAL].data ||
	       attr[KBD_A_MOVE].data;
}

/* The part of the listed moves' bytes that broker @id sends or receives, whichever is more */
static double share_of(const struct kb_outlook *outlook, s32 id)
{
	double all = 0, sent = 0, received = 0;
	struct kbd_attr move[KBD_MOVE_END];
	size_t pos = 0;

	while (kb_outlook_next(outlook, &pos, KBD_A_MOVE, move, KBD_MOVE_END)) {
		double bytes = (double)kbd_u64(&move[KBD_MOVE_BYTES]);
		unsigned int copies = 0, i;
		struct kbd_set from, to;

		if (!kbd_ids(&move[KBD_MOVE_FROM], &from) || !kbd_ids(&move[KBD_MOVE_TO], &to))
			continue;
		for (i = 0; i < to.count; i++)
			copies += !kbd_set_has(&from, to.id[i]);
		all += bytes;
		if (from.count && from.id[0] == id)
			sent += bytes;
		if (kbd_set_has(&to, id) && !kbd_set_has(&from, id))
			received += bytes / copies;
	}
	return all ? (sent > received ? sent : received) / all : 1;
}

/* Each broker has its own limit, so the busiest one decides. */
int64_t kb_outlook_time_ms(const struct kb_outlook *outlook)
{
	struct kbd_attr node[KBD_NODE_END];
	double most = 0;
	size_t pos = 0;

	if (!outlook->rate || !outlook->bytes || outlook->obstacle[0])
		return -1;
	while (kb_outlook_next(outlook, &pos, KBD_A_NODE, node, KBD_NODE_END)) {
		double share = share_of(outlook, (s32)kbd_u32(&node[KBD_NODE_ID]));

		most = share > most ? share : most;
	}
	return (int64_t)(1000 * most * (double)outlook->bytes / (double)outlook->rate);
}
