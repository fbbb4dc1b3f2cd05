/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Whether this broker may change its remote storage. Only the owner uploads and deletes. A
 * restored broker, a copy of one, and one whose directory was rolled back only read, until
 * "kbroker tier own" makes them the owner. A node that is restored within the owner's running
 * cluster needs no command. owner.c has the rules.
 *
 * Several threads can use one struct kb_tier_owner. It has its own connection to the module, and
 * logs why the broker is not the owner. Make a new one whenever the broker or the place changes.
 */
#ifndef KBROKER_TOOL_TIER_OWNER_H
#define KBROKER_TOOL_TIER_OWNER_H

#include <errno.h>

#include "backup/store/store.h"

#define KB_TIER_OWNER_KEY	KB_KEY_TIER "owner"
/* The room for an origin or a token */
#define KB_TIER_NAME_SIZE	64
/* A term names an origin and its token. Each "kbroker tier own" begins a new one. */
#define KB_TIER_TERM_SIZE	(2 * KB_TIER_NAME_SIZE)

/* The broker seems to be the owner, but must first see that it is no copy of a running one. */
#define KB_TIER_WATCHING	(-EINPROGRESS)

struct kb_tier_owner;

/** enum kb_tier_intent - the caller's next step, which decides how old the answer may be */
enum kb_tier_intent {
	KB_TIER_TO_LOOK,	/* none; 15 seconds */
	KB_TIER_TO_WRITE,	/* 15 seconds; not at all for a directory */
	KB_TIER_TO_DELETE,	/* five seconds */
};

/** kb_tier_owner_new() - makes no request yet; @store must outlive the result */
struct kb_tier_owner *kb_tier_owner_new(struct kb_store *store);
/** kb_tier_owner_new_passive() - for a command: the result never writes or logs anything */
struct kb_tier_owner *kb_tier_owner_new_passive(struct kb_store *store);
void kb_tier_owner_free(struct kb_tier_owner *owner);

/**
 * kb_tier_owner_check() - may this broker change the store now?
 *
 * The call can wait for the store. The first one claims a place that has no tiers. A change of
 * remote.log.storage.owner is noticed within a second. A service must call this every second,
 * since the calls renew its mark.
 *
 * Return: 1 if it may; 0 if it is not the owner; or a negative errno if that is unknown. Unless it
 * is 1, kb_store_error() has the cause. -ENOMEDIUM means that the place has lost its contents. Then
 * open the store again from time to time, since its disk may not have been mounted.
 * KB_TIER_WATCHING is no failure, and ends after half a minute of such calls.
 */
int kb_tier_owner_check(struct kb_tier_owner *owner, enum kb_tier_intent intent);

/** kb_tier_owner_term() - like kb_tier_owner_check(), and get the term if the result is 1 */
int kb_tier_owner_term(struct kb_tier_owner *owner, enum kb_tier_intent intent,
		       char term[KB_TIER_TERM_SIZE]);

/**
 * kb_tier_owner_has_rejoined() - has any node been restored in this term, without a command?
 *
 * Then nobody has agreed to give up the store's records that a log lacks.
 *
 * Return: 1, 0 or a negative errno.
 */
int kb_tier_owner_has_rejoined(struct kb_tier_owner *owner);

/**
 * struct kb_owner_file - the file that says who owns a place
 * @origin: the id of the cluster, or of a standalone broker's directory
 * @token: the value that its remote.log.storage.owner must have
 */
struct kb_owner_file {
	char origin[KB_TIER_NAME_SIZE];
	char token[KB_TIER_NAME_SIZE];
};

/* These return 0 or a negative errno, with the cause in kb_store_error(). */
int kb_owner_file_read(struct kb_store *store, struct kb_owner_file *file);
int kb_owner_file_write(struct kb_store *store, const char *origin, const char *token);

#endif /* KBROKER_TOOL_TIER_OWNER_H */
