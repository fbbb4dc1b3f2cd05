/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The mark by which a node notices that its directory was copied or rolled back.
 *
 * The node keeps a serial number and a random text both in its directory and in the store. It
 * replaces them from time to time, first in the directory. So the store's mark can be ahead of the
 * directory's, or different, only if another copy of the directory has been in use.
 *
 * That would let a copy win if it started before the original. So the directory's mark also has
 * the directory's identity, which a copy does not share.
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
 * @place: a hash of the store's location; only in the directory
 * @identity: a hash of each part, or "" if that is unknown; only in the directory
 */
struct kb_mark {
	char term[KB_TIER_TERM_SIZE];
	int64_t serial;
	char random[KB_TIER_NAME_SIZE];
	char place[KB_DIGEST_TEXT_SIZE];
	char identity[KB_MARK_PARTS][KB_DIGEST_TEXT_SIZE];
};

/** kb_mark_load() - read the mark in the broker's directory; returns 0 also if there is none */
int kb_mark_load(const struct kb_broker_view *broker, struct kb_mark *mark);
/** kb_mark_is_of() - was this mark of the directory made for the location of @store? */
bool kb_mark_is_of(const struct kb_mark *mark, const struct kb_store *store);

/**
 * kb_mark_check() - compare the node's two marks
 * @renew: then replace them. This is left out while the broker's disk is full
 *
 * Return: 1 if this is the directory that has last used the store, or a new one; 0 if it is not.
 */
int kb_mark_check(struct kb_store *store, const struct kb_broker_view *broker, const char *term,
		  bool renew);

/** kb_mark_random() - make a text that no other broker makes; returns 0 or a negative errno */
int kb_mark_random(char text[KB_TIER_NAME_SIZE]);

#endif /* KBROKER_TOOL_TIER_OWNER_MARK_H */
