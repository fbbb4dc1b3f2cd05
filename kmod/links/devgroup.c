// SPDX-License-Identifier: GPL-2.0-only
/* Sends messages about consumer groups of /dev readers to another broker, one at a time (devgroup_cluster.h). */
#include "codec/proto/proto.h"
#include "links/fetcher.h"

static bool kbr_link_put_devgroup(struct kbr_link *link)
{
	struct kbr_wire_writer *w = &link->out;
	size_t at;

	if (link->update)
		return false;
	at = kbr_link_begin_request(link, KBR_API_DEVGROUP, KBR_DEVGROUP_WIRE_VERSION);
	link->update = kbr_devgroup_next(link->fetcher->broker, link->peer, w);
	if (!link->update) {
		w->len = at;
		link->correlation--;
		return false;
	}
	kbr_link_end_request(link, at);
	return true;
}

static int kbr_link_take_devgroup(struct kbr_link *link, void *buf, size_t len)
{
	struct kbr_devgroup_update *update = link->update;
	struct kbr_wire_reader r;
	s16 code;

	kbr_wire_reader_init(&r, buf, len, false);
	if (kbr_get_s32(&r) != link->correlation || !update)
		return -EPROTO;
	code = kbr_get_s16(&r);
	if (r.bad)
		return -EPROTO;
	link->in_flight--;
	link->moved = ktime_get();
	link->update = NULL;
	kbr_devgroup_answered(link->fetcher->broker, update, code);
	return 0;
}

static void kbr_link_devgroup_closed(struct kbr_link *link)
{
	struct kbr_devgroup_update *update = link->update;

	link->update = NULL;
	kbr_devgroup_lost(link->fetcher->broker, link->peer, update);
}

const struct kbr_link_ops kbr_devgroup_ops = {
	.what = "exchanging device groups with",
	.waits = kbr_devgroup_waits,
	.put = kbr_link_put_devgroup,
	.take = kbr_link_take_devgroup,
	.closed = kbr_link_devgroup_closed,
};
