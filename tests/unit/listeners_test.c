// SPDX-License-Identifier: GPL-2.0-only
/* Which listener of another broker the clients of a listener are sent to, and how the cluster stores listeners. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "kbrokerd/controller/access.h"
#include "kbrokerd/state/listeners.h"
#include "kbrokerd/state/state.h"
#include "tap.h"

struct spec {
	const char *address;
	u16 port;
	const char *name;
	const char *host;
	bool tls;
	u8 client_auth;
	u8 sasl;
	u32 uid;
	u64 rules;
};

#define LIST(...)	((const struct spec[]){ __VA_ARGS__, { } })
/* The listeners of broker 1 and of broker 2, behind the first one */
#define ONE(...)	LIST({ "10.0.0.1", 9092 }, __VA_ARGS__)
#define TWO(...)	LIST({ "10.0.0.2", 9092 }, __VA_ARGS__)

static void put_listeners(struct kbd_buf *buf, const struct spec *spec)
{
	size_t nest;

	for (; spec->address; spec++) {
		nest = kbd_nest(buf, KBD_A_LISTENER);
		kbd_put_text(buf, KBROKER_A_LISTENER_ADDRESS, spec->address);
		kbd_put_u16(buf, KBROKER_A_LISTENER_PORT, spec->port);
		if (spec->name)
			kbd_put_text(buf, KBROKER_A_LISTENER_NAME, spec->name);
		if (spec->host)
			kbd_put_text(buf, KBROKER_A_LISTENER_ADVERTISED_HOST, spec->host);
		if (spec->tls)
			kbd_put_u8(buf, KBROKER_A_LISTENER_CLIENT_AUTH, spec->client_auth);
		if (spec->sasl)
			kbd_put_u8(buf, KBROKER_A_LISTENER_SASL, spec->sasl);
		if (spec->uid)
			kbd_put_u32(buf, KBROKER_A_LISTENER_UID, spec->uid);
		if (spec->rules)
			kbd_put_u64(buf, KBD_LISTENER_RULES, spec->rules);
		kbd_nest_end(buf, nest);
	}
}

/* @want: for each of @mine the address of broker 2; "-" for its registered one, "!" for that with a warning */
static bool sent(const struct spec *mine, const struct spec *theirs, const char *want)
{
	struct kbd_listeners own = { "10.0.0.1", 9092, "" }, peer = { "10.0.0.2", 9092, "two" };
	const struct kbd_listener *one, *match;
	struct kbd_buf a = { 0 }, b = { 0 };
	char text[256], *at = text;

	put_listeners(&a, mine);
	put_listeners(&b, theirs);
	kbd_listeners_read(&own, a.data, a.len);
	kbd_listeners_read(&peer, b.data, b.len);
	for (one = own.listener; one < own.listener + own.count; one++) {
		match = kbd_listeners_match(&own, one, &peer);
		if (match)
			at += sprintf(at, " %s:%u", match->host, match->host_port);
		else
			at += sprintf(at, " %s", kbd_listeners_lack(&own, one, &peer) ? "!" : "-");
	}
	kbd_buf_free(&a);
	kbd_buf_free(&b);
	if (strcmp(text + 1, want))
		printf("# sent to%s\n", text);
	return !strcmp(text + 1, want);
}

static void with_names(void)
{
	expect(sent(ONE({ "10.1.0.1", 1, "A" }, { "10.1.0.1", 2, "B" }),
		    TWO({ "10.1.0.2", 1, "B" }, { "10.1.0.2", 2, "A", "a" }), "- a:2 10.1.0.2:1"));
	expect(sent(ONE({ "10.1.0.1", 1, "A" }), TWO({ "10.1.0.2", 1, "B" }), "- !"));
	expect(sent(ONE({ "10.1.0.1", 1, "A" }), TWO({ "10.1.0.2", 1, "A", NULL, true }), "- !"));
	expect(sent(ONE({ "10.1.0.1", 1, "A" }), TWO({ "10.1.0.2", 1 }), "- 10.1.0.2:1"));
	expect(sent(ONE({ "10.1.0.1", 1, "A" }), TWO({ "10.1.0.2", 2 }), "- !"));
	expect(sent(ONE({ "10.1.0.1", 1, "A" }), LIST({ "10.0.0.2", 9092, "A" }), "- two:9092"));
	expect(sent(ONE({ "10.1.0.1", 1, "A" }, { "fd00::1", 1, "A" }),
		    TWO({ "fd00::2", 1, "A" }, { "10.1.0.2", 1, "A" }), "- 10.1.0.2:1 fd00::2:1"));
}

static void without_names(void)
{
	expect(sent(ONE({ "10.1.0.1", 1 }), TWO({ "10.1.0.2", 2 }), "- 10.1.0.2:2"));
	expect(sent(ONE({ "10.1.0.1", 1 }, { "10.1.0.1", 2 }), TWO({ "10.1.0.2", 2 }), "- ! 10.1.0.2:2"));
	expect(sent(ONE({ "10.1.0.1", 9092 }, { "10.2.0.1", 9092 }), TWO({ "10.2.0.2", 9092 }), "- ! 10.2.0.2:9092"));
	expect(sent(ONE({ "0.0.0.0", 1 }, { "::", 1 }), TWO({ "0.0.0.0", 1 }), "- two:1 two:1"));
	expect(sent(ONE({ "10.1.0.1", 1 }), TWO({ "10.1.0.2", 0 }), "- !"));
	expect(sent(ONE({ "10.1.0.1", 1 }), LIST({ }), "- -"));
}

static void own_machine(void)
{
	expect(sent(ONE({ "127.0.0.1", 1 }, { "::1", 1 }), TWO({ "127.0.0.1", 2 }), "- - -"));
	expect(sent(ONE({ "10.1.0.1", 1 }), TWO({ "127.0.0.1", 1 }), "- !"));
	expect(sent(ONE({ "172.17.0.1", 1, "A" }), TWO({ "172.17.0.1", 1, "A" }), "- -"));
	expect(sent(ONE({ "127.0.0.1", 1, "A", "localhost" }), TWO({ "127.0.0.1", 2, "A", "localhost" }),
		    "- localhost:2"));
}

static void first_ones(void)
{
	expect(sent(ONE({ }), LIST({ "10.0.0.2", 9092, NULL, "other" }), "other:9092"));
	expect(sent(ONE({ }), LIST({ "10.0.0.2", 9092, NULL, NULL, true }, { "10.1.0.2", 9092 }), "-"));
	/* behind translated addresses */
	expect(sent(LIST({ "192.168.0.1", 1 }), LIST({ "192.168.0.2", 1 }), "-"));
}

static int report(struct kbd_state *state, s64 epoch, const struct kbd_buf *list)
{
	struct kbd_result result = { .err = EPROTO };
	struct kbd_buf buf = { 0 };
	struct kbd_message msg;
	size_t nest;

	kbd_begin(&buf, KBD_LISTEN);
	nest = kbd_nest(&buf, KBD_A_PEER);
	kbd_put_u32(&buf, KBROKER_A_PEER_ID, 1);
	kbd_put_u64(&buf, KBROKER_A_PEER_EPOCH, epoch);
	kbd_nest_end(&buf, nest);
	kbd_put(&buf, KBD_A_LISTENERS, list->data, list->len);
	if (!kbd_decode(&msg, buf.data, buf.len, result.text))
		kbd_apply(state, state->index + 1, &msg, &result);
	kbd_buf_free(&buf);
	return result.err;
}

static void stored(void)
{
	struct kbd_state *state = kbd_state_new(), *loaded;
	struct kbd_buf list = { 0 }, snapshot = { 0 };
	char why[KBD_WHY_SIZE];

	put_listeners(&list, ONE({ "10.1.0.1", 1, "A", "a", true }));
	kbd_state_add_broker(state, 1);
	state->brokers.broker[0].epoch = 7;
	state->next_epoch = 8;
	expect_eq(report(state, 7, &list), EOPNOTSUPP);
	kbd_state_set_level(state, KBD_LISTENERS_LEVEL);
	expect_eq(report(state, 6, &list), ESTALE);
	expect_eq(report(state, 7, &list), 0);
	kbd_state_save(state, &snapshot);
	loaded = kbd_state_load(snapshot.data, snapshot.len, why);
	expect(loaded && kbd_buf_equal(&loaded->member[0]->listeners, &list));
	while (list.len <= KBD_LISTENERS_BYTES)
		put_listeners(&list, ONE({ }));
	expect_eq(report(state, 7, &list), E2BIG);
	kbd_state_free(loaded);
	kbd_state_free(state);
	kbd_buf_free(&snapshot);
	kbd_buf_free(&list);
}

#define AT(_port, ...)	{ "0.0.0.0", _port, .uid = 1, __VA_ARGS__ }
#define FIRST(...)	LIST(AT(9092, __VA_ARGS__))
#define CERTIFIED	.tls = true, .client_auth = KBROKER_CLIENT_AUTH_REQUIRED
#define OPTIONAL	.tls = true, .client_auth = KBROKER_CLIENT_AUTH_REQUESTED

static void put_config(struct kbd_buf *buf, const char *name, const char *value)
{
	size_t nest = kbd_nest(buf, KBD_A_CONFIG);

	kbd_put_text(buf, KBROKER_A_CONFIG_NAME, name);
	kbd_put_text(buf, KBROKER_A_CONFIG_VALUE, value);
	kbd_nest_end(buf, nest);
}

/* Broker 1 has @odd and a config, two others have @usual. @want: words of the finding, or NULL */
static bool judged(const struct spec *odd, const struct spec *usual, const char *name,
		   const char *value, const char *want)
{
	struct kbd_attr nest, found[KBD_FINDING_END];
	struct kbd_state *state = kbd_state_new();
	struct kbd_buf buf = { 0 };
	bool right = !want;
	size_t pos = 0;
	int i;

	kbd_topic_set_config(&state->defaults, "authorizer.class.name", "StandardAuthorizer");
	kbd_topic_set_config(&state->defaults, "super.users", "User:a;User:b");
	for (i = 0; i < 3; i++) {
		kbd_state_add_broker(state, i + 1)->port = 9092;
		state->brokers.broker[i].fenced = false;
		put_listeners(&state->member[i]->listeners, i ? usual : odd);
	}
	if (name)
		put_config(&state->member[0]->listeners, name, value);
	kbd_access_judge(&buf, state);
	if (kbd_each(buf.data, buf.len, &pos, &nest)) {
		kbd_open(&nest, found, KBD_FINDING_END);
		right = want && pos == buf.len && kbd_u32(&found[KBD_FINDING_NODE]) == 1 &&
			strstr(kbd_text(&found[KBD_FINDING_TEXT]), want);
	}
	kbd_buf_free(&buf);
	kbd_state_free(state);
	return right;
}

static void other_logins(void)
{
	const struct spec *sasl = FIRST(.sasl = 3);

	expect(judged(sasl, sasl, NULL, NULL, NULL));
	expect(judged(FIRST(), sasl, NULL, NULL, "broker 1 asks for no password"));
	expect(judged(FIRST(.sasl = 1), sasl, NULL, NULL, "offers SCRAM-SHA-256,"));
	expect(judged(FIRST(OPTIONAL), FIRST(CERTIFIED), NULL, NULL, "without one"));
	expect(judged(FIRST(CERTIFIED, .rules = 7), FIRST(CERTIFIED), NULL, NULL, "rules"));
	expect(judged(LIST(AT(9092, .sasl = 3), AT(1)), sasl, NULL, NULL, "serves unauthenticated"));
	/* Encryption, a local listener, a user beside ACLs and an old report do not count. */
	expect(judged(FIRST(.tls = true), FIRST(), NULL, NULL, NULL));
	expect(judged(LIST(AT(9092, .sasl = 3), { "127.0.0.1", 1 }), sasl, NULL, NULL, NULL));
	expect(judged(LIST({ "0.0.0.0", 9092, .uid = 2 }), FIRST(), NULL, NULL, NULL));
	expect(judged(LIST({ "0.0.0.0", 9092 }), sasl, NULL, NULL, NULL));
}

static void other_configs(void)
{
	const char *require = "listeners.require.authentication";

	expect(judged(FIRST(), FIRST(), require, "true", "serves no clients"));
	expect(judged(FIRST(OPTIONAL), FIRST(CERTIFIED), require, "true", NULL));
	expect(judged(FIRST(), FIRST(), "authorizer.class.name", "", "ignores the ACLs"));
	expect(judged(FIRST(), FIRST(), "allow.everyone.if.no.acl.found", "true", "everyone"));
	expect(judged(FIRST(), FIRST(), "super.users", "User:a;User:bb", "super.users"));
	expect(judged(FIRST(), FIRST(), "super.users", "User:b ; User:a;", NULL));
}

const struct tap_case listeners_cases[] = {
	{ "listeners: those with the same name and protocol belong together", with_names },
	{ "listeners: without names the port and the network decide", without_names },
	{ "listeners: no client is sent to one for another machine's own use", own_machine },
	{ "listeners: clients of a first one are sent to first ones", first_ones },
	{ "listeners: the state takes a broker's report, and snapshots keep it", stored },
	{ "listeners: a broker that asks for other credentials is a problem", other_logins },
	{ "listeners: so is one with other configs for access", other_configs },
	{ }
};
