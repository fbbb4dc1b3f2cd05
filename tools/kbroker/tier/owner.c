// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Decides whether this broker owns its remote storage (the place); see owner.h.
 *
 * The store has the only copy of old records. Suppose that a broker has offsets 0 to 999 only in
 * the store, and that an operator starts a clone of its disk for a test and shortens the retention
 * there. The clone has the same configs and credentials, so it would delete those records. Its
 * uploads from offset 1000 on would also replace the original's. Nothing on the disk distinguishes
 * a clone from a block snapshot from the original, so each node also keeps a changing mark in both
 * its directory and the store (owner_mark.h). These invariants prevent the loss:
 *
 * 1. Only the owner writes to the store: objects, markers, tombstones, descriptions and marks.
 * 2. Each node of the owner renews its mark every RENEW_MS, also while it is idle. A copy whose
 *    mark is older than the store's is not the owner.
 * 3. A node whose mark is current may still be a fresh copy. Unless this very directory has made
 *    that mark since the machine was booted, the node first watches the store's mark for WATCH_MS,
 *    and writes nothing. A running original renews the mark in that time, and so keeps the store.
 * 4. A node that has found itself to be a copy remembers that, for its whole cluster, until
 *    "kbroker tier own". It does not take over when the original stops.
 * 5. The only exception is a node that was restored or moved within the owner's cluster. It takes
 *    a new mark if another node vouches for the cluster, and nobody renews its old mark for
 *    WATCH_MS. Only a node that has been the owner for the last WATCH_MS vouches. It must have made
 *    its first mark before the copy was taken, because an empty node needs no proof, and may have
 *    been added to a clone.
 * 6. Unlike "kbroker tier own", such a node has not compared its logs with the store. So it first
 *    writes the term to REJOINED_KEY. In that term, no node replaces records that its log lacks.
 *
 * The file _tier/owner names an origin, which is the id of a cluster or of a standalone broker's
 * directory, and a token. A broker is the owner if it has that origin, its remote.log.storage.owner
 * has that token, and its marks agree. A standalone broker whose marks disagree sets its token to
 * NOBODY, and so does any node that sees a running original.
 *
 * A member of a cluster whose marks disagree appends KB_TOKEN_ASKED, the time of its mark and a
 * random text to the token. The rest of its cluster may be copies as well, so that counts as NOBODY
 * for every node that cannot vouch, which includes all nodes of a clone. One that can vouch changes
 * the character to KB_TOKEN_VOUCHED, and the asking node then removes the request. The answer does
 * not go through the store, because a clone could read it there. A service of 0.7.0 pauses during a
 * request, as it does for any token that is not the store's.
 *
 * A broker without a token claims a place that has no tiers, and gives itself the token FIRST. All
 * nodes of a cluster write the same file, so they cannot race. From then on, a new node that has
 * the token but finds an empty place knows that it is the wrong place. A broker that has no token
 * but finds marks that it has not made may belong to a new cluster with the old id, and only reads.
 *
 * Ownership is not a lock. A broker acts on its last answer for as long as valid_ms allows, so a
 * former owner can still write for that long after a takeover.
 */
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "common/clock.h"
#include "kbroker.h"
#include "tier/index.h"
#include "tier/json_file.h"
#include "tier/owner_mark.h"

#define REJOINED_KEY	KB_KEY_TIER "rejoined"
#define FIRST		"first"
#define NOBODY		"nobody"
#define PAUSED		", so uploads are paused"
#define RUNNING_COPY	"is a copy of a running broker's directory"

#define BROKER_MS	1000
#define RETRY_MS	5000
#define RENEW_MS	15000
/* An original whose renewal fails has time to try again. */
#define WATCH_MS	(2 * RENEW_MS)
#define NEVER		(INT64_MIN / 2)
#define CAUSE_SIZE	1024

/* A broker that is not the owner asks the store again after this time, or for a new token. */
#define DENIED_MS	(20 * 60000)

static const int64_t valid_ms[] = {
	[KB_TIER_TO_LOOK] = RENEW_MS, [KB_TIER_TO_WRITE] = RENEW_MS, [KB_TIER_TO_DELETE] = 5000,
};

/* The last answer, and what it was based on. All times are those of boot_ms(), or NEVER. */
struct kb_tier_owner {
	pthread_mutex_t mutex;		/* guards the rest, and is held during requests */
	struct kb_store *store;
	bool passive;			/* for a command, which writes and logs nothing */
	struct kb_nl nl;
	struct kb_broker_view broker;
	int64_t looked_ms;		/* when @broker was read from the module */
	int64_t verified_ms;		/* when verify() last asked the store */
	int64_t renewed_ms;		/* when verify() last renewed the marks */
	int64_t kept_ms;		/* when keep_mark() last tried, without a controller */
	int64_t watch_ms;		/* since when each request has returned @watched */
	struct kb_mark watched;		/* the store's mark when the watch began */
	/* A watch saw no original. A command, or a node with a full disk, cannot store that. */
	bool has_watched;
	int64_t owned_ms;		/* since when it has been the owner without a break */
	int64_t confirmed_ms;		/* when verify() last returned 1 */
	int64_t first_mark_time;	/* as in struct kb_mark */
	char asked[KB_TIER_NAME_SIZE];	/* the text of this node's request, or "" */
	bool is_vouched_for;		/* another node has answered that request */
	struct kb_mark adopted;		/* the mark after that, until the directory has it */
	int result;			/* returned by the last verify() */
	char cause[CAUSE_SIZE];		/* the message for @result, unless that is 1 */
	char term[KB_TIER_TERM_SIZE];	/* the owner's origin and token, if @result is 1 */
	bool denied;			/* the log says that the broker is not the owner */
};

int kb_owner_file_read(struct kb_store *store, struct kb_owner_file *file)
{
	json_t *json;
	int err = kb_json_file_read(store, KB_TIER_OWNER_KEY, &json);

	if (!err && (!kb_json_text(json, "origin", file->origin, sizeof(file->origin)) ||
		     !kb_json_text(json, "token", file->token, sizeof(file->token))))
		err = kb_json_file_damaged(store, KB_TIER_OWNER_KEY);
	json_decref(json);
	return err;
}

int kb_owner_file_write(struct kb_store *store, const char *origin, const char *token)
{
	return kb_json_file_write(store, KB_TIER_OWNER_KEY,
				  json_pack("{s:s, s:s}", "origin", origin, "token", token));
}

struct kb_tier_owner *kb_tier_owner_new(struct kb_store *store)
{
	struct kb_tier_owner *owner = kb_alloc(sizeof(*owner));

	pthread_mutex_init(&owner->mutex, NULL);
	owner->store = store;
	owner->looked_ms = NEVER;
	owner->verified_ms = NEVER;
	owner->renewed_ms = NEVER;
	owner->kept_ms = NEVER;
	owner->watch_ms = NEVER;
	owner->confirmed_ms = NEVER;
	return owner;
}

struct kb_tier_owner *kb_tier_owner_new_passive(struct kb_store *store)
{
	struct kb_tier_owner *owner = kb_tier_owner_new(store);

	owner->passive = true;
	return owner;
}

void kb_tier_owner_free(struct kb_tier_owner *owner)
{
	if (!owner)
		return;
	kb_nl_close(&owner->nl);
	pthread_mutex_destroy(&owner->mutex);
	free(owner);
}

static int stop_at_key(void *arg, const char *key, uint64_t size, struct kb_listed about)
{
	(void)arg;
	(void)size;
	(void)about;
	return !!strcmp(strrchr(key, '.') ?: "", ".part");
}

/* Returns 1, 0 or a negative errno. */
static int has_keys(struct kb_store *store, const char *prefix)
{
	return store->ops->list(store, prefix, stop_at_key, NULL);
}

static const char *token_of(const struct kb_broker_view *broker)
{
	return broker->token[0] ? broker->token : FIRST;
}

/* Write the owner's file into a place that lacks it, if this is the first use of that place. */
static int claim(struct kb_tier_owner *owner, struct kb_owner_file *file)
{
	const struct kb_broker_view *broker = &owner->broker;
	struct kb_store *store = owner->store;
	struct kb_mark mark;
	int err = kb_mark_load(broker, &mark);
	bool is_new;

	if (err)
		return err;
	is_new = mark.serial ? !kb_mark_is_of(&mark, store) : !broker->token[0];
	/* After a mistyped location, a log would be split between two places. */
	err = is_new && mark.serial ? kb_topics_need_store(&owner->nl) : 0;
	if (err < 0)
		return err;
	if (err)
		return kb_store_fail(-ENOMEDIUM, "%s is not where the tiered topics are; %s, %s",
				     store->location, "correct " KB_CONFIG_TIER_LOCATION,
				     "or copy the previous location's contents there");
	if (is_new && !owner->passive) {
		err = has_keys(store, KB_KEY_TIER) ?:
		      kb_owner_file_write(store, broker->origin, token_of(broker));
		if (err < 0)
			return err;
		/* The keys may be those of another node that was faster. */
		err = kb_owner_file_read(store, file);
		if (err != -ENOENT)
			return err;
	}
	if (is_new && owner->passive)
		return kb_store_fail(-ENOMEDIUM, "%s has no owner", store->location);
	return kb_store_fail(-ENOMEDIUM, "%s has lost " KB_TIER_OWNER_KEY "; %s%s; %s",
			     store->location, "check that it is mounted",
			     broker->clustered ? " and the same on all nodes" : "",
			     "if its contents are permanently lost, run 'kbroker tier own'");
}

/* Give the token FIRST to a broker that has none. Returns 1, 0 or a negative errno. */
static int take_first_token(struct kb_tier_owner *owner)
{
	struct kb_mark mark;
	int ret = kb_mark_load(&owner->broker, &mark);

	if (!ret && strcmp(mark.term, owner->term))
		ret = has_keys(owner->store, KB_TIER_NODES);
	if (ret < 0)
		return ret;
	/* If they belong to this cluster, its token is on the way, and causes another check. */
	if (ret)
		return kb_store_fail(0, "other brokers with the id %s have used it",
				     owner->broker.origin);
	if (owner->passive)
		return 1;
	if (kb_broker_view_set_token(&owner->nl, &owner->broker, FIRST))
		return kb_store_fail(-EIO, "cannot set " KB_CONFIG_TIER_OWNER);
	strcpy(owner->broker.token, FIRST);
	return 1;
}

/* This clock keeps running while the machine is suspended. */
static int64_t boot_ms(void)
{
	return kt_clock_ns(CLOCK_BOOTTIME) / 1000000;
}

/* Returns 0 or a negative errno. */
static int resign(struct kb_tier_owner *owner, const char *cause)
{
	if (!owner->passive && kb_broker_view_set_token(&owner->nl, &owner->broker, NOBODY))
		return kb_store_fail(-EIO, "cannot set " KB_CONFIG_TIER_OWNER);
	if (!owner->passive)
		strcpy(owner->broker.token, NOBODY);
	return kb_store_fail(0, "%s %s" PAUSED, owner->broker.dir, cause);
}

/*
 * Watches the store's mark for signs of a running original. A normal renewal raises the serial
 * number, which kb_marks_judge() notices. An original whose disk is full changes only the beat, so
 * that is compared here.
 *
 * @stored was requested after @asked_ms. The length of the watch is measured up to that time and
 * not up to now, because a slow response may show the mark as it was long ago.
 *
 * Return: 1 if the watch is over; otherwise as verify().
 */
static int watch(struct kb_tier_owner *owner, const struct kb_mark *stored, int64_t asked_ms)
{
	if (owner->watch_ms != NEVER && stored->beat[0] &&
	    strcmp(stored->beat, owner->watched.beat))
		return resign(owner, RUNNING_COPY);
	/* The store may only have caught up with the directory's mark. */
	if (owner->watch_ms == NEVER || stored->serial != owner->watched.serial) {
		owner->watch_ms = boot_ms();
		owner->watched = *stored;
	}
	owner->has_watched = asked_ms - owner->watch_ms >= WATCH_MS;
	if (owner->has_watched)
		return 1;
	return kb_store_fail(KB_TIER_WATCHING,
			     "waiting %d seconds to verify that no other copy of this broker uses %s",
			     WATCH_MS / 1000, owner->store->location);
}

static int renew_marks(struct kb_tier_owner *owner, const struct kb_marks *marks)
{
	/* Invariants 1 and 4: neither a command nor a known copy writes a mark. */
	assert(!owner->passive);
	assert(strcmp(owner->broker.token, NOBODY));
	return kb_marks_renew(owner->store, &owner->broker, marks);
}

/* ---- a restored node in the owner's cluster (invariant 5) ---- */

static bool is_asked(const struct kb_broker_view *broker)
{
	return broker->request[0] == KB_TOKEN_ASKED;
}

/* After a break of WATCH_MS, a clone of the other nodes may have used the store. */
static bool is_unbroken(const struct kb_tier_owner *owner)
{
	return boot_ms() - owner->confirmed_ms < WATCH_MS;
}

static bool can_vouch(const struct kb_tier_owner *owner)
{
	return !owner->passive && is_unbroken(owner) && boot_ms() - owner->owned_ms >= WATCH_MS &&
	       owner->first_mark_time <= strtoll(owner->broker.request + 1, NULL, 10);
}

/* Without a @kind, remove the request. Returns 0 or a negative errno. */
static int set_request(struct kb_tier_owner *owner, char kind, const char *text)
{
	char request[KB_TIER_NAME_SIZE], value[2 * KB_TIER_NAME_SIZE];
	struct kb_broker_view now;
	int err = kb_broker_view_load(&owner->nl, &now);

	if (err)
		return err;
	/* The store may have been slow, and "kbroker tier own" or another node faster. */
	if (strcmp(now.token, owner->broker.token) || strcmp(now.request, owner->broker.request))
		return kb_store_fail(KB_TIER_WATCHING,
				     KB_CONFIG_TIER_OWNER " has changed; checking the owner again");
	snprintf(request, sizeof(request), "%c%.*s", kind, (int)sizeof(request) - 2, text);
	snprintf(value, sizeof(value), "%s%s", owner->broker.token, request);
	if (kb_broker_view_set_token(&owner->nl, &owner->broker, value))
		return kb_store_fail(-EIO, "cannot set " KB_CONFIG_TIER_OWNER);
	strcpy(owner->broker.request, request);
	return 0;
}

/* Returns 1 if another node has vouched for the cluster; otherwise as verify(). */
static int ask_peers(struct kb_tier_owner *owner, int64_t mark_time, const char *cause)
{
	const char *request = owner->broker.request;
	char random[KB_TIER_NAME_SIZE];
	int err;

	if (owner->is_vouched_for)
		return 1;
	if (request[0] == KB_TOKEN_VOUCHED && owner->asked[0] &&
	    !strcmp(request + 1, owner->asked)) {
		err = set_request(owner, '\0', "");
		owner->is_vouched_for = !err;
		return err ?: 1;
	}
	err = kb_mark_random(random);
	if (err)
		return err;
	snprintf(owner->asked, sizeof(owner->asked), "%" PRId64 "-%.16s", mark_time, random);
	return set_request(owner, KB_TOKEN_ASKED, owner->asked) ?:
	       kb_store_fail(KB_TIER_WATCHING, "%s %s; asking the other nodes whether they own %s",
			     owner->broker.dir, cause, owner->store->location);
}

static void forget_request(struct kb_tier_owner *owner)
{
	owner->asked[0] = '\0';
	owner->is_vouched_for = false;
}

/* Continues from the higher of the two marks. Returns 0 or a negative errno. */
static int adopt_mark(struct kb_tier_owner *owner, struct kb_marks *marks)
{
	const struct kb_mark *higher = marks->stored.serial >= marks->own.serial ? &marks->stored :
										   &marks->own;
	int err = kb_json_file_write(owner->store, REJOINED_KEY,
				     json_pack("{s:s}", "term", owner->term));

	if (err)
		return err;
	forget_request(owner);
	owner->adopted = marks->here;
	owner->adopted.serial = higher->serial;
	strcpy(owner->adopted.random, higher->random);
	marks->own = owner->adopted;
	return renew_marks(owner, marks);
}

int kb_tier_owner_has_rejoined(struct kb_tier_owner *owner)
{
	char term[KB_TIER_TERM_SIZE];
	json_t *json;
	int ret = kb_json_file_read(owner->store, REJOINED_KEY, &json);

	if (ret)
		return ret == -ENOENT ? 0 : ret == -EBADMSG ? 1 : ret;
	pthread_mutex_lock(&owner->mutex);
	ret = !kb_json_text(json, "term", term, sizeof(term)) || !strcmp(term, owner->term);
	pthread_mutex_unlock(&owner->mutex);
	json_decref(json);
	return ret;
}

/* A full disk keeps the mark that the node has given up. */
static int load_marks(struct kb_tier_owner *owner, const char *term, struct kb_marks *marks)
{
	int err = kb_marks_load(owner->store, &owner->broker, term, marks);

	if (err || strcmp(owner->adopted.term, term))
		return err;
	if (kb_marks_judge(marks) == KB_MARKS_PROVEN)
		owner->adopted = (struct kb_mark) { 0 };
	else
		marks->own = owner->adopted;
	return 0;
}

/* Deals with marks that disagree for @cause. Returns as verify(). */
static int replace_mark(struct kb_tier_owner *owner, struct kb_marks *marks, int64_t asked_ms,
			const char *cause)
{
	bool was_renewed = owner->watch_ms != NEVER &&
			   (marks->stored.serial != owner->watched.serial ||
			    strcmp(marks->stored.random, owner->watched.random));
	int ret;

	if (!owner->broker.clustered)
		return resign(owner, cause);
	if (owner->passive)
		return kb_store_fail(-EAGAIN, "%s %s, and %s", owner->broker.dir, cause,
				     "its service has not yet checked whether it may continue");
	if (was_renewed)
		return resign(owner, RUNNING_COPY);
	ret = ask_peers(owner, marks->own_time, cause);
	if (ret > 0)
		ret = watch(owner, &marks->stored, asked_ms);
	if (ret <= 0)
		return ret;
	return adopt_mark(owner, marks) ?: 1;
}

/* ---- the decision ---- */

static int check_marks(struct kb_tier_owner *owner, bool renew)
{
	int64_t asked_ms = boot_ms();
	enum kb_marks_verdict verdict;
	struct kb_marks marks;
	int ret = load_marks(owner, owner->term, &marks);

	if (ret)
		return ret;
	owner->first_mark_time = marks.here.first_time;
	verdict = kb_marks_judge(&marks);
	switch (verdict) {
	case KB_MARKS_MOVED:
		return replace_mark(owner, &marks, asked_ms,
				    "was moved, or is a copy of a broker's directory");
	case KB_MARKS_OVERTAKEN:
		return replace_mark(owner, &marks, asked_ms,
				    "is a copy of a broker's directory, or was rolled back");
	case KB_MARKS_UNPROVEN:
		ret = owner->has_watched ? 1 : watch(owner, &marks.stored, asked_ms);
		if (ret <= 0)
			return ret;
		break;
	case KB_MARKS_PROVEN:
		break;
	}
	/* Invariant 3 */
	assert(verdict == KB_MARKS_PROVEN || owner->has_watched);
	return (renew ? renew_marks(owner, &marks) : 0) ?: 1;
}

static void name_term(const struct kb_owner_file *file, char term[KB_TIER_TERM_SIZE])
{
	snprintf(term, KB_TIER_TERM_SIZE, "%s/%s", file->origin, file->token);
}

/* Returns as kb_tier_owner_check(). */
static int verify(struct kb_tier_owner *owner, bool renew)
{
	const struct kb_broker_view *broker = &owner->broker;
	struct kb_owner_file file;
	int ret;

	if (!strcmp(broker->token, NOBODY) || (is_asked(broker) && !can_vouch(owner)))
		return kb_store_fail(0, "the directory of %s was moved, copied or rolled back%s",
				     broker->clustered ? "a node" : "this broker", PAUSED);
	ret = kb_owner_file_read(owner->store, &file);
	if (ret == -ENOENT)
		ret = claim(owner, &file);
	if (ret)
		return ret;
	if (strcmp(file.origin, broker->origin))
		return kb_store_fail(0, "its owner is the broker or cluster %s",
				     kb_disarm(file.origin));
	if (strcmp(file.token, token_of(broker)))
		return kb_store_fail(0, "a copy of this broker has taken it over, or %s",
				     KB_CONFIG_TIER_OWNER " was changed");
	name_term(&file, owner->term);
	ret = broker->token[0] ? 1 : take_first_token(owner);
	if (ret > 0)
		ret = check_marks(owner, renew);
	/* If this fails, the next renewal tries again. */
	if (ret > 0 && is_asked(broker))
		set_request(owner, KB_TOKEN_VOUCHED, broker->request + 1);
	return ret;
}

static void note_result(struct kb_tier_owner *owner, int result)
{
	const char *place = owner->store->location;
	bool is_news = result != owner->result || strcmp(owner->cause, kb_store_error());

	owner->result = result;
	if (result != KB_TIER_WATCHING)
		owner->watch_ms = NEVER;
	if (result > 0 && !is_unbroken(owner))
		owner->owned_ms = boot_ms();
	if (result >= 0 || result == KB_TIER_WATCHING)
		owner->confirmed_ms = result > 0 ? boot_ms() : NEVER;
	snprintf(owner->cause, sizeof(owner->cause), "%s", result > 0 ? "" : kb_store_error());
	if (owner->passive)
		return;
	if (result > 0 && owner->denied)
		kb_remark("this broker now owns %s", place);
	else if (result == KB_TIER_WATCHING && is_news)
		kb_remark("%s", owner->cause);
	else if (!result && is_news)
		kb_warn("this broker only reads %s: %s; 'kbroker tier own' makes it the owner",
			place, owner->cause);
	if (result >= 0)
		owner->denied = !result;
}

static int look_at_broker(struct kb_tier_owner *owner, int64_t now)
{
	struct kb_broker_view broker;
	int err = kb_broker_view_load(&owner->nl, &broker);

	if (err)
		return err;
	if (strcmp(broker.token, owner->broker.token) ||
	    broker.started_ms != owner->broker.started_ms) {
		owner->verified_ms = NEVER;
		owner->renewed_ms = NEVER;
		owner->watch_ms = NEVER;
		owner->has_watched = false;
		owner->confirmed_ms = NEVER;
		owner->adopted = (struct kb_mark) { 0 };
		forget_request(owner);
	}
	if (strcmp(broker.request, owner->broker.request))
		owner->verified_ms = NEVER;
	owner->broker = broker;
	owner->looked_ms = now;
	return 0;
}

/*
 * A node that has lost its controller changes no records, but a clone must still see that it runs.
 * Its token may be out of date, so it draws no conclusions.
 */
static void keep_mark(struct kb_tier_owner *owner, int64_t now)
{
	char term[KB_TIER_TERM_SIZE];
	struct kb_owner_file file;
	struct kb_marks marks;

	if (now - owner->kept_ms < RENEW_MS || !strcmp(owner->broker.token, NOBODY) ||
	    is_asked(&owner->broker))
		return;
	owner->kept_ms = now;
	if (kb_owner_file_read(owner->store, &file))
		return;
	name_term(&file, term);
	if (!load_marks(owner, term, &marks) && marks.own.serial &&
	    kb_marks_judge(&marks) == KB_MARKS_PROVEN)
		renew_marks(owner, &marks);
}

/* How old the last answer may be */
static int64_t limit_ms(const struct kb_tier_owner *owner, enum kb_tier_intent intent, bool renew)
{
	if (owner->result <= 0)
		return owner->result ? RETRY_MS : DENIED_MS;
	/* A directory can be unmounted at any time, and writes to its mount point still succeed. */
	return renew || (intent == KB_TIER_TO_WRITE && !owner->store->remote) ? 0 :
	       valid_ms[intent];
}

static int last_result(const struct kb_tier_owner *owner)
{
	return owner->result > 0 ? 1 : kb_store_fail(owner->result, "%s", owner->cause);
}

static int check(struct kb_tier_owner *owner, enum kb_tier_intent intent)
{
	int64_t now = boot_ms();
	int err = now - owner->looked_ms < BROKER_MS ? 0 : look_at_broker(owner, now);
	bool renew = !owner->passive && now - owner->renewed_ms >= RENEW_MS;

	if (err)
		return err;
	if (now - owner->verified_ms < limit_ms(owner, intent, renew))
		return last_result(owner);
	/* A copy of a node that the cluster refuses must not touch the original's mark. */
	if (!owner->broker.in_touch) {
		if (renew)
			keep_mark(owner, now);
		if (intent == KB_TIER_TO_LOOK && owner->verified_ms != NEVER)
			return last_result(owner);
		return kb_broker_view_check_touch(&owner->broker);
	}
	note_result(owner, verify(owner, renew));
	owner->verified_ms = now;
	if (renew && owner->result > 0)
		owner->renewed_ms = now;
	/* Invariant 2: a service that is confirmed as the owner has a current mark. */
	assert(owner->result <= 0 || owner->passive || now - owner->renewed_ms < RENEW_MS);
	return last_result(owner);
}

int kb_tier_owner_term(struct kb_tier_owner *owner, enum kb_tier_intent intent,
		       char term[KB_TIER_TERM_SIZE])
{
	int ret;

	pthread_mutex_lock(&owner->mutex);
	ret = check(owner, intent);
	strcpy(term, owner->term);
	pthread_mutex_unlock(&owner->mutex);
	return ret;
}

int kb_tier_owner_check(struct kb_tier_owner *owner, enum kb_tier_intent intent)
{
	char term[KB_TIER_TERM_SIZE];

	return kb_tier_owner_term(owner, intent, term);
}
