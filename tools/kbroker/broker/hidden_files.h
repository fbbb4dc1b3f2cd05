/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The hidden files of a broker's directory, which a shell's patterns leave out of a copy. */
#ifndef KBROKER_TOOL_HIDDEN_FILES_H
#define KBROKER_TOOL_HIDDEN_FILES_H

#include <stdbool.h>

/** kb_hidden_warn() - warn and return true if the broker directory @dir was copied without its dot files */
bool kb_hidden_warn(const char *dir);

#endif /* KBROKER_TOOL_HIDDEN_FILES_H */
