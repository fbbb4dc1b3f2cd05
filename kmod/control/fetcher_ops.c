// SPDX-License-Identifier: GPL-2.0-only
/* The fetcher's operations: registered at module load, called by the folders below it. */
#include "control/fetcher_ops.h"

static const struct kbr_fetcher_ops *kbr_fetcher_ops;

void kbr_fetcher_register(const struct kbr_fetcher_ops *ops)
{
	kbr_fetcher_ops = ops;
}

const struct kbr_fetcher_ops *kbr_fetcher(void)
{
	return kbr_fetcher_ops;
}

void kbr_fetcher_wake(struct kbr_broker *broker, enum kbr_link_kind kind, s32 peer)
{
	if (kbr_fetcher_ops)
		kbr_fetcher_ops->wake(broker, kind, peer);
}
