/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The identity of a mirror's source. An address can begin to lead elsewhere, as when clients are moved with the
 * source's name, so a mirror stays with the cluster id that it saw first for as long as it has topics.
 */
#ifndef KBROKER_MIRROR_IDENTITY_H
#define KBROKER_MIRROR_IDENTITY_H

#include "mirror.h"

/**
 * kb_identity_check() - is the cluster @id the mirror's source?
 * @bind: make it that, if the mirror has none
 *
 * Return: NULL, or why it is not; the caller frees that.
 */
char *kb_identity_check(const struct kb_mirror *mirror, const char *id, bool bind);

#endif /* KBROKER_MIRROR_IDENTITY_H */
