/* SPDX-License-Identifier: GPL-2.0-only */
/* Restores a running broker's own files from its memory. All of it runs on the ordered queue. */
#ifndef _KBR_OPS_OWN_FILES_H
#define _KBR_OPS_OWN_FILES_H

#include "broker/broker.h"

/**
 * kbr_own_files_restore() - write the files again that another program has removed
 * @stopping: also compare the files of rights and the metadata log with their checksums
 *
 * Return: 0, or the first error that has left a file missing or damaged.
 */
int kbr_own_files_restore(struct kbr_broker *broker, bool stopping);
/** kbr_own_files_work() - the function of kbr_broker.own_files */
void kbr_own_files_work(struct work_struct *work);

#endif /* _KBR_OPS_OWN_FILES_H */
