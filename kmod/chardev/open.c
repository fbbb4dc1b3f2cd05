// SPDX-License-Identifier: GPL-2.0-only
/* Checks the permissions of an open device, and frees it; see open.h. */
#include <linux/slab.h>

#include "auth/access.h"
#include "chardev/member.h"
#include "chardev/open.h"
#include "chardev/pause.h"
#include "chardev/queue_worker.h"
#include "chardev/quota.h"
#include "chardev/reader.h"
#include "chardev/writer.h"
#include "devtxns/devtxn_read.h"

/** kbr_open_detach() - end what a move or the last close must not leave behind at the broker */
void kbr_open_detach(struct kbr_open *open)
{
	if (open->readable.queue)
		kbr_relay_set(open, &open->readable, NULL);
	if (open->writable.queue)
		kbr_relay_set(open, &open->writable, NULL);
	kbr_open_end_quota(open);
	kbr_reader_forget_remote(open);
}

void kbr_open_free(struct kbr_open *open)
{
	kbr_open_detach(open);
	kbr_jobs_free(open->queue);
	if (kbr_open_topic(open))
		kbr_handle_del(&open->handle);
	kbr_devtxn_drop_reader(&open->writer.txn_member);
	kbr_member_free(open->joined);
	kbr_open_destroy_reader(open);
	kbr_open_destroy_writer(open);
	kfree(open);
}

/* N7, N8: the VFS has checked the node's mode; check the topic's permissions here. */
int kbr_open_check_access(const struct kbr_topic *topic, const struct cred *cred, fmode_t mode)
{
	unsigned int what = 0;

	if (mode & FMODE_READ)
		what |= KBR_MAY_CONSUME;
	if (mode & FMODE_WRITE)
		what |= KBR_MAY_PRODUCE;
	return kbr_process_use_topic(cred, topic, what);
}
