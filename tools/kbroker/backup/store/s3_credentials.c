// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The current key of an S3 store; see s3_credentials.h.
 *
 * Only the thread reads files and asks issuers, so one renewal runs at a time, and no request waits
 * for it while the former key is valid. It reads the files in each round, which notices every way
 * of replacing them. A half-written key can look complete, so the key that the server has last
 * accepted stands in for one that it does not know.
 */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "backup/store/s3_credentials.h"
#include "backup/store/s3_issue.h"
#include "backup/store/store.h"
#include "cli/first_error.h"
#include "kbroker.h"

#define ROUND_MS		1000
#define LOOK_MS			100
/* A key is renewed this long before it expires, or after half of its time if that is later. */
#define AHEAD_MS		(15 * 60000)
/* The pause between attempts doubles while they follow each other. */
#define PAUSE_MS_MAX		30000
/* A request without a key waits for an attempt that begins this soon. */
#define SOON_MS			2500
/* A key may be revoked a moment before the next one is delivered. */
#define GRACE_MS		5000
/* Inside kbroker-serve, that includes the host's attempt to get it. */
#define HOST_GRACE_MS		30000
/* A new key that the server did not know is tried again after this time. */
#define STAND_IN_MS		5000
#define CAUSE_SIZE		1024

/**
 * struct kb_s3_credentials - the keys of a store
 * @conf: its settings at the start
 * @thread: the thread
 * @closing: the thread has to end
 * @source: the source as the files have it now; it belongs to the thread
 * @unread: the number of rounds in a row in which the files were unusable; the same holds
 * @lock: guards all below
 * @changed: signals a round's end, and a wish for a round
 * @current: the newest key
 * @proven: the key that the server has last accepted
 * @stand_in_until: until this time, @proven is used instead of @current
 * @grace_until: until this time, requests wait for a successor of @proven; 0 before its refusal
 * @rounds: the number of rounds that have ended
 * @wanted_rounds: the thread does not pause before it has ended this many
 * @issuing: an attempt is running
 * @doubted: the server has refused @current, or the source has changed
 * @renew_ms: the wall clock's time for the next renewal, or 0
 * @tried_at: the end of the last attempt
 * @pause_ms: the least time from then to the next one
 * @err: the negative errno of the last attempt, or 0
 * @cause: its message
 * @unread_cause: the reason why the files are unusable, or ""
 */
struct kb_s3_credentials {
	const struct kb_s3_config *conf;
	pthread_t thread;
	atomic_bool closing;
	struct kb_s3_source source;
	unsigned int unread;
	pthread_mutex_t lock;
	pthread_cond_t changed;
	struct kb_s3_key current;
	struct kb_s3_key proven;
	int64_t stand_in_until;
	int64_t grace_until;
	uint64_t rounds;
	uint64_t wanted_rounds;
	bool issuing;
	bool doubted;
	int64_t renew_ms;
	int64_t tried_at;
	int64_t pause_ms;
	int err;
	char cause[CAUSE_SIZE];
	char unread_cause[CAUSE_SIZE];
};

static void wait_locked(struct kb_s3_credentials *c, int64_t until_ms)
{
	struct timespec until = { until_ms / 1000, until_ms % 1000 * 1000000 };

	pthread_cond_clockwait(&c->changed, &c->lock, CLOCK_MONOTONIC, &until);
}

static bool is_valid(const struct kb_s3_key *key)
{
	return key->id && (!key->expires_ms || key->expires_ms > kb_now_ms());
}

static void warn_kept(const char *cause)
{
	kb_warn_hint("fix the cause before that key expires or is revoked; "
		     "the command keeps retrying",
		     "the previous S3 key remains in use: %s", cause);
}

/* ---- the thread ---- */

static void adopt_locked(struct kb_s3_credentials *c, const struct kb_s3_source *source)
{
	kb_s3_source_copy(&c->source, source);
	c->doubted = true;
	c->pause_ms = 0;
	c->renew_ms = 0;
	if (source->kind == KB_S3_KEY || source->kind == KB_S3_HOST_ERROR) {
		kb_s3_key_copy(&c->current, &source->key);
		c->stand_in_until = 0;
		c->err = source->error ? -ENOKEY : 0;
		snprintf(c->cause, sizeof(c->cause), "%s", source->error ?: "");
	}
}

static void follow_files(struct kb_s3_credentials *c)
{
	struct kb_s3_config now;
	int ret;

	kb_errors_mute(true);
	ret = kb_s3_config_read_again(c->conf, &now);
	kb_errors_mute(false);
	c->unread = ret == KB_OK ? 0 : c->unread + 1;
	/* An editor needs no second to write a file. */
	if (c->unread == 3)
		warn_kept(kb_first_error());
	pthread_mutex_lock(&c->lock);
	snprintf(c->unread_cause, sizeof(c->unread_cause), "%s", ret ? kb_first_error() : "");
	if (ret == KB_OK && !kb_s3_source_equal(&now.source, &c->source))
		adopt_locked(c, &now.source);
	pthread_mutex_unlock(&c->lock);
	kb_s3_config_release(&now);
}

static int obtain(struct kb_s3_credentials *c, struct kb_s3_key *key)
{
	struct kb_s3_issue *issue = kb_alloc(sizeof(*issue));
	int err;

	issue->conf = c->conf;
	issue->source = &c->source;
	issue->cancelled = &c->closing;
	err = c->source.kind == KB_S3_PROCESS ? kb_s3_issue_by_process(issue, key) :
	      c->source.kind == KB_S3_IDENTITY ? kb_s3_issue_by_sts(issue, key) :
	      kb_s3_issue_by_container(issue, key);
	explicit_bzero(issue, sizeof(*issue));
	free(issue);
	key->origin = kb_strdup(c->source.key.origin);
	key->issued = true;
	if (!err && !is_valid(key))
		err = kb_store_fail(-EKEYEXPIRED, "the key has already expired; %s",
				    "check the issuer, and the clock of this machine");
	return err ? kb_store_fail(err, "there is no key from %s: %s", key->origin,
				   kb_store_error()) : 0;
}

static bool is_due(const struct kb_s3_credentials *c)
{
	return c->source.kind != KB_S3_KEY && c->source.kind != KB_S3_HOST_ERROR &&
	       (c->doubted || c->err || (c->renew_ms && kb_now_ms() >= c->renew_ms));
}

static void renew_locked(struct kb_s3_credentials *c)
{
	bool follows = kb_mono_ms() - c->tried_at < 2 * c->pause_ms + ROUND_MS &&
		       (c->doubted || c->err);
	struct kb_s3_key key = { 0 };
	int64_t ahead;
	int err;

	c->issuing = true;
	pthread_mutex_unlock(&c->lock);
	err = obtain(c, &key);
	/* Only this thread changes these members. */
	if (err && !c->err && is_valid(&c->current) && !c->closing)
		warn_kept(kb_store_error());
	pthread_mutex_lock(&c->lock);
	c->issuing = false;
	c->doubted = false;
	c->tried_at = kb_mono_ms();
	c->pause_ms = !follows || !c->pause_ms ? ROUND_MS :
		      c->pause_ms < PAUSE_MS_MAX / 2 ? 2 * c->pause_ms : PAUSE_MS_MAX;
	c->err = err;
	snprintf(c->cause, sizeof(c->cause), "%s", err ? kb_store_error() : "");
	if (!err) {
		ahead = (key.expires_ms - kb_now_ms()) / 2;
		ahead = ahead < AHEAD_MS ? ahead : AHEAD_MS;
		c->renew_ms = key.expires_ms ? key.expires_ms - ahead : 0;
		c->stand_in_until = 0;
		kb_s3_key_copy(&c->current, &key);
	}
	kb_s3_key_release(&key);
}

static void *keep(void *arg)
{
	struct kb_s3_credentials *c = arg;

	pthread_mutex_lock(&c->lock);
	while (!c->closing) {
		int64_t next;

		if (is_due(c) && kb_mono_ms() >= c->tried_at + c->pause_ms)
			renew_locked(c);
		c->rounds++;
		pthread_cond_broadcast(&c->changed);
		next = kb_mono_ms() + ROUND_MS;
		while (!c->closing && c->rounds >= c->wanted_rounds && kb_mono_ms() < next)
			wait_locked(c, next);
		if (c->closing || c->conf->has_pipe)
			continue;
		pthread_mutex_unlock(&c->lock);
		follow_files(c);
		pthread_mutex_lock(&c->lock);
	}
	pthread_mutex_unlock(&c->lock);
	return NULL;
}

static void release(struct kb_s3_credentials *c)
{
	kb_s3_source_release(&c->source);
	kb_s3_key_release(&c->current);
	kb_s3_key_release(&c->proven);
	pthread_cond_destroy(&c->changed);
	pthread_mutex_destroy(&c->lock);
	free(c);
}

struct kb_s3_credentials *kb_s3_credentials_open(const struct kb_s3_config *conf)
{
	struct kb_s3_credentials *c = kb_alloc(sizeof(*c));
	sigset_t all, before;
	int err;

	c->conf = conf;
	pthread_mutex_init(&c->lock, NULL);
	pthread_cond_init(&c->changed, NULL);
	adopt_locked(c, &conf->source);
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	err = pthread_create(&c->thread, NULL, keep, c);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (!err)
		return c;
	release(c);
	kb_fail(err, NULL, "cannot start a thread: %s", strerror(err));
	return NULL;
}

void kb_s3_credentials_close(struct kb_s3_credentials *c)
{
	if (!c)
		return;
	pthread_mutex_lock(&c->lock);
	c->closing = true;
	pthread_cond_broadcast(&c->changed);
	pthread_mutex_unlock(&c->lock);
	pthread_join(c->thread, NULL);
	release(c);
}

/* ---- the requests ---- */

static const struct kb_s3_key *chosen(const struct kb_s3_credentials *c)
{
	return kb_mono_ms() < c->stand_in_until && is_valid(&c->proven) ? &c->proven : &c->current;
}

int kb_s3_credentials_get(struct kb_s3_credentials *c, struct kb_s3_key *key)
{
	int64_t began = kb_mono_ms();
	int err = 0;

	pthread_mutex_lock(&c->lock);
	while (!is_valid(chosen(c)) && !kb_interrupted() && is_due(c) &&
	       (!c->err || (c->tried_at < began && c->tried_at + c->pause_ms < began + SOON_MS)))
		wait_locked(c, kb_mono_ms() + LOOK_MS);
	if (is_valid(chosen(c)))
		kb_s3_key_copy(key, chosen(c));
	else
		err = kb_store_fail(c->err ?: -EINTR, "%s",
				    c->err ? c->cause : "there is no key yet");
	pthread_mutex_unlock(&c->lock);
	return err;
}

void kb_s3_credentials_accepted(struct kb_s3_credentials *c, const struct kb_s3_key *key)
{
	pthread_mutex_lock(&c->lock);
	if (kb_s3_key_equal(key, &c->current) && !kb_s3_key_equal(key, &c->proven)) {
		kb_s3_key_copy(&c->proven, key);
		c->stand_in_until = 0;
		c->grace_until = 0;
	}
	pthread_mutex_unlock(&c->lock);
}

/* Inside kbroker-serve, the host renews the key. */
static void tell_host(const char *fifo)
{
	int fd = fifo ? open(fifo, O_RDWR | O_NONBLOCK | O_CLOEXEC) : -1;

	if (fd >= 0 && write(fd, "", 1) < 0 && errno != EAGAIN)
		kb_remark("cannot ask the host for another key: %s", strerror(errno));
	if (fd >= 0)
		close(fd);
}

/* The round that is running may have read the files before their change. */
static void await_successor_locked(struct kb_s3_credentials *c, const struct kb_s3_key *key,
				   bool invalid)
{
	int64_t deadline = kb_mono_ms() + GRACE_MS;
	uint64_t rounds = c->rounds + 2;
	bool has_worked = invalid && kb_s3_key_equal(key, &c->proven);

	if (has_worked && !c->grace_until)
		c->grace_until = kb_mono_ms() +
				 (c->conf->source.refusals ? HOST_GRACE_MS : GRACE_MS);
	c->doubted = true;
	c->wanted_rounds = rounds;
	pthread_cond_broadcast(&c->changed);
	while (kb_s3_key_equal(key, &c->current) && !kb_interrupted() &&
	       ((invalid && c->issuing) || (c->rounds < rounds && kb_mono_ms() < deadline) ||
		(has_worked && kb_mono_ms() < c->grace_until)))
		wait_locked(c, kb_mono_ms() + LOOK_MS);
}

bool kb_s3_credentials_refused(struct kb_s3_credentials *c, const struct kb_s3_key *key,
			       bool invalid)
{
	bool has_other, is_news = false;

	pthread_mutex_lock(&c->lock);
	if (kb_s3_key_equal(key, &c->current)) {
		tell_host(c->conf->source.refusals);
		await_successor_locked(c, key, invalid);
	}
	if (invalid && kb_s3_key_equal(key, &c->proven)) {
		kb_s3_key_release(&c->proven);
	} else if (invalid && kb_s3_key_equal(key, &c->current) && is_valid(&c->proven)) {
		is_news = !c->stand_in_until;
		c->stand_in_until = kb_mono_ms() + STAND_IN_MS;
	}
	has_other = !kb_s3_key_equal(key, chosen(c));
	if (is_news)
		warn_kept(kb_store_error());
	if (!has_other && (c->err || c->unread_cause[0]))
		kb_store_fail(-EACCES, "%s; %s", kb_store_error(),
			      c->err ? c->cause : c->unread_cause);
	pthread_mutex_unlock(&c->lock);
	return has_other;
}
