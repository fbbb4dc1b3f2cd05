/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lists and discards the files that a broker keeps apart from its topics. */
#ifndef KBROKER_TOOL_KEPT_H
#define KBROKER_TOOL_KEPT_H

#include "kbroker.h"

extern const struct kb_opt kb_discard_opts[];

/** kb_kept_list() - "kbroker topic list --deleted" */
int kb_kept_list(void);
/** kb_kept_discard() - "kbroker topic discard TOPIC" */
int kb_kept_discard(int argc, char **argv);

#endif /* KBROKER_TOOL_KEPT_H */
