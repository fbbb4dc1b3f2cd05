/* SPDX-License-Identifier: GPL-2.0-only */
/* The hidden files of a broker's directory, which a shell's patterns leave out of a copy. */
#ifndef KBROKER_TOOL_HIDDEN_FILES_H
#define KBROKER_TOOL_HIDDEN_FILES_H

#include <stdbool.h>

/** kb_hidden_warn() - warn if a broker has used @dir, and it has none of those that each start leaves; true then */
bool kb_hidden_warn(const char *dir);
/** kb_hidden_check() - are those there without which a broker does not start? KB_OK or KB_REFUSED (reported) */
int kb_hidden_check(const char *dir);

#endif /* KBROKER_TOOL_HIDDEN_FILES_H */
