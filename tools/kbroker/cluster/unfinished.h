/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An "init" or a "join" that has not finished. The command keeps a locked file in the daemon's directory until its
 * last step. If it is interrupted before the daemon is a member, the next command starts from scratch. After that
 * point other nodes may depend on the daemon's vote, so the next command resumes the work.
 */
#ifndef KBROKER_TOOL_UNFINISHED_H
#define KBROKER_TOOL_UNFINISHED_H

#include "cluster/setup.h"

#define KB_UNFINISHED	"joining"

/** kb_unfinished_is() - whether the daemon's directory @dir has the file KB_UNFINISHED */
bool kb_unfinished_is(const char *dir);
/** kb_unfinished_lock() - create the file unless it exists, and lock it; KB_OK or KB_REFUSED (reported) */
int kb_unfinished_lock(const char *dir);
/** kb_unfinished_note_logs() - record in the KB_UNFINISHED file that the broker's directory @logs is empty, if it is */
void kb_unfinished_note_logs(const char *logs);
/**
 * kb_unfinished_undo_logs() - stop the broker of an unfinished "init" or "join", and empty its log directory again
 *
 * This happens only if the broker has stored nothing and kb_unfinished_note_logs() found the directory empty. @dir is
 * the daemon's directory. Return: true if the log directory was emptied.
 */
bool kb_unfinished_undo_logs(const char *dir);
/** kb_unfinished_end() - mark the "init" or "join" as finished by removing the file KB_UNFINISHED from @dir */
void kb_unfinished_end(const char *dir);

/**
 * kb_unfinished_resume() - resume an earlier command, if there was one
 * @setup: gets the node's id if that is known
 * @founds: this command is "init"; an earlier command of the other kind is refused
 * @member: set if the daemon has become a member, so that kb_unfinished_complete() is all that is left to do
 *
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_unfinished_resume(struct kb_setup *setup, bool founds, bool *member);
/**
 * kb_unfinished_complete() - start a node whose daemon has become a member, wait for its broker, and add the listener
 * @dir: the daemon's directory
 * @until_active: wait until the broker is active, and not only a member
 *
 * Return: KB_OK, or the exit status of what failed (reported).
 */
int kb_unfinished_complete(const char *dir, bool until_active);

#endif /* KBROKER_TOOL_UNFINISHED_H */
