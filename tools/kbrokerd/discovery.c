// SPDX-License-Identifier: GPL-2.0-or-later
/* Tracks the current addresses of the Raft members; see discovery.h. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/replace.h"
#include "daemon.h"
#include "discovery.h"
#include "kbrokerd/net/resolver.h"
#include "outcast.h"

/* Interval between searches for a member, and between checks of the address files */
#define ROUND_MS	1000
/* Rounds without a controller until a daemon asks all members, and until it uses their answers */
#define ASK_ROUNDS	3
#define JUDGE_ROUNDS	5
/* How long the cluster's status names a copy of a node */
#define COPY_MS		600000
#define ADDRESS_SIZE	(KBD_DAEMON_ADDRESS_MAX + 1)
#define PATH_SIZE	256

/** enum source - the origin of a member's possible address; a search tries the origins in this order */
enum source {
	KNOWN,		/* the address at which the member was last found */
	CLAIMED,	/* claimed by a connecting daemon that identified itself as this member */
	GIVEN,		/* from the operator's list; the port is optional */
	HEARD,		/* reported by another member */
	SOURCES
};

/**
 * struct place - the known and possible addresses of another node
 * @next: next in the list
 * @discovery: its owner
 * @id: its node.id
 * @life: the random life number of the node's directory (raft.h)
 * @address: indexed by enum source; "" for none. Without a KNOWN address, the address in the Raft log applies.
 * @met: the node has responded, and knew this daemon's current address
 * @expects: another address at which the node knows this daemon, or ""
 * @copy: address of a daemon that has connected with a copy of the node's files
 * @copy_ms: until when @copy is reported
 * @busy: a search is in progress
 * @trying: source of the address that the search is trying
 * @conn: the connection on which the answer is awaited, or NULL
 * @due_ms: deadline for the response on @conn, or else the earliest time of the next search
 */
struct place {
	struct place *next;
	struct kbd_discovery *discovery;
	s32 id;
	u32 life;
	char address[SOURCES][ADDRESS_SIZE];
	bool met;
	char expects[ADDRESS_SIZE];
	char copy[ADDRESS_SIZE];
	u64 copy_ms;
	bool busy;
	enum source trying;
	struct kbd_frames *conn;
	u64 due_ms;
};

/**
 * struct kbd_discovery - state of the address discovery
 * @daemon: the daemon
 * @list: the nodes; entries are never freed
 * @given: stamp of the operator's address file when it was read
 * @moved: this daemon's address has differed from the one in the Raft log, so all members must be notified
 * @unsaved: the file KBD_ADDRESSES is out of date
 * @round_ms: when the next round is due
 * @turn: round-robin counter for asking other members for addresses
 * @alone: number of rounds since this daemon had a controller
 * @knocking: a connection of knock() is open
 * @reached: the local IP address to which a member has connected last, or ""
 */
struct kbd_discovery {
	struct kbd_daemon *daemon;
	struct place *list;
	struct kt_stamp given;
	bool moved;
	bool unsaved;
	u64 round_ms;
	unsigned int turn;
	unsigned int alone;
	bool knocking;
	char reached[INET6_ADDRSTRLEN];
};

static struct place *find(struct kbd_discovery *discovery, s32 id)
{
	struct place *place = discovery->list;

	while (place && place->id != id)
		place = place->next;
	return place;
}

static struct place *find_or_add(struct kbd_discovery *discovery, s32 id)
{
	struct place *place = find(discovery, id);

	if (place)
		return place;
	place = malloc(sizeof(*place));
	if (!place)
		abort();
	*place = (struct place) { .next = discovery->list, .discovery = discovery, .id = id };
	discovery->list = place;
	return place;
}

/*
 * Find or add the entry of node @id. If the node has rejoined with a new membership id (@life), forget its known
 * address.
 */
static struct place *place_of(struct kbd_discovery *discovery, s32 id, u32 life)
{
	struct place *place = find_or_add(discovery, id);

	if (place->life != life) {
		place->life = life;
		place->met = false;
		*place->address[KNOWN] = '\0';
	}
	return place;
}

static bool find_other(struct kbd_discovery *discovery, s32 id, u32 life, struct kbd_raft_member *member)
{
	struct kbd_daemon *daemon = discovery->daemon;

	return daemon->raft && !daemon->stopping && id != daemon->conf.self.id &&
	       kbd_members_find(daemon, id, member) && member->life == life;
}

const char *kbd_discovery_address(struct kbd_discovery *discovery, s32 id, u32 life)
{
	const struct kbd_identity *self = &discovery->daemon->conf.self;
	const struct place *place = find(discovery, id);

	if (id == self->id && life == self->life)
		return self->address;
	return place && place->life == life && *place->address[KNOWN] ? place->address[KNOWN] : NULL;
}

/* Copy @address to @full, adding the port of @like if it has none. Return: whether the result is valid. */
static bool complete(const char *address, const char *like, char full[ADDRESS_SIZE])
{
	int len = kbd_port(address) ? snprintf(full, ADDRESS_SIZE, "%s", address) :
		  snprintf(full, ADDRESS_SIZE, "%s:%u", address, kbd_port(like));

	return len < ADDRESS_SIZE && kbd_is_address(full);
}

/* ---- files ---- */

/* Parse a line ID=HOST[:PORT] of the operator's address list. */
static bool take_given(void *arg, const char *key, const char *value, bool *known)
{
	struct kbd_discovery *discovery = arg;
	char full[ADDRESS_SIZE], rest;
	s32 id;

	*known = sscanf(key, "%10d%c", &id, &rest) == 1;
	if (!complete(value, discovery->daemon->conf.self.address, full))
		return false;
	if (*known && id != discovery->daemon->conf.self.id)
		strcpy(find_or_add(discovery, id)->address[GIVEN], value);
	return true;
}

/* Parse a line ID/LIFE=HOST:PORT of the file that save() writes. */
static bool take_known(void *arg, const char *key, const char *value, bool *known)
{
	struct kbd_discovery *discovery = arg;
	char rest;
	u32 life;
	s32 id;

	*known = sscanf(key, "%10d/%10u%c", &id, &life, &rest) == 2;
	if (!kbd_is_address(value))
		return false;
	if (*known && id == discovery->daemon->conf.self.id)
		discovery->moved = true;
	else if (*known)
		strcpy(place_of(discovery, id, life)->address[KNOWN], value);
	return true;
}

static const char *path_of(const struct kbd_discovery *discovery, const char *name, char path[PATH_SIZE])
{
	snprintf(path, PATH_SIZE, "%s/%s", discovery->daemon->conf.dir, name);
	return path;
}

static void read_given(struct kbd_discovery *discovery)
{
	char path[PATH_SIZE], why[KBD_WHY_CONF];
	struct kt_stamp stamp;
	struct place *place;

	kt_stamp_take(path_of(discovery, KBD_ADDRESSES_CONF, path), &stamp);
	if (!memcmp(&stamp, &discovery->given, sizeof(stamp)))
		return;
	memcpy(&discovery->given, &stamp, sizeof(stamp));
	for (place = discovery->list; place; place = place->next) {
		*place->address[GIVEN] = '\0';
		place->met = false;
	}
	if (kbd_conf_read_lines(take_given, discovery, path, why))
		kbd_log("%s", why);
}

static void write_known(struct kbd_discovery *discovery, FILE *file)
{
	const struct kbd_identity *self = &discovery->daemon->conf.self;
	struct kbd_raft_member member;
	struct place *place;

	if (discovery->moved)
		fprintf(file, "%d/%u=%s\n", self->id, self->life, self->address);
	for (place = discovery->list; place; place = place->next)
		if (*place->address[KNOWN] && find_other(discovery, place->id, place->life, &member))
			fprintf(file, "%d/%u=%s\n", place->id, place->life, place->address[KNOWN]);
}

static void save(struct kbd_discovery *discovery)
{
	char path[PATH_SIZE];
	FILE *file = kt_replace_begin(path_of(discovery, KBD_ADDRESSES, path), 0600);
	int err;

	if (file)
		write_known(discovery, file);
	err = kt_replace_end(file, path, true, KT_SYNC_ALL);
	discovery->unsaved = err;
	if (err)
		kbd_log_rarely("cannot write %s: %s", path, strerror(err));
}

struct kbd_discovery *kbd_discovery_new(struct kbd_daemon *daemon)
{
	struct kbd_discovery *discovery = calloc(1, sizeof(*discovery));
	char path[PATH_SIZE], why[KBD_WHY_CONF];

	if (!discovery)
		abort();
	discovery->daemon = daemon;
	if (kbd_conf_read_lines(take_known, discovery, path_of(discovery, KBD_ADDRESSES, path), why))
		kbd_log("%s", why);
	read_given(discovery);
	return discovery;
}

void kbd_discovery_each(struct kbd_discovery *discovery, void (*take)(void *daemon, const char *address))
{
	char given[ADDRESS_SIZE];
	struct place *place;

	for (place = discovery->list; place; place = place->next) {
		const char *known = place->address[KNOWN];

		if (*known)
			take(discovery->daemon, known);
		if (complete(place->address[GIVEN], *known ? known : discovery->daemon->conf.self.address, given) &&
		    strcmp(given, known))
			take(discovery->daemon, given);
	}
}

bool kbd_discovery_given(struct kbd_discovery *discovery, s32 id, const char *like, char given[ADDRESS_SIZE])
{
	struct place *place = find(discovery, id);

	return place && complete(place->address[GIVEN], like, given);
}

bool kbd_discovery_is_given(struct kbd_discovery *discovery, const struct kbd_raft_member *member, const char *address)
{
	char given[ADDRESS_SIZE];

	read_given(discovery);
	return kbd_discovery_given(discovery, member->id, member->address, given) && !strcmp(given, address);
}

/* ---- searching for a member ---- */

static void try_next(struct place *place);

static void end_search(struct place *place)
{
	place->busy = false;
	place->conn = NULL;
	place->due_ms = uv_now(&place->discovery->daemon->loop) + ROUND_MS;
}

static void note_copy(struct place *place, const char *address)
{
	strcpy(place->copy, address);
	place->copy_ms = uv_now(&place->discovery->daemon->loop) + COPY_MS;
}

const char *kbd_discovery_copy(struct kbd_discovery *discovery, s32 id)
{
	struct place *place = find(discovery, id);

	return place && uv_now(&discovery->daemon->loop) < place->copy_ms ? place->copy : NULL;
}

/* Record that the member, so far known at @before, has confirmed @address as its own. */
static void found(struct place *place, const char *before, const char *address)
{
	if (strcmp(before, address)) {
		kbd_log("daemon %d has moved from %s to %s", place->id, before, address);
		strcpy(place->address[KNOWN], address);
		place->copy_ms = 0;
		save(place->discovery);
	} else if (*place->address[CLAIMED] && strcmp(place->address[CLAIMED], address)) {
		kbd_log_rarely("daemon %d still answers at %s: the one at %s has a copy of its files, and is refused",
			       place->id, address, place->address[CLAIMED]);
		note_copy(place, place->address[CLAIMED]);
	}
	*place->address[CLAIMED] = '\0';
	*place->address[HEARD] = '\0';
}

/*
 * The address at which the members know this daemon instead of its own, or NULL. A single member
 * that knows its own address gives NULL, so that two copies do not both withdraw.
 */
static const char *expected_at(const struct kbd_discovery *discovery)
{
	const char *address = NULL;
	const struct place *place;

	for (place = discovery->list; place; place = place->next) {
		if (place->met)
			return NULL;
		if (*place->expects)
			address = place->expects;
	}
	return discovery->alone >= JUDGE_ROUNDS ? address : NULL;
}

/* A daemon with the id and the life of this one has answered, and has another @address. */
static void met_original(struct kbd_discovery *discovery, const char *address)
{
	struct kbd_daemon *daemon = discovery->daemon;

	if (daemon->diverged || !expected_at(discovery))
		return;
	kbd_log("node %d still answers at %s", daemon->conf.self.id, address);
	kbd_outcast_duplicate(daemon);
}

/* Handle one member's address in the response from @from. */
static void take_daemon(struct place *from, const struct kbd_attr *nest)
{
	const struct kbd_identity *self = &from->discovery->daemon->conf.self;
	struct kbd_attr attrs[KBD_DAEMON_END];
	struct kbd_raft_member member;
	const char *address;
	u32 life;
	s32 id;

	kbd_open(nest, attrs, KBD_DAEMON_END);
	id = kbd_u32(&attrs[KBD_DAEMON_ID]);
	life = kbd_u32(&attrs[KBD_DAEMON_LIFE]);
	address = kbd_text(&attrs[KBD_DAEMON_ADDRESS]);
	if (from->id == self->id) {
		if (id == self->id && strcmp(address, self->address))
			met_original(from->discovery, address);
		return;
	}
	if (id == self->id) {
		from->met = life == self->life && !strcmp(address, self->address);
		strcpy(from->expects, !from->met && kbd_is_address(address) ? address : "");
	}
	if (!kbd_is_address(address) || !find_other(from->discovery, id, life, &member))
		return;
	if (id == from->id && life == from->life)
		found(from, member.address, address);
	else if (strcmp(address, member.address))
		strcpy(place_of(from->discovery, id, life)->address[HEARD], address);
}

static void answered(void *arg, struct kbd_frames *conn, u64 token, u8 flags, const void *data, size_t len)
{
	char why[KBD_WHY_SIZE];
	struct kbd_message msg;
	struct kbd_attr attr;
	size_t pos = 0;

	(void)token;
	(void)flags;
	kbd_frames_close(conn);
	if (!arg || kbd_decode(&msg, data, len, why))
		return;
	while (kbd_each(msg.body, msg.len, &pos, &attr))
		if (attr.type == KBD_A_DAEMON)
			take_daemon(arg, &attr);
}

static void closed(void *arg, struct kbd_frames *conn, int status)
{
	(void)conn;
	(void)status;
	if (arg)
		end_search(arg);
}

/* The callbacks' argument is the struct place being searched for, or NULL on the responding side. */
static const struct kbd_frames_ops frames_ops = {
	.frame = answered,
	.closed = closed,
};

static void linked(void *arg, uv_tcp_t *tcp, const struct kbd_proved *peer, int status)
{
	struct place *place = arg;

	if (!status && peer->id == place->id && peer->life == place->life) {
		place->due_ms = uv_now(tcp->loop) + KBD_LINK_MS;
		place->conn = kbd_frames_new((uv_stream_t *)tcp, &frames_ops, place);
		if (!place->conn)
			end_search(place);
		return;
	}
	if (tcp)
		uv_close((uv_handle_t *)tcp, (uv_close_cb)free);
	if (place->trying != KNOWN)
		kbd_log_rarely("daemon %d is not at %s: %s", place->id, place->address[place->trying],
			       status ? peer->why : "another daemon answers there");
	place->trying++;
	try_next(place);
}

static void try_next(struct place *place)
{
	struct kbd_daemon *daemon = place->discovery->daemon;
	struct kbd_raft_member member;
	char address[ADDRESS_SIZE];

	for (; place->trying < SOURCES && find_other(place->discovery, place->id, place->life, &member);
	     place->trying++) {
		bool first = place->trying == KNOWN;

		if (complete(first ? member.address : place->address[place->trying], member.address, address) &&
		    (first || strcmp(address, member.address)) &&
		    kbd_link_connect(&daemon->loop, &daemon->conf.self, address, KBD_FOR_DISCOVERY, linked, place))
			return;
	}
	end_search(place);
}

static void search(struct place *place)
{
	if (place->busy || uv_now(&place->discovery->daemon->loop) < place->due_ms)
		return;
	place->busy = true;
	place->trying = KNOWN;
	try_next(place);
}

static bool is_wanted(const struct place *place)
{
	bool doubt = place->discovery->moved || place->discovery->alone >= ASK_ROUNDS;

	return *place->address[CLAIMED] || *place->address[HEARD] ||
	       (!place->met && (doubt || *place->address[GIVEN]));
}

static void search_all(struct kbd_discovery *discovery)
{
	struct kbd_daemon *daemon = discovery->daemon;
	struct kbd_raft_member member;
	bool missing = false;
	struct place *place;
	unsigned int at;

	for (at = 0; kbd_raft_member(daemon->raft, at, &member); at++) {
		if (member.id == daemon->conf.self.id)
			continue;
		place = place_of(discovery, member.id, member.life);
		if (place->conn && uv_now(&daemon->loop) >= place->due_ms)
			kbd_frames_close(place->conn);
		if (is_wanted(place)) {
			missing = true;
			search(place);
		}
	}
	/* Also ask the other members in turn: two members that have both moved meet only through a third. */
	if (missing && kbd_raft_member(daemon->raft, discovery->turn++ % at, &member) &&
	    member.id != daemon->conf.self.id)
		search(place_of(discovery, member.id, member.life));
}

/* ---- a member whose log is still empty ---- */

static void door_answered(void *arg, struct kbd_frames *conn, u64 token, u8 flags, const void *data, size_t len)
{
	struct kbd_attr attr, member[KBD_DAEMON_END];
	struct kbd_daemon *daemon = arg;
	char why[KBD_WHY_SIZE];
	struct kbd_message msg;
	size_t pos = 0;

	(void)token;
	(void)flags;
	kbd_frames_close(conn);
	if (kbd_decode(&msg, data, len, why))
		return;
	while (kbd_each(msg.body, msg.len, &pos, &attr)) {
		if (attr.type != KBD_A_DAEMON)
			continue;
		kbd_open(&attr, member, KBD_DAEMON_END);
		if ((s32)kbd_u32(&member[KBD_DAEMON_ID]) != daemon->conf.self.id &&
		    kbd_is_address(kbd_text(&member[KBD_DAEMON_ADDRESS])))
			kbd_daemon_add_door(daemon, kbd_text(&member[KBD_DAEMON_ADDRESS]));
	}
}

static void door_closed(void *arg, struct kbd_frames *conn, int status)
{
	struct kbd_daemon *daemon = arg;

	(void)conn;
	(void)status;
	daemon->discovery->knocking = false;
}

static const struct kbd_frames_ops door_ops = {
	.frame = door_answered,
	.closed = door_closed,
};

static void door_linked(void *arg, uv_tcp_t *tcp, const struct kbd_proved *peer, int status)
{
	struct kbd_daemon *daemon = arg;

	(void)peer;
	daemon->discovery->knocking = !status && kbd_frames_new((uv_stream_t *)tcp, &door_ops, daemon);
}

/* A daemon that moved before it got its first log entry knows no members, so it asks its join addresses in turn. */
static void knock(struct kbd_discovery *discovery)
{
	struct kbd_daemon *daemon = discovery->daemon;

	if (kbd_raft_last(daemon->raft) || !daemon->n_doors || discovery->knocking)
		return;
	discovery->knocking = kbd_link_connect(&daemon->loop, &daemon->conf.self,
					       daemon->doors[discovery->turn++ % daemon->n_doors], KBD_FOR_DISCOVERY,
					       door_linked, daemon);
}

/* ---- this node ---- */

/* A daemon without a controller may be refused as a copy, so it asks the members again. */
static void count_alone(struct kbd_discovery *discovery)
{
	const char *address;
	struct place *place;

	if (kbd_raft_leader(discovery->daemon->raft, &address) >= 0) {
		discovery->alone = 0;
	} else if (++discovery->alone == ASK_ROUNDS) {
		for (place = discovery->list; place; place = place->next) {
			place->met = false;
			*place->expects = '\0';
		}
	}
}

/* Look for this very daemon where the members expect it. */
static void search_original(struct kbd_discovery *discovery)
{
	struct kbd_daemon *daemon = discovery->daemon;
	struct place *own = place_of(discovery, daemon->conf.self.id, daemon->conf.self.life);
	const char *address = expected_at(discovery);

	if (own->conn && uv_now(&daemon->loop) >= own->due_ms)
		kbd_frames_close(own->conn);
	if (!address || own->busy)
		return;
	own->trying = KNOWN;
	own->busy = kbd_link_connect(&daemon->loop, &daemon->conf.self, address, KBD_FOR_DISCOVERY,
				     linked, own);
}

static void note_own_move(struct kbd_discovery *discovery)
{
	struct kbd_raft_member self;

	if (discovery->moved || !kbd_members_find(discovery->daemon, discovery->daemon->conf.self.id, &self))
		return;
	discovery->moved = strcmp(self.address, self.joined_at);
	discovery->unsaved |= discovery->moved;
}

/*
 * If the broker listens on a wildcard address, other brokers still need a specific IP address. Use the address of the
 * node's name. If that is a loopback address, as on Debian, use the address at which other daemons reached this node.
 */
static void follow_name(struct kbd_discovery *discovery)
{
	struct kbd_daemon *daemon = discovery->daemon;
	char ip[INET6_ADDRSTRLEN];

	if (!daemon->session || !kbd_is_wildcard(daemon->conf.endpoint.address))
		return;
	if (kbd_resolve(daemon->conf.self.address, uv_now(&daemon->loop), ip))
		strcpy(ip, "127.0.0.1");
	kbd_session_set_address(daemon->session, kbd_is_loopback(ip) && *discovery->reached ? discovery->reached : ip);
}

void kbd_discovery_tick(struct kbd_discovery *discovery)
{
	struct kbd_daemon *daemon = discovery->daemon;

	follow_name(discovery);
	if (!daemon->raft || daemon->stopping || uv_now(&daemon->loop) < discovery->round_ms)
		return;
	discovery->round_ms = uv_now(&daemon->loop) + ROUND_MS;
	read_given(discovery);
	note_own_move(discovery);
	if (discovery->unsaved)
		save(discovery);
	count_alone(discovery);
	search_all(discovery);
	search_original(discovery);
	knock(discovery);
}

void kbd_discovery_accepted(struct kbd_discovery *discovery, const uv_tcp_t *tcp, const struct kbd_proved *peer)
{
	const struct kbd_identity *self = &discovery->daemon->conf.self;
	struct kbd_raft_member member;
	struct sockaddr_storage own;
	char ip[INET6_ADDRSTRLEN];
	int len = sizeof(own);
	struct place *place;

	if (peer->purpose == KBD_FOR_RAFT && !discovery->daemon->conf.nat &&
	    !uv_tcp_getsockname(tcp, (struct sockaddr *)&own, &len) &&
	    !uv_ip_name((struct sockaddr *)&own, ip, sizeof(ip)) && !kbd_is_loopback(ip)) {
		strcpy(discovery->reached, ip);
		follow_name(discovery);
	}
	if (peer->purpose == KBD_FOR_DISCOVERY && peer->id == self->id &&
	    kbd_is_address(peer->address) && strcmp(peer->address, self->address))
		note_copy(find_or_add(discovery, self->id), peer->address);
	if (!kbd_is_address(peer->address) || !find_other(discovery, peer->id, peer->life, &member) ||
	    !strcmp(member.address, peer->address))
		return;
	place = place_of(discovery, peer->id, peer->life);
	strcpy(place->address[CLAIMED], peer->address);
	search(place);
}

static void put_daemon(struct kbd_buf *buf, s32 id, u32 life, const char *address)
{
	size_t nest = kbd_nest(buf, KBD_A_DAEMON);

	kbd_put_u32(buf, KBD_DAEMON_ID, id);
	kbd_put_text(buf, KBD_DAEMON_ADDRESS, address);
	kbd_put_u32(buf, KBD_DAEMON_LIFE, life);
	kbd_nest_end(buf, nest);
}

void kbd_discovery_answer(struct kbd_discovery *discovery, uv_tcp_t *tcp)
{
	struct kbd_frames *conn = kbd_frames_new((uv_stream_t *)tcp, &frames_ops, NULL);
	const struct kbd_identity *self = &discovery->daemon->conf.self;
	struct kbd_raft *raft = discovery->daemon->raft;
	struct kbd_raft_member member;
	struct kbd_buf buf = { 0 };
	unsigned int at;

	if (!conn)
		return;
	kbd_begin(&buf, KBD_ANSWER);
	/* Add this daemon explicitly, because a new member is not in its own log yet. */
	put_daemon(&buf, self->id, self->life, self->address);
	for (at = 0; raft && kbd_raft_member(raft, at, &member); at++)
		if (member.id != self->id)
			put_daemon(&buf, member.id, member.life, member.address);
	kbd_frames_send(conn, 0, KBD_FRAME_ANSWER, buf.data, buf.len);
	kbd_buf_free(&buf);
}
