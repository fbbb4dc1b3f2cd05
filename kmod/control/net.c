// SPDX-License-Identifier: GPL-2.0-only
/*
 * The module's state in each network namespace is created with the namespace, and marked dead when the namespace ends.
 * Brokers are in broker/broker.c, operations in op.c.
 */
#include <linux/slab.h>
#include <net/netns/generic.h>

#include "control/hooks.h"
#include "control/net.h"
#include "control/op.h"

static unsigned int kbr_net_id;

/* The pernet data. It holds the namespace's reference to struct kbr_net. */
struct kbr_net_slot {
	struct kbr_net *knet;
};

struct kbr_net *kbr_net_of(const struct net *net)
{
	struct kbr_net_slot *slot = net_generic(net, kbr_net_id);

	return slot->knet;
}

struct kbr_net *kbr_net_create(struct net *net)
{
	struct kbr_net *knet = kzalloc(sizeof(*knet), GFP_KERNEL);

	if (!knet)
		return NULL;
	kref_init(&knet->ref);
	knet->net = net;
	mutex_init(&knet->admin);
	mutex_init(&knet->event_lock);
	kbr_op_net_init(knet);
	return knet;
}

static void kbr_net_release(struct kref *ref)
{
	struct kbr_net *knet = container_of(ref, struct kbr_net, ref);

	mutex_destroy(&knet->admin);
	mutex_destroy(&knet->event_lock);
	kfree(knet);
}

void kbr_net_get(struct kbr_net *knet)
{
	kref_get(&knet->ref);
}

void kbr_net_put(struct kbr_net *knet)
{
	kref_put(&knet->ref, kbr_net_release);
}

/*
 * The hook prevents new starts and marks the broker dead, which ends its readers and writers. The broker's own worker,
 * which holds a reference on @knet, closes the logs later. This function only waits for an event that is being
 * delivered.
 */
void kbr_net_destroy(struct kbr_net *knet)
{
	kbr_hooks.net_exit(knet);
	mutex_lock(&knet->event_lock);
	WRITE_ONCE(knet->net, NULL);
	mutex_unlock(&knet->event_lock);
	kbr_op_net_exit(knet);
	kbr_net_put(knet);
}

static int __net_init kbr_net_init(struct net *net)
{
	struct kbr_net_slot *slot = net_generic(net, kbr_net_id);

	slot->knet = kbr_net_create(net);
	return slot->knet ? 0 : -ENOMEM;
}

static void __net_exit kbr_net_exit(struct net *net)
{
	struct kbr_net_slot *slot = net_generic(net, kbr_net_id);

	kbr_net_destroy(slot->knet);
}

static struct pernet_operations kbr_net_ops = {
	.init = kbr_net_init,
	.exit = kbr_net_exit,
	.id = &kbr_net_id,
	.size = sizeof(struct kbr_net_slot),
};

int kbr_net_register(void)
{
	return register_pernet_subsys(&kbr_net_ops);
}

void kbr_net_unregister(void)
{
	unregister_pernet_subsys(&kbr_net_ops);
}
