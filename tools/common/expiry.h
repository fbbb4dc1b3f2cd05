/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lists of things that expire, and the one rule by which they become a warning and then a problem.
 * Each process posts what it has loaded as a bulletin, because the files may differ by now, and
 * most users cannot read them. Readers compare the dates with the clock.
 */
#ifndef KBROKER_COMMON_EXPIRY_H
#define KBROKER_COMMON_EXPIRY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <time.h>

#include "why.h"

/* A mirror's bulletin is KT_MIRROR_RUN_DIR/BROKER/NAME.expiry. */
#define KT_MIRROR_RUN_DIR	"/run/kbroker-mirror"

#define KT_HOLDER_NODE		"the daemon"
#define KT_HOLDER_LISTENER	"listener "
#define KT_HOLDER_MIRROR	"mirror "
#define KT_HOLDER_SIZE		80
#define KT_EXPIRY_TEXT_SIZE	512
#define KT_DATE_SIZE		32

enum kt_expiry_kind {
	KT_EXPIRY_OWN,		/* the holder's certificate */
	KT_EXPIRY_ISSUER,	/* an authority above that certificate */
	KT_EXPIRY_TRUSTED,	/* an authority of the other side */
	KT_EXPIRY_REVOCATIONS,	/* a revocation list */
	KT_EXPIRY_REFUSED,	/* new files were refused, and the old ones stay in use */
	KT_EXPIRY_UNUSABLE,	/* the files were refused, and there are no old ones */
};

/** enum kt_expiry_state - the judgement; the states from KT_EXPIRED on are problems */
enum kt_expiry_state {
	KT_VALID,
	KT_EXPIRING,
	KT_RENEWAL_REFUSED,
	KT_EXPIRED,
	KT_UNUSABLE,
};

/**
 * struct kt_expiry - something that expires, or a failure to load it
 * @from: start of its validity, in seconds since 1970
 * @until: end of its validity
 * @kind: enum kt_expiry_kind
 * @holder: its user, such as "listener 192.0.2.1:9093"
 * @name: such as "authority 'CN=Example' in /etc/ca.pem"; for a failure, the reason
 */
struct kt_expiry {
	int64_t from;
	int64_t until;
	uint64_t kind;
	char holder[KT_HOLDER_SIZE];
	char name[KT_WHY_SIZE];
};

/** struct kt_expiries - a list without duplicates; all zeros if it is empty */
struct kt_expiries {
	struct kt_expiry *list;
	size_t count;
};

/** kt_expiries_add() - append a copy of @item for @holder, whose texts are safe for terminals */
void kt_expiries_add(struct kt_expiries *all, const char *holder, const struct kt_expiry *item);
/** kt_expiries_add_failure() - append why files were refused; @kept: older ones stay in use */
void kt_expiries_add_failure(struct kt_expiries *all, const char *holder, bool kept,
			     const char *why);
void kt_expiries_free(struct kt_expiries *all);

/** kt_expiries_post() - write the list to the bulletin @fd; 0 or a negative errno */
int kt_expiries_post(const struct kt_expiries *all, int fd);
/** kt_expiries_read() - append the contents of a bulletin */
void kt_expiries_read(struct kt_expiries *all, const char *bulletin);
/** kt_expiries_collect() - append those of the daemon, the listeners and the mirrors of @broker */
void kt_expiries_collect(struct kt_expiries *all, const char *broker);

/** kt_expiries_first() - find what expires first in @holder's own chain; NULL if it has none */
const struct kt_expiry *kt_expiries_first(const struct kt_expiries *all, const char *holder);

/**
 * kt_expiries_judge() - judge the item @at
 * @node: node.id for the text, or -1
 * @text: gets whole sentences, unless the result is KT_VALID
 *
 * If several holders have the same item, all but the first count as valid.
 */
enum kt_expiry_state kt_expiries_judge(const struct kt_expiries *all, size_t at, int node,
				       char text[KT_EXPIRY_TEXT_SIZE]);
/** kt_expiry_state_name() - the word for a state in JSON and in metrics */
const char *kt_expiry_state_name(enum kt_expiry_state state);

/** kt_date() - format a time as "2030-01-31 12:00 UTC" */
const char *kt_date(time_t at, char text[KT_DATE_SIZE]);

#endif /* KBROKER_COMMON_EXPIRY_H */
