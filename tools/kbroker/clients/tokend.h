/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Starts kbroker-tokend, which checks the tokens of OAUTHBEARER. */
#ifndef KBROKER_TOOL_TOKEND_H
#define KBROKER_TOOL_TOKEND_H

/**
 * kb_tokend_start() - start the daemon if a listener lacks it, and wait until it takes tokens
 *
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_tokend_start(void);
/** kb_tokend_pid() - the process id of the daemon once it takes tokens, or 0 */
int kb_tokend_pid(void);
/** kb_tokend_restart() - replace the daemon, which has @pid; KB_OK or KB_REFUSED (reported) */
int kb_tokend_restart(int pid);

#endif /* KBROKER_TOOL_TOKEND_H */
