/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Hashes the passwords that clients send with SASL PLAIN, for the module (linux/kbroker_hasher.h).
 * A few threads do that, with a low priority, and share nothing with the loop of the handshakes.
 */
#ifndef KBROKER_TLSD_HASHER_H
#define KBROKER_TLSD_HASHER_H

#include "log.h"

/**
 * kt_hasher_start() - make sure that this process, and no other, gets the broker's passwords
 * @why: gets the reason of a failure
 *
 * The threads end with the broker. Return: 0 or a negative errno.
 */
int kt_hasher_start(char why[KT_WHY_SIZE]);

#endif /* KBROKER_TLSD_HASHER_H */
