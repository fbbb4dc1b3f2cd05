/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The work of "kbroker oauth check", which cannot link libjose itself. */
#ifndef KBROKER_TOKEND_EXPLAIN_H
#define KBROKER_TOKEND_EXPLAIN_H

/**
 * kt_explain() - check the token on standard input, and print what was found
 * @configs: NAME=VALUE in the place of the broker's configs; ends with NULL
 *
 * Each line of the output is NAME=VALUE. The names are verdict, reason, detail, principal,
 * expires_ms, warning and broker.
 *
 * Return: 0 if there is a verdict. Otherwise the exit status, and the output is an error message.
 */
int kt_explain(char **configs);

#endif /* KBROKER_TOKEND_EXPLAIN_H */
