// SPDX-License-Identifier: GPL-2.0-or-later
/* The listeners of all brokers in "kbroker cluster status", and which of them some brokers lack. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cluster/listeners_status.h"
#include "kbrokerd/state/listeners.h"
#include "kernel/objects.h"

/**
 * struct broker - a broker of the controller's answer
 * @pos: where the next one is in it
 * @id: node.id
 * @list: its listeners
 */
struct broker {
	size_t pos;
	uint32_t id;
	struct kbd_listeners list;
};

static bool next_broker(const struct kbd_message *status, struct broker *broker)
{
	struct kbd_attr nest, attrs[KBD_A_END], peer[KBROKER_A_PEER_MAX + 1];

	do {
		if (!kbd_each(status->body, status->len, &broker->pos, &nest))
			return false;
	} while (nest.type != KBD_A_BROKER);
	kbd_open(&nest, attrs, KBD_A_END);
	kbd_open(&attrs[KBD_A_PEER], peer, KBROKER_A_PEER_MAX + 1);
	broker->id = kbd_u32(&peer[KBROKER_A_PEER_ID]);
	broker->list.address = kbd_text(&peer[KBROKER_A_PEER_ADDRESS]);
	broker->list.port = kbd_u16(&peer[KBROKER_A_PEER_PORT]);
	broker->list.host = kbd_text(&peer[KBROKER_A_PEER_ADVERTISED_HOST]);
	broker->list.host_port = kbd_u16(&peer[KBROKER_A_PEER_ADVERTISED_PORT]);
	kbd_listeners_read(&broker->list, attrs[KBD_A_LISTENERS].data, attrs[KBD_A_LISTENERS].len);
	return true;
}

/* The listener after @one of all brokers, or NULL; @broker, which is zeros at first, becomes its broker. */
static const struct kbd_listener *next_listener(const struct kbd_message *status, struct broker *broker,
						const struct kbd_listener *one)
{
	do {
		one = one ? one + 1 : broker->list.listener;
		while (one == broker->list.listener + broker->list.count) {
			if (!next_broker(status, broker))
				return NULL;
			one = broker->list.listener;
		}
	} while (kbd_listeners_repeat(&broker->list, one));
	return one;
}

/** kb_status_get() - ask for the state with the listeners; KB_OK or KB_REFUSED (reported) */
int kb_status_get(struct kb_answer *status)
{
	struct kbd_buf buf = { 0 };

	kbd_begin(&buf, KBD_STATUS);
	kbd_put(&buf, KBD_A_LISTENERS, "", 0);
	return kb_daemon_ask(&buf, status, "cannot show the cluster");
}

/** kb_status_glance() - ask the daemon in @dir quietly, for a second; a failure leaves no data */
void kb_status_glance(const char *dir, struct kb_answer *status)
{
	struct kbd_buf buf = { 0 };

	kbd_begin(&buf, KBD_STATUS);
	kbd_put(&buf, KBD_A_LISTENERS, "", 0);
	if (kb_daemon_try_at(dir, 1, &buf, status))
		kb_answer_free(status);
	kbd_buf_free(&buf);
}

/** kb_status_print_listeners() - print a table of them, unless each broker has only its first one */
void kb_status_print_listeners(const struct kbd_message *status)
{
	static const char *const heads[] = { "LISTENER", "BROKER", "PROTOCOL", "ADVERTISED" };
	const struct kbd_listener *one = NULL;
	char address[KBROKER_HOST_MAX + 16];
	struct broker broker = { 0 };
	struct kb_table *tab;

	while ((one = next_listener(status, &broker, one)) && one->first)
		;
	if (!one)
		return;
	tab = kb_table_new(heads, ARRAY_SIZE(heads));
	memset(&broker, 0, sizeof(broker));
	for (one = NULL; (one = next_listener(status, &broker, one));) {
		kb_table_cell(tab, "%s", one->name);
		kb_table_cell(tab, "%" PRIu32, broker.id);
		kb_table_cell(tab, "%s", one->protocol);
		kb_table_cell(tab, "%s", kb_host_port(address, sizeof(address), one->host, one->host_port));
	}
	printf("\n");
	kb_table_print(tab);
}

/** kb_status_json_listeners() - add the array "listeners" */
void kb_status_json_listeners(struct kb_json *js, const struct kbd_message *status)
{
	const struct kbd_listener *one = NULL;
	struct broker broker = { 0 };

	kb_json_array(js, "listeners");
	while ((one = next_listener(status, &broker, one))) {
		kb_json_object(js, NULL);
		kb_json_string(js, "name", one->name);
		kb_json_u64(js, "broker", broker.id);
		kb_json_string(js, "protocol", one->protocol);
		kb_json_string(js, "advertised_host", one->host);
		kb_json_u64(js, "advertised_port", one->host_port);
		kb_json_object_end(js);
	}
	kb_json_array_end(js);
}

static void warn(struct kb_notices *all, uint32_t lacker, uint32_t owner,
		 const struct kbd_listener *one)
{
	char *text = kb_asprintf("broker %u has no listener like %s of broker %u, whose clients may not reach it",
				 lacker, one->name, owner);
	bool named = strcmp(one->name, one->protocol);
	char *command = kb_asprintf("kbroker listener add %s%s%s://HOST:%u%s", named ? one->name : "", named ? "=" : "",
				    one->protocol, one->port,
				    strstr(one->protocol, "SSL") ? " --certificate FILE" : "");

	kb_notices_put(all, &(struct kb_notice){
		KB_NOTICE_WARNING, text, command, KB_KIND_LISTENER_MISSING, lacker, .on_node = true,
	});
}

/* One warning for each name, however many brokers have it */
static void warn_of(struct kb_notices *all, const struct kbd_message *status,
		    const struct broker *lacker)
{
	const struct kbd_listener *one = NULL;
	const char *said[KBD_LISTENERS_MAX];
	struct broker owner = { 0 };
	size_t count = 0, i;

	while (count < ARRAY_SIZE(said) && (one = next_listener(status, &owner, one))) {
		for (i = 0; i < count && strcmp(said[i], one->name); i++)
			;
		if (i < count || owner.id == lacker->id || !kbd_listeners_lack(&owner.list, one, &lacker->list))
			continue;
		said[count++] = one->name;
		warn(all, lacker->id, owner.id, one);
	}
}

/** kb_status_warn_listeners() - add a warning to @all for each missing listener */
void kb_status_warn_listeners(struct kb_notices *all, const struct kbd_message *status)
{
	struct broker lacker = { 0 };

	while (next_broker(status, &lacker))
		warn_of(all, status, &lacker);
}
