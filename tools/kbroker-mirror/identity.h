/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The identity of a mirror's source. An address can come to point at another cluster, for example when clients are
 * migrated by moving the source's host name. So a mirror keeps the first cluster id that it saw while it has
 * topics.
 */
#ifndef KBROKER_MIRROR_IDENTITY_H
#define KBROKER_MIRROR_IDENTITY_H

#include "mirror.h"

/**
 * kb_identity_check() - is the cluster @id the mirror's source?
 * @bind: record @id as the source if the mirror has none
 *
 * Return: NULL if so; otherwise an explanation, which the caller frees.
 */
char *kb_identity_check(const struct kb_mirror *mirror, const char *id, bool bind);

/* Under this key the notes of the topics have kb_identity_hash() of the source's cluster id. */
#define KB_IDENTITY_KEY	0

int64_t kb_identity_hash(const char *id);

#endif /* KBROKER_MIRROR_IDENTITY_H */
