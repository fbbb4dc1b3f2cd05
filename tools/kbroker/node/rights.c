// SPDX-License-Identifier: GPL-2.0-or-later
/* The brokers that lack a change of rights; see rights.h. */
#include <stdlib.h>
#include <string.h>

#include "kbrokerd/state/listeners.h"
#include "kernel/objects.h"
#include "node/rights.h"

/* Time for an active broker to accept a change, and for the daemon to answer across an election */
#define WAIT_MS		5000
#define ANSWER_S	10
#define POLL_MS		25

static void warn_of(uint32_t id, bool fenced)
{
	kb_warn("broker %u has not confirmed the change, and may still use the old permissions: %s",
		id,
		fenced ? "it is not active; stop it if it is running" :
			 "see 'kbroker cluster status'");
}

static bool ask_behind(const char *dir, uint64_t index, struct kb_answer *answer)
{
	struct kbd_buf buf = { 0 };
	int err;

	kb_answer_free(answer);
	kbd_begin(&buf, KBD_STATUS);
	kbd_put_u64(&buf, KBD_A_OBEYED, index);
	err = kb_daemon_try_at(dir, ANSWER_S, &buf, answer);
	kbd_buf_free(&buf);
	return !err;
}

/* Return: whether an active broker is among those in @msg. With @warn, name them all. */
static bool list_behind(const struct kbd_message *msg, bool warn)
{
	struct kbd_attr nest, peer[KBROKER_A_PEER_MAX + 1];
	bool active = false, fenced;
	size_t pos = 0;

	while (kbd_each(msg->body, msg->len, &pos, &nest)) {
		if (nest.type != KBD_A_PEER)
			continue;
		kbd_open(&nest, peer, KBROKER_A_PEER_MAX + 1);
		fenced = kbd_u8(&peer[KBROKER_A_PEER_FENCED]);
		active |= !fenced;
		if (warn)
			warn_of(kbd_u32(&peer[KBROKER_A_PEER_ID]), fenced);
	}
	return active;
}

/* Return: false if the controller cannot be asked. */
static bool confirm_at(const char *dir)
{
	struct kb_answer answer = { 0 };
	bool known = ask_behind(dir, 0, &answer);
	/* The controller's present index includes the command's change. */
	uint64_t index = known ? kbd_u64(&answer.msg.attr[KBD_A_INDEX]) : 0;
	int64_t deadline = kb_mono_ms() + WAIT_MS;

	do {
		known = known && ask_behind(dir, index, &answer);
	} while (known && list_behind(&answer.msg, false) && kb_mono_ms() < deadline &&
		 !kb_poll(NULL, 0, POLL_MS));
	if (known)
		list_behind(&answer.msg, true);
	kb_answer_free(&answer);
	return known;
}

static void take_member(const struct kb_nl_msg *msg, void *member)
{
	*(bool *)member = kb_attr_u8(msg->attrs[KBROKER_A_CLUSTER_DAEMON]) ||
			  kb_attr_u32(msg->attrs[KBROKER_A_CLUSTER_AGREED_LEVEL]);
}

static void take_peer(const struct kb_nl_msg *msg, void *arg)
{
	(void)arg;
	if (kb_attr_u8(msg->attrs[KBROKER_A_PEER_FENCED]))
		warn_of(kb_attr_u32(msg->attrs[KBROKER_A_PEER_ID]), true);
}

static void warn_of_doubt(const char *cause)
{
	kb_warn_hint("check with 'kbroker cluster status' that there is a controller, and no fenced broker",
		     "cannot tell whether the active brokers have the change: %s", cause);
}

void kb_rights_confirm(struct kb_nl *nl)
{
	bool member = false;
	char *dir;

	if (kb_opt_known("no-wait") && kb_opt_has("no-wait"))
		return;
	if (kb_nl_call(nl, kb_request(nl, KBROKER_CMD_CLUSTER_GET, NLM_F_DUMP), take_member,
		       &member))
		warn_of_doubt("the broker does not answer");
	if (!member)
		return;
	dir = kb_daemon_dir();
	if (!confirm_at(dir)) {
		kb_nl_call(nl, kb_request(nl, KBROKER_CMD_PEER_GET, NLM_F_DUMP), take_peer, NULL);
		warn_of_doubt(kb_daemon_pid(dir) ? "the controller does not answer" :
			      "this node's daemon was not found; give --daemon-dir");
	}
	free(dir);
}

static bool names_access(const char *option)
{
	bool found = false;
	const char *text;
	char *name;
	size_t i;

	for (i = 0; !found && (text = kb_opt_nth(option, i)); i++) {
		name = kb_asprintf("%.*s", (int)strcspn(text, "="), text);
		found = kbd_config_is_for_access(name) ||
			!strcmp(name, "connections.max.reauth.ms") ||
			!strcmp(name, "controller.absence.max.ms");
		free(name);
	}
	return found;
}

bool kb_rights_in_configs(void)
{
	return names_access("config") || names_access("delete-config");
}
