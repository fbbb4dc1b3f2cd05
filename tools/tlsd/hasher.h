/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Hashes SASL PLAIN passwords for the module (linux/kbroker_hasher.h). A few low-priority threads do the work, and
 * share nothing with the handshake loop.
 */
#ifndef KBROKER_TLSD_HASHER_H
#define KBROKER_TLSD_HASHER_H

#include "common/log.h"

/**
 * kt_hasher_start() - open the broker's exclusive password file and start the hashing threads, unless they run
 * @why: gets the reason of a failure
 *
 * The threads end with the broker. Return: 0 or a negative errno.
 */
int kt_hasher_start(char why[KT_WHY_SIZE]);

#endif /* KBROKER_TLSD_HASHER_H */
