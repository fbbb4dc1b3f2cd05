/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Takes away the daemon's rights before it reads tokens or keys. */
#ifndef KBROKER_TOKEND_CONFINE_H
#define KBROKER_TOKEND_CONFINE_H

#include <stdbool.h>

/**
 * kt_confine() - enter the sandbox, where root's files and their private keys are out of reach
 * @serves: this is the daemon, which saves keys, and not a check for the command
 *
 * Return: 0 or a negative errno.
 */
int kt_confine(bool serves);

#endif /* KBROKER_TOKEND_CONFINE_H */
