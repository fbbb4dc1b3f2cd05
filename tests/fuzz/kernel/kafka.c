// SPDX-License-Identifier: GPL-2.0-only
/*
 * Every request in the module's table is an operation, and is built from its schema. The key of a field is its
 * name, behind that of its array: "topics=2 topics.name=t%". The elements of a list are "NAME.item". Every
 * response must have its schema, too, and its fields are remembered by their names.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "codec/proto/proto.h"
#include "machine.h"
#include "tests/lib/proto_responses.h"

#define FRAME_MAX	(10 << 20)
#define ELEMENTS_MAX	300000
#define PENDING_MAX	256
/* Of each array, so many elements are remembered by their number: $member_id0, $member_id1... */
#define NUMBERED	4

struct pending {
	const struct kbr_api *api;
	struct op *op;
	s16 version;
	s32 id;
};

static struct connection {
	int fd;
	unsigned int target;
	bool deaf, token, garbled;
	struct pending pending[PENDING_MAX];
	unsigned int pending_count;
	u8 *in;
	size_t in_len;
} connections[SLOTS];

static s32 correlation_id;

/* ---- connections ---- */

static void hang_up(struct connection *connection)
{
	if (connection->fd)
		close(connection->fd);
	*connection = (struct connection) { .target = connection->target, .in = connection->in };
}

void kafka_adopt(int fd)
{
	hang_up(&connections[step->slot]);
	connections[step->slot].fd = fd;
}

static struct connection *connection_of_step(void)
{
	struct connection *connection = &connections[step->slot];
	struct sockaddr_in address = { AF_INET, htons(PORT_PLAIN + connection->target % 3) };
	char text[16];

	if (connection->fd)
		return connection;
	sprintf(text, ADDRESS, 1 + (connection->target >= 3 && clustered));
	inet_aton(text, &address.sin_addr);
	connection->fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
	setsockopt(connection->fd, IPPROTO_TCP, TCP_NODELAY, &(int) { 1 }, sizeof(int));
	if (connect(connection->fd, (void *)&address, sizeof(address)) && errno != EINPROGRESS)
		trace("  connect: %m\n");
	return connection;
}

static void run_connect(const void *unused)
{
	hang_up(&connections[step->slot]);
	connections[step->slot].target = ask_choice("to", "plain sasl data b-plain b-sasl b-data");
	connection_of_step();
	step->op->served = true;
}

static void run_hang_up(const void *unused)
{
	struct connection *connection = &connections[step->slot];
	unsigned int how = ask_choice("how", "close reset half deaf listen");

	step->op->served = true;
	if (!connection->fd)
		return;
	if (how == 1)
		setsockopt(connection->fd, SOL_SOCKET, SO_LINGER, &(struct linger) { 1, 0 }, sizeof(struct linger));
	if (how <= 1)
		hang_up(connection);
	else if (how == 2)
		shutdown(connection->fd, SHUT_WR);
	else
		connection->deaf = how == 3;
}

static void send_all(struct connection *connection, const u8 *bytes, size_t len)
{
	struct pollfd wait = { connection->fd, POLLOUT };
	ssize_t sent;

	rules_count(len);
	while (len) {
		sent = send(connection->fd, bytes, len, MSG_NOSIGNAL);
		if (sent < 0 && errno == EAGAIN && poll(&wait, 1, 500) > 0)
			continue;
		if (sent <= 0) {
			connection->garbled = true;
			return;
		}
		bytes += sent;
		len -= sent;
	}
}

void kafka_send_token(const void *bytes, size_t len)
{
	struct connection *connection = connection_of_step();

	connection->token = true;
	send_all(connection, (u8 *)&(u32) { htonl(len) }, sizeof(u32));
	send_all(connection, bytes, len);
}

int kafka_garble(void)
{
	connection_of_step()->garbled = true;
	return connections[step->slot].fd;
}

static void run_bytes(const void *unused)
{
	struct kbr_str bytes = ask_str("bytes", "\\x00\\x00\\x00\\x00");
	struct connection *connection = connection_of_step();

	connection->garbled = true;
	send_all(connection, (const u8 *)bytes.at, bytes.len > 0 ? bytes.len : 0);
	step->op->served = true;
}

/* ---- requests ---- */

static bool is_in(const struct kbr_field *field, s16 version)
{
	return field->min <= version && version <= field->max;
}

/* Also what is longer than a string may be */
static void put_text(struct kbr_wire_writer *w, struct kbr_str text, bool bytes)
{
	if (w->flexible)
		kbr_put_uvarint(w, text.len + 1);
	else if (bytes)
		kbr_put_s32(w, text.len);
	else
		kbr_put_s16(w, text.len = text.len > INT16_MAX ? INT16_MAX : text.len);
	if (text.len > 0)
		kbr_put_raw(w, text.at, text.len);
}

/* Builds the subscription of a JoinGroup request, or the assignment of a SyncGroup request. */
static struct kbr_str build_consumer_bytes(bool assignment)
{
	unsigned int outer = step->element, version = ask_number("consumer.version", "1");
	s32 topics = ask_count("consumer.topics", "1", -1, ELEMENTS_MAX);
	s32 owned = ask_range("consumer.partitions", "2", -1, 1000);
	struct kbr_wire_writer w;
	struct kbr_str result;

	kbr_wire_writer_init(&w, FRAME_MAX, false);
	kbr_put_s16(&w, version);
	for (int with_partitions = assignment; with_partitions <= (assignment || version); with_partitions++) {
		s32 count = with_partitions && !assignment ? ask_range("consumer.owned", "0", -1, 1000) : topics;

		kbr_put_s32(&w, count);
		for (step->element = 0; (s32)step->element < count && !w.err && !steps_exhausted(); step->element++) {
			put_text(&w, ask_str("consumer.topic", "t"), false);
			if (with_partitions)
				kbr_put_s32(&w, owned);
			for (s32 i = 0; with_partitions && i < owned; i++)
				kbr_put_s32(&w, i);
		}
		step->element = outer;
		if (assignment || !with_partitions)
			put_text(&w, ask_str("consumer.user_data", "null"), true);
	}
	if (!assignment && version >= 2)
		kbr_put_s32(&w, ask_number("consumer.generation", "$generation"));
	if (!assignment && version >= 3)
		put_text(&w, ask_str("consumer.rack", "null"), false);
	result = (struct kbr_str) { memcpy(scratch(w.len), w.buf, w.len), w.len };
	kbr_wire_writer_free(&w);
	return result;
}

static void put_primitive(struct kbr_wire_writer *w, u8 type, const char *key, bool nullable)
{
	u8 id[16] = {};
	struct kbr_str text;
	double real;

	switch (type) {
	case KBR_FIELD_BOOL:
	case KBR_FIELD_S8:
		return kbr_put_s8(w, ask_number(key, "0"));
	case KBR_FIELD_S16:
		return kbr_put_s16(w, ask_number(key, "0"));
	case KBR_FIELD_S32:
		return kbr_put_s32(w, ask_number(key, "0"));
	case KBR_FIELD_S64:
		return kbr_put_s64(w, ask_number(key, "0"));
	case KBR_FIELD_F64:
		real = strtod(ask_text(key, "1000"), NULL);
		return kbr_put_s64(w, *(s64 *)memcpy(id, &real, sizeof(real)));
	case KBR_FIELD_UUID:
		text = ask_str(key, "id:t");
		if (text.len > 0)
			memcpy(id, text.at, text.len < 16 ? text.len : 16);
		return kbr_put_uuid(w, id);
	default:
		text = ask_str(key, nullable ? "null" : "");
		if (type == KBR_FIELD_BYTES && kbr_str_equal(&text, "batches"))
			text = build_batches(ask_str("transactional_id", "null").len >= 0, 0);
		else if (type == KBR_FIELD_BYTES && kbr_str_equal(&text, "subscription"))
			text = build_consumer_bytes(false);
		else if (type == KBR_FIELD_BYTES && kbr_str_equal(&text, "assignment"))
			text = build_consumer_bytes(true);
		else if (type == KBR_FIELD_BYTES && kbr_str_equal(&text, "call"))
			text = build_share_call();
		return put_text(w, text, type == KBR_FIELD_BYTES);
	}
}

/* "tags" has a bit for each: the topic's identity, a follower's synced and cleaned ends, and an unknown one. */
static void put_tags(struct kbr_wire_writer *w, const char *parent)
{
	unsigned int tags;
	char key[80];

	if (!w->flexible)
		return;
	sprintf(key, "%s%stags", parent ?: "", parent ? "." : "");
	tags = ask_number(key, "0") & 15;
	kbr_put_uvarint(w, __builtin_popcount(tags));
	if (tags & 1) {
		kbr_put_tag(w, KBR_TAG_IDENTITY, 20);
		put_primitive(w, KBR_FIELD_UUID, "tag.topic_id", false);
		put_primitive(w, KBR_FIELD_S32, "tag.partition_epoch", false);
	}
	for (unsigned int i = 1; i < 4; i++) {
		if (!(tags & 1 << i))
			continue;
		kbr_put_tag(w, i == 1 ? KBR_TAG_FETCH_SYNCED : i == 2 ? KBR_TAG_FETCH_CLEANED :
			    ask_number("tag.number", "1"), 8);
		put_primitive(w, KBR_FIELD_S64, "tag.offset", false);
	}
}

static void put_struct(struct kbr_wire_writer *w, const struct kbr_field *field, s16 version, const char *parent)
{
	unsigned int outer = step->element;
	struct kbr_str text;
	char key[96];
	s32 count;

	for (; field->type != KBR_FIELD_END && !w->err; field++) {
		bool nullable = field->nullable && version >= field->null_min;

		if (!is_in(field, version))
			continue;
		strcpy(parent ? stpcpy(stpcpy(key, parent), ".") : key, field->name);
		if (field->type == KBR_FIELD_STRUCT) {
			count = !nullable || ask_number(key, "0") > 0;
			if (nullable)
				kbr_put_struct(w, count);
			if (count)
				put_struct(w, field->fields, version, field->name);
			continue;
		}
		if (field->type != KBR_FIELD_ARRAY) {
			put_primitive(w, field->type, key, nullable);
			continue;
		}
		count = ask_count(key, "1", -1, ELEMENTS_MAX);
		text = ask_str(key, "1");
		if (kbr_str_equal(&text, "assigned")) {
			text = recall(step->slot, "assigned");
			kbr_put_raw(w, text.len ? text.at : "\1", text.len ?: 1);
			continue;
		}
		kbr_put_count(w, count < 0 && !nullable ? 0 : count);
		sprintf(key, "%s.item", field->name);
		for (s32 i = 0; i < count && !w->err && !steps_exhausted(); i++) {
			/* The only element of an array has the number of the element around it. */
			step->element = count == 1 ? outer : (unsigned int)i;
			if (field->fields)
				put_struct(w, field->fields, version, field->name);
			else
				put_primitive(w, field->type_of, key, false);
		}
		step->element = outer;
	}
	put_tags(w, parent);
}

static void run_request(const void *data)
{
	const struct kbr_api *api = data;
	struct connection *connection = connection_of_step();
	s64 version = ask_number("version", "-1"), flip = ask_number("flip_byte", "-1");
	s64 cut = ask_number("cut_bytes", "0"), pause = ask_number("pause_at", "0");
	struct kbr_wire_writer w;

	/* Each number is a version that is served, except those from 100 on. */
	version = version < 0 ? api->max : version >= 100 ? version - 100 :
		  version < api->serve_min || version > api->max ?
		  api->serve_min + version % (api->max - api->serve_min + 1) : version;
	kbr_wire_writer_init(&w, FRAME_MAX, false);
	kbr_put_s32(&w, 0);
	kbr_put_s16(&w, api->key);
	kbr_put_s16(&w, version);
	kbr_put_s32(&w, ++correlation_id);
	put_text(&w, ask_str("client_id", "c"), false);
	w.flexible = version >= api->flexible;
	put_tags(&w, "header");
	put_struct(&w, api->request, version, NULL);
	if (!w.err && !steps_exhausted() && connection->pending_count < PENDING_MAX) {
		/* Damage stays behind the header's numbers. */
		if (flip >= 0)
			w.buf[12 + flip % (w.len - 12)] ^= ask_number("flip_bits", "255");
		if (cut > 0)
			w.len -= cut % (w.len - 12);
		kbr_wire_writer_patch_s32(&w, 0, w.len - 4);
		connection->pending[connection->pending_count++] =
			(struct pending) { api, step->op, version, correlation_id };
		pause = pause > 0 ? pause % w.len : 0;
		if (pause) {
			send_all(connection, w.buf, pause);
			settle(ask_range("pause_ms", "1", 0, 40000) * 1000);
		}
		if (connection->fd)
			send_all(connection, w.buf + pause, w.len - pause);
	}
	kbr_wire_writer_free(&w);
}

/* ---- responses ---- */

struct response {
	struct kbr_wire_reader r;
	unsigned int slot;
	s16 version;
	bool failed;
};

static void take_value(struct response *response, const char *name, const void *bytes, size_t len, s32 element)
{
	char numbered[64];

	trace(" %s=%.*s", name, len < 60 ? (int)len : 60, (const char *)bytes);
	if (element >= NUMBERED || len > 4096 || !len)
		return;
	if (element >= 0) {
		sprintf(numbered, "%s%d", name, element);
		remember(response->slot, numbered, bytes, len);
	}
	/* The members in a list are others. */
	if (element < 0 || (strcmp(name, "member_id") && strcmp(name, "member_epoch")))
		remember(response->slot, name, bytes, len);
}

static void take_struct(struct response *response, const struct kbr_field *field, s32 element)
{
	struct kbr_wire_reader *r = &response->r;
	struct kbr_str text;
	const u8 *start;
	char digits[24];
	s64 number;

	for (; field->type != KBR_FIELD_END; field++) {
		if (!is_in(field, response->version))
			continue;
		start = r->at;
		switch (field->type) {
		case KBR_FIELD_S8:
			number = kbr_get_s8(r);
			/* the error of a call in ShareCalls */
			response->failed |= number && !strcmp(field->name, "result");
			trace(" %s=%lld", field->name, number);
			break;
		case KBR_FIELD_S16:
		case KBR_FIELD_S32:
		case KBR_FIELD_S64:
			number = field->type == KBR_FIELD_S16 ? kbr_get_s16(r) :
				 field->type == KBR_FIELD_S32 ? kbr_get_s32(r) : kbr_get_s64(r);
			response->failed |= number && !strcmp(field->name, "error");
			/* A refusal takes no id away. */
			if (!response->failed || !strcmp(field->name, "error"))
				take_value(response, field->name, digits, sprintf(digits, "%lld", number), element);
			break;
		case KBR_FIELD_STRING:
		case KBR_FIELD_BYTES:
			text = field->type == KBR_FIELD_STRING ? kbr_get_nullable_string(r) : kbr_get_nullable_bytes(r);
			if (text.len > 0 && (field->type == KBR_FIELD_STRING || !strcmp(field->name, "auth_bytes")))
				take_value(response, field->name, text.at, text.len, element);
			break;
		case KBR_FIELD_STRUCT:
			if (!field->nullable || kbr_get_struct(r))
				take_struct(response, field->fields, element);
			break;
		case KBR_FIELD_ARRAY:
			if (!field->fields) {
				kbr_field_skip(r, field, response->version);
				break;
			}
			number = kbr_get_nullable_count(r);
			for (s32 i = 0; i < number; i++)
				take_struct(response, field->fields, element < NUMBERED ? i : element);
			if (element < 0 && !strcmp(field->name, "topic_partitions"))
				remember(response->slot, "assigned", start, r->at - start);
			break;
		default:
			kbr_field_skip(r, field, response->version);
		}
	}
	kbr_get_tags(r);
}

static void take_frame(struct connection *connection, const u8 *frame, size_t len)
{
	struct response response = { .slot = connection - connections };
	struct pending asked;
	unsigned int i;
	s32 id;

	if (connection->token) {
		remember(response.slot, "auth_bytes", frame, len);
		connection->token = false;
		return;
	}
	kbr_wire_reader_init(&response.r, frame, len, false);
	id = kbr_get_s32(&response.r);
	/* Some requests have no response. */
	for (i = 0; i < connection->pending_count && connection->pending[i].id != id; i++)
		;
	if (i == connection->pending_count)
		return;
	asked = connection->pending[i];
	connection->pending_count -= i + 1;
	memmove(connection->pending, connection->pending + i + 1, connection->pending_count * sizeof(asked));
	if (connection->garbled || asked.version > asked.api->max || asked.version < asked.api->serve_min)
		return;
	response.version = asked.version;
	response.r.flexible = asked.version >= asked.api->flexible;
	if (asked.api->key != KBR_API_API_VERSIONS)
		kbr_get_tags(&response.r);
	if (kbr_message_check(&response.r, kbr_response_schema(asked.api), asked.version))
		finding("response: that to %s %d does not have its schema", asked.api->name, asked.version);
	trace("  %u <- %s", response.slot, asked.api->name);
	take_struct(&response, kbr_response_schema(asked.api), -1);
	trace("\n");
	if (kbr_wire_reader_left(&response.r))
		finding("response: that to %s %d has bytes behind its end", asked.api->name, asked.version);
	asked.op->served |= !response.failed;
}

static void receive(struct connection *connection)
{
	size_t room = 8 * FRAME_MAX, len;
	ssize_t got;

	connection->in = connection->in ?: malloc(room);
	got = recv(connection->fd, connection->in + connection->in_len, room - connection->in_len, 0);
	if (got <= 0) {
		trace("  %td is closed\n", connection - connections);
		hang_up(connection);
		return;
	}
	rules_count(got);
	connection->in_len += got;
	while (connection->in_len >= 4 && connection->in_len - 4 >= (len = ntohl(*(u32 *)connection->in))) {
		take_frame(connection, connection->in + 4, len);
		connection->in_len -= 4 + len;
		memmove(connection->in, connection->in + 4 + len, connection->in_len);
	}
}

bool kafka_pump(void)
{
	struct pollfd fds[SLOTS];
	bool any = false;

	for (unsigned int i = 0; i < SLOTS; i++) {
		fds[i] = (struct pollfd) { connections[i].fd && !connections[i].deaf ? connections[i].fd : -1, POLLIN };
		any |= fds[i].fd >= 0;
	}
	if (!any || poll(fds, SLOTS, 0) <= 0)
		return false;
	for (unsigned int i = 0; i < SLOTS; i++)
		if (fds[i].revents)
			receive(&connections[i]);
	return true;
}

void kafka_init(void)
{
	for (unsigned int i = 0; i < kbr_apis_count; i++) {
		const struct kbr_api *api = &kbr_apis[i];
		bool stateful = api->key <= KBR_API_SYNC_GROUP || (api->key >= KBR_API_INIT_PRODUCER_ID &&
				api->key <= KBR_API_TXN_OFFSET_COMMIT) || api->key == KBR_API_CONSUMER_HEARTBEAT;

		op_add(api->name, run_request, api, stateful ? 16 : 6);
	}
	op_add("connect", run_connect, NULL, 10);
	op_add("hang-up", run_hang_up, NULL, 12);
	op_add("bytes", run_bytes, NULL, 3);
}

void kafka_end(void)
{
	for (unsigned int i = 0; i < SLOTS; i++) {
		hang_up(&connections[i]);
		connections[i].target = 0;
	}
	correlation_id = 0;
}
