/* SPDX-License-Identifier: GPL-2.0-only */
/* The records of share groups in "kbroker log dump"; see share_record.c. */
#ifndef KBROKER_TOOL_LOG_SHARE_RECORD_H
#define KBROKER_TOOL_LOG_SHARE_RECORD_H

#include "kbroker.h"
#include "log/dir.h"

/** kb_share_record_print() - a line with the meaning of @rec, if it is a record of a share group */
void kb_share_record_print(const struct kb_rec *rec);

#endif /* KBROKER_TOOL_LOG_SHARE_RECORD_H */
