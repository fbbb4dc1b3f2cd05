// SPDX-License-Identifier: GPL-2.0-or-later
/* Where the members of the Raft group are now; see finder.h. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon.h"
#include "finder.h"
#include "resolver.h"

/* Pause between two searches for a member, and between two looks at the files */
#define ROUND_MS	1000
#define ADDRESS_SIZE	(KBD_DAEMON_ADDRESS_MAX + 1)
#define PATH_SIZE	256

/** enum source - who names an address of a member; a search tries them in this order */
enum source {
	KNOWN,		/* the member was found there last */
	CLAIMED,	/* a daemon with its id and life, which has connected to this one */
	GIVEN,		/* the operator, who may leave out the port */
	HEARD,		/* another member */
	SOURCES
};

/**
 * struct place - where another node is or may be
 * @next: the next one
 * @finder: its owner
 * @id: its node.id
 * @life: life of its directory
 * @address: by enum source; "" for none. Without a KNOWN one, that of the log counts.
 * @met: it has answered, and knew where this daemon is
 * @busy: a search goes on
 * @trying: the address that the search has come to
 * @conn: the connection on which the answer is awaited, or NULL
 * @due_ms: when that wait ends, or else when the next search may begin
 */
struct place {
	struct place *next;
	struct kbd_finder *finder;
	s32 id;
	u32 life;
	char address[SOURCES][ADDRESS_SIZE];
	bool met;
	bool busy;
	enum source trying;
	struct kbd_frames *conn;
	u64 due_ms;
};

/**
 * struct kbd_finder - see finder.h
 * @daemon: the daemon
 * @list: the other nodes; none is freed
 * @given: stamp of the operator's file when it was read
 * @moved: this daemon has had another address than that of the log, so all members must hear of it
 * @unsaved: the daemon's file is out of date
 * @round_ms: when the next round is due
 * @turn: counts the members that were asked for news
 * @knocking: a connection of knock() is open
 * @reached: the local IP address to which a member has connected last, or ""
 */
struct kbd_finder {
	struct kbd_daemon *daemon;
	struct place *list;
	struct kt_stamp given;
	bool moved;
	bool unsaved;
	u64 round_ms;
	unsigned int turn;
	bool knocking;
	char reached[INET6_ADDRSTRLEN];
};

static struct place *find(struct kbd_finder *finder, s32 id)
{
	struct place *place = finder->list;

	while (place && place->id != id)
		place = place->next;
	return place;
}

static struct place *find_or_add(struct kbd_finder *finder, s32 id)
{
	struct place *place = find(finder, id);

	if (place)
		return place;
	place = malloc(sizeof(*place));
	if (!place)
		abort();
	*place = (struct place) { .next = finder->list, .finder = finder, .id = id };
	finder->list = place;
	return place;
}

/* The addresses of a node's earlier life do not count. */
static struct place *place_of(struct kbd_finder *finder, s32 id, u32 life)
{
	struct place *place = find_or_add(finder, id);

	if (place->life != life) {
		place->life = life;
		place->met = false;
		*place->address[KNOWN] = '\0';
	}
	return place;
}

static bool find_other(struct kbd_finder *finder, s32 id, u32 life, struct kbd_raft_member *member)
{
	struct kbd_daemon *daemon = finder->daemon;

	return daemon->raft && !daemon->stopping && id != daemon->conf.self.id &&
	       kbd_members_find(daemon, id, member) && member->life == life;
}

const char *kbd_finder_address(struct kbd_finder *finder, s32 id, u32 life)
{
	const struct kbd_identity *self = &finder->daemon->conf.self;
	const struct place *place = find(finder, id);

	if (id == self->id && life == self->life)
		return self->address;
	return place && place->life == life && *place->address[KNOWN] ? place->address[KNOWN] : NULL;
}

/* Copy @address to @full, with the port of @like if it has none. Return: whether that is an address. */
static bool complete(const char *address, const char *like, char full[ADDRESS_SIZE])
{
	int len = kbd_port(address) ? snprintf(full, ADDRESS_SIZE, "%s", address) :
		  snprintf(full, ADDRESS_SIZE, "%s:%u", address, kbd_port(like));

	return len < ADDRESS_SIZE && kbd_is_address(full);
}

/* ---- files ---- */

/* A line ID=HOST[:PORT] */
static bool take_given(void *arg, const char *key, const char *value, bool *known)
{
	struct kbd_finder *finder = arg;
	char full[ADDRESS_SIZE], rest;
	s32 id;

	*known = sscanf(key, "%10d%c", &id, &rest) == 1;
	if (!complete(value, finder->daemon->conf.self.address, full))
		return false;
	if (*known && id != finder->daemon->conf.self.id)
		strcpy(find_or_add(finder, id)->address[GIVEN], value);
	return true;
}

/* A line ID/LIFE=HOST:PORT */
static bool take_known(void *arg, const char *key, const char *value, bool *known)
{
	struct kbd_finder *finder = arg;
	char rest;
	u32 life;
	s32 id;

	*known = sscanf(key, "%10d/%10u%c", &id, &life, &rest) == 2;
	if (!kbd_is_address(value))
		return false;
	if (*known && id == finder->daemon->conf.self.id)
		finder->moved = true;
	else if (*known)
		strcpy(place_of(finder, id, life)->address[KNOWN], value);
	return true;
}

static const char *path_of(const struct kbd_finder *finder, const char *name, char path[PATH_SIZE])
{
	snprintf(path, PATH_SIZE, "%s/%s", finder->daemon->conf.dir, name);
	return path;
}

static void read_given(struct kbd_finder *finder)
{
	char path[PATH_SIZE], why[KBD_WHY_CONF];
	struct kt_stamp stamp;
	struct place *place;

	kt_stamp_take(path_of(finder, KBD_ADDRESSES_CONF, path), &stamp);
	if (!memcmp(&stamp, &finder->given, sizeof(stamp)))
		return;
	memcpy(&finder->given, &stamp, sizeof(stamp));
	for (place = finder->list; place; place = place->next) {
		*place->address[GIVEN] = '\0';
		place->met = false;
	}
	if (kbd_conf_read_lines(take_given, finder, path, why))
		kbd_log("%s", why);
}

static bool write_known(struct kbd_finder *finder, int file)
{
	const struct kbd_identity *self = &finder->daemon->conf.self;
	struct kbd_raft_member member;
	struct place *place;

	if (finder->moved && dprintf(file, "%d/%u=%s\n", self->id, self->life, self->address) < 0)
		return false;
	for (place = finder->list; place; place = place->next)
		if (*place->address[KNOWN] && find_other(finder, place->id, place->life, &member) &&
		    dprintf(file, "%d/%u=%s\n", place->id, place->life, place->address[KNOWN]) < 0)
			return false;
	return !fsync(file);
}

static void save(struct kbd_finder *finder)
{
	const char *path = finder->daemon->conf.dir;
	int dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int file = dir < 0 ? -1 : openat(dir, KBD_ADDRESSES ".new", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

	finder->unsaved = file < 0 || !write_known(finder, file) ||
			  renameat(dir, KBD_ADDRESSES ".new", dir, KBD_ADDRESSES) || fsync(dir);
	if (finder->unsaved)
		kbd_log_rarely("cannot write %s/" KBD_ADDRESSES ": %s", path, strerror(errno));
	if (file >= 0)
		close(file);
	if (dir >= 0)
		close(dir);
}

struct kbd_finder *kbd_finder_new(struct kbd_daemon *daemon)
{
	struct kbd_finder *finder = calloc(1, sizeof(*finder));
	char path[PATH_SIZE], why[KBD_WHY_CONF];

	if (!finder)
		abort();
	finder->daemon = daemon;
	if (kbd_conf_read_lines(take_known, finder, path_of(finder, KBD_ADDRESSES, path), why))
		kbd_log("%s", why);
	read_given(finder);
	return finder;
}

void kbd_finder_each(struct kbd_finder *finder, void (*take)(void *daemon, const char *address))
{
	char given[ADDRESS_SIZE];
	struct place *place;

	for (place = finder->list; place; place = place->next) {
		const char *known = place->address[KNOWN];

		if (*known)
			take(finder->daemon, known);
		if (complete(place->address[GIVEN], *known ? known : finder->daemon->conf.self.address, given) &&
		    strcmp(given, known))
			take(finder->daemon, given);
	}
}

bool kbd_finder_given(struct kbd_finder *finder, s32 id, const char *like, char given[ADDRESS_SIZE])
{
	struct place *place = find(finder, id);

	return place && complete(place->address[GIVEN], like, given);
}

bool kbd_finder_is_given(struct kbd_finder *finder, const struct kbd_raft_member *member, const char *address)
{
	char given[ADDRESS_SIZE];

	read_given(finder);
	return kbd_finder_given(finder, member->id, member->address, given) && !strcmp(given, address);
}

/* ---- searching for a member ---- */

static void try_next(struct place *place);

static void end_search(struct place *place)
{
	place->busy = false;
	place->conn = NULL;
	place->due_ms = uv_now(&place->finder->daemon->loop) + ROUND_MS;
}

/* The member, which was known at @before, says that it is at @address. */
static void found(struct place *place, const char *before, const char *address)
{
	if (strcmp(before, address)) {
		kbd_log("daemon %d has moved from %s to %s", place->id, before, address);
		strcpy(place->address[KNOWN], address);
		save(place->finder);
	} else if (*place->address[CLAIMED] && strcmp(place->address[CLAIMED], address)) {
		kbd_log_rarely("daemon %d still answers at %s: the one at %s has a copy of its files, and is refused",
			       place->id, address, place->address[CLAIMED]);
	}
	*place->address[CLAIMED] = '\0';
	*place->address[HEARD] = '\0';
}

/* An item of the answer of the member at @from */
static void take_daemon(struct place *from, const struct kbd_attr *nest)
{
	const struct kbd_identity *self = &from->finder->daemon->conf.self;
	struct kbd_attr attrs[KBD_DAEMON_END];
	struct kbd_raft_member member;
	const char *address;
	u32 life;
	s32 id;

	kbd_open(nest, attrs, KBD_DAEMON_END);
	id = kbd_u32(&attrs[KBD_DAEMON_ID]);
	life = kbd_u32(&attrs[KBD_DAEMON_LIFE]);
	address = kbd_text(&attrs[KBD_DAEMON_ADDRESS]);
	if (id == self->id)
		from->met = life == self->life && !strcmp(address, self->address);
	if (!kbd_is_address(address) || !find_other(from->finder, id, life, &member))
		return;
	if (id == from->id && life == from->life)
		found(from, member.address, address);
	else if (strcmp(address, member.address))
		strcpy(place_of(from->finder, id, life)->address[HEARD], address);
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

/* The argument is the place that is searched for, or NULL on the side that answers. */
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
	struct kbd_daemon *daemon = place->finder->daemon;
	struct kbd_raft_member member;
	char address[ADDRESS_SIZE];

	for (; place->trying < SOURCES && find_other(place->finder, place->id, place->life, &member); place->trying++) {
		bool first = place->trying == KNOWN;

		if (complete(first ? member.address : place->address[place->trying], member.address, address) &&
		    (first || strcmp(address, member.address)) &&
		    kbd_link_connect(&daemon->loop, &daemon->conf.self, address, KBD_FOR_FINDER, linked, place))
			return;
	}
	end_search(place);
}

static void search(struct place *place)
{
	if (place->busy || uv_now(&place->finder->daemon->loop) < place->due_ms)
		return;
	place->busy = true;
	place->trying = KNOWN;
	try_next(place);
}

static bool is_wanted(const struct place *place)
{
	return *place->address[CLAIMED] || *place->address[HEARD] ||
	       (!place->met && (place->finder->moved || *place->address[GIVEN]));
}

static void search_all(struct kbd_finder *finder)
{
	struct kbd_daemon *daemon = finder->daemon;
	struct kbd_raft_member member;
	bool missing = false;
	struct place *place;
	unsigned int at;

	for (at = 0; kbd_raft_member(daemon->raft, at, &member); at++) {
		if (member.id == daemon->conf.self.id)
			continue;
		place = place_of(finder, member.id, member.life);
		if (place->conn && uv_now(&daemon->loop) >= place->due_ms)
			kbd_frames_close(place->conn);
		if (is_wanted(place)) {
			missing = true;
			search(place);
		}
	}
	/* Two members that have both moved find each other only through a third one. */
	if (missing && kbd_raft_member(daemon->raft, finder->turn++ % at, &member) && member.id != daemon->conf.self.id)
		search(place_of(finder, member.id, member.life));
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
	daemon->finder->knocking = false;
}

static const struct kbd_frames_ops door_ops = {
	.frame = door_answered,
	.closed = door_closed,
};

static void door_linked(void *arg, uv_tcp_t *tcp, const struct kbd_proved *peer, int status)
{
	struct kbd_daemon *daemon = arg;

	(void)peer;
	daemon->finder->knocking = !status && kbd_frames_new((uv_stream_t *)tcp, &door_ops, daemon);
}

/* A daemon that has moved before it got its first entry knows no members. So it connects to the others in turn. */
static void knock(struct kbd_finder *finder)
{
	struct kbd_daemon *daemon = finder->daemon;

	if (kbd_raft_last(daemon->raft) || !daemon->n_doors || finder->knocking)
		return;
	finder->knocking = kbd_link_connect(&daemon->loop, &daemon->conf.self,
					    daemon->doors[finder->turn++ % daemon->n_doors], KBD_FOR_FINDER,
					    door_linked, daemon);
}

/* ---- this node ---- */

static void note_own_move(struct kbd_finder *finder)
{
	struct kbd_raft_member self;

	if (finder->moved || !kbd_members_find(finder->daemon, finder->daemon->conf.self.id, &self))
		return;
	finder->moved = strcmp(self.address, self.joined_at);
	finder->unsaved |= finder->moved;
}

/*
 * Other kernels need an IP address of a broker that listens on all. That is the one of the node's name, unless
 * the machine knows its own name by a loopback address, as Debian does: then the other daemons have shown it.
 */
static void follow_name(struct kbd_finder *finder)
{
	struct kbd_daemon *daemon = finder->daemon;
	char ip[INET6_ADDRSTRLEN];

	if (!daemon->session || !kbd_is_wildcard(daemon->conf.endpoint.address))
		return;
	if (kbd_resolve(daemon->conf.self.address, ip))
		strcpy(ip, "127.0.0.1");
	kbd_session_set_address(daemon->session, kbd_is_loopback(ip) && *finder->reached ? finder->reached : ip);
}

void kbd_finder_tick(struct kbd_finder *finder)
{
	struct kbd_daemon *daemon = finder->daemon;

	follow_name(finder);
	if (!daemon->raft || daemon->stopping || uv_now(&daemon->loop) < finder->round_ms)
		return;
	finder->round_ms = uv_now(&daemon->loop) + ROUND_MS;
	read_given(finder);
	note_own_move(finder);
	if (finder->unsaved)
		save(finder);
	search_all(finder);
	knock(finder);
}

void kbd_finder_accepted(struct kbd_finder *finder, const uv_tcp_t *tcp, const struct kbd_proved *peer)
{
	struct kbd_raft_member member;
	struct sockaddr_storage own;
	char ip[INET6_ADDRSTRLEN];
	int len = sizeof(own);
	struct place *place;

	if (peer->purpose == KBD_FOR_RAFT && !uv_tcp_getsockname(tcp, (struct sockaddr *)&own, &len) &&
	    !uv_ip_name((struct sockaddr *)&own, ip, sizeof(ip)) && !kbd_is_loopback(ip)) {
		strcpy(finder->reached, ip);
		follow_name(finder);
	}
	if (!kbd_is_address(peer->address) || !find_other(finder, peer->id, peer->life, &member) ||
	    !strcmp(member.address, peer->address))
		return;
	place = place_of(finder, peer->id, peer->life);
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

void kbd_finder_answer(struct kbd_finder *finder, uv_tcp_t *tcp)
{
	struct kbd_frames *conn = kbd_frames_new((uv_stream_t *)tcp, &frames_ops, NULL);
	const struct kbd_identity *self = &finder->daemon->conf.self;
	struct kbd_raft *raft = finder->daemon->raft;
	struct kbd_raft_member member;
	struct kbd_buf buf = { 0 };
	unsigned int at;

	if (!conn)
		return;
	kbd_begin(&buf, KBD_ANSWER);
	/* The log of a new member does not have it yet. */
	put_daemon(&buf, self->id, self->life, self->address);
	for (at = 0; raft && kbd_raft_member(raft, at, &member); at++)
		if (member.id != self->id)
			put_daemon(&buf, member.id, member.life, member.address);
	kbd_frames_send(conn, 0, KBD_FRAME_ANSWER, buf.data, buf.len);
	kbd_buf_free(&buf);
}
