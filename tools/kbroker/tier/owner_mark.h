/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The mark by which a node notices that its directory was copied or rolled back.
 *
 * The node keeps a serial number and a random text both in its directory and in the store. It
 * replaces them from time to time, first in the directory. So the store's mark can be ahead of the
 * directory's, or different, only if another copy of the directory has been in use.
 *
 * That would let a copy win if it started before the original. So the directory's mark also has
 * the directory's identity, which a copy of the files does not share. A block snapshot does share
 * it, but cannot be mounted as the same device in the same boot while the original is in use.
 *
 * The functions return a negative errno if they fail, with the cause in kb_store_error().
 */
#ifndef KBROKER_TOOL_TIER_OWNER_MARK_H
#define KBROKER_TOOL_TIER_OWNER_MARK_H

#include "backup/store/digest.h"
#include "tier/broker_view.h"

#define KB_TIER_NODES	KB_KEY_TIER "nodes/"

/* The parts of a directory's identity */
enum { KB_MARK_INODE, KB_MARK_BIRTH, KB_MARK_MACHINE, KB_MARK_PARTS };

/**
 * struct kb_mark - a node's mark; all zeros if there is none
 * @term: the term in which it was made
 * @serial: counts the marks of that term
 * @random: tells apart marks that have the same serial number
 * @beat: changes with each renewal that the directory has no room for; only in the store
 * @time: when it was made, in milliseconds since the epoch; only in the directory
 * @first_time: the @time of the directory's first mark in any term; only in the directory
 * @place: a hash of the store's location; only in the directory
 * @identity: a hash of each part, or "" if that is unknown; only in the directory
 * @mount: a hash of the boot, the device and the inode, or ""; only in the directory
 */
struct kb_mark {
	char term[KB_TIER_TERM_SIZE];
	int64_t serial;
	char random[KB_TIER_NAME_SIZE];
	char beat[KB_TIER_NAME_SIZE];
	int64_t time;
	int64_t first_time;
	char place[KB_DIGEST_TEXT_SIZE];
	char identity[KB_MARK_PARTS][KB_DIGEST_TEXT_SIZE];
	char mount[KB_DIGEST_TEXT_SIZE];
};

/**
 * struct kb_marks - the marks of a node in one term
 * @stored: the one in the store
 * @own: the one in the directory
 * @here: only the term, the times, and the present identity and mount of the directory
 * @own_time: the time of the directory's mark, even if that is of another term; or 0
 */
struct kb_marks {
	struct kb_mark stored;
	struct kb_mark own;
	struct kb_mark here;
	int64_t own_time;
};

/** enum kb_marks_verdict - the state of the directory, according to the marks */
enum kb_marks_verdict {
	KB_MARKS_MOVED,		/* it has another identity than its mark */
	KB_MARKS_OVERTAKEN,	/* another copy has renewed the store's mark */
	KB_MARKS_UNPROVEN,	/* it is the original after a reboot, or a fresh snapshot */
	KB_MARKS_PROVEN,	/* it has made the current mark, or the term has none yet */
};

/** kb_mark_load() - read the mark in the broker's directory; returns 0 also if there is none */
int kb_mark_load(const struct kb_broker_view *broker, struct kb_mark *mark);
/** kb_mark_is_of() - was this mark of the directory made for the location of @store? */
bool kb_mark_is_of(const struct kb_mark *mark, const struct kb_store *store);

int kb_marks_load(struct kb_store *store, const struct kb_broker_view *broker, const char *term,
		  struct kb_marks *marks);
enum kb_marks_verdict kb_marks_judge(const struct kb_marks *marks);
/** kb_marks_renew() - replace both marks; while the broker's disk is full, only change the beat */
int kb_marks_renew(struct kb_store *store, const struct kb_broker_view *broker,
		   const struct kb_marks *marks);

/** kb_mark_random() - make a text that no other broker makes; returns 0 or a negative errno */
int kb_mark_random(char text[KB_TIER_NAME_SIZE]);

#endif /* KBROKER_TOOL_TIER_OWNER_MARK_H */
