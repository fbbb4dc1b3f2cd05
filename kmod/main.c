// SPDX-License-Identifier: GPL-2.0-only
/*
 * Loads and unloads the module. Loading only registers its devices, its
 * netlink family and its state in each network namespace; everything else
 * begins when a broker is started over netlink.
 */
#include <linux/init.h>
#include <linux/kbroker_netlink.h>
#include <linux/module.h>
#include <net/genetlink.h>

#include "base/client_memory.h"
#include "base/offload.h"
#include "base/spare.h"
#include "base/version.h"
#include "broker/broker.h"
#include "broker/partition_life.h"
#include "chardev/chardev.h"
#include "control/net.h"
#include "fs/kbrokerfs.h"
#include "links/init.h"
#include "netlink/family.h"
#include "ops/broker_ops.h"
#include "server/init.h"

static int __init kbr_init(void)
{
	int err;

	kbr_holder_init();
	err = kbr_offload_init();
	if (err)
		return err;
	err = kbr_partition_init();
	if (err)
		goto exit_offload;
	err = kbr_broker_init();
	if (err)
		goto exit_partition;
	err = kbr_broker_ops_init();
	if (err)
		goto exit_broker;
	kbr_server_init();
	kbr_fetcher_init();
	err = kbr_net_register();
	if (err)
		goto exit_ops;
	err = kbr_chardev_init();
	if (err)
		goto unregister_net;
	err = kbr_fs_init();
	if (err)
		goto exit_chardev;
	/* Netlink is registered last, because it lets users start brokers. */
	err = kbr_netlink_init();
	if (err)
		goto exit_fs;
	return 0;

exit_fs:
	kbr_fs_exit();
exit_chardev:
	kbr_chardev_exit();
unregister_net:
	kbr_net_unregister();
exit_ops:
	kbr_broker_ops_exit();
exit_broker:
	kbr_broker_exit();
exit_partition:
	kbr_partition_exit();
exit_offload:
	kbr_offload_exit();
	return err;
}

/*
 * Running brokers, open devices and mounts hold a module reference, so none of them is left here.
 * kbr_broker_exit() only waits for a work item that has dropped its reference but has not returned yet.
 */
static void __exit kbr_exit(void)
{
	kbr_netlink_exit();
	kbr_fs_exit();
	kbr_chardev_exit();
	kbr_net_unregister();
	kbr_broker_ops_exit();
	kbr_broker_exit();
	kbr_partition_exit();
	kbr_offload_exit();
	kbr_spares_drain();
}

module_init(kbr_init);
module_exit(kbr_exit);

MODULE_DESCRIPTION("Kafka broker: durable, ordered logs as files, on disk in Kafka's format");
MODULE_AUTHOR("The kbroker authors");
MODULE_LICENSE("GPL");
MODULE_VERSION(KBR_VERSION);
MODULE_SOFTDEP("pre: crc32c");
MODULE_ALIAS_GENL_FAMILY(KBROKER_FAMILY_NAME);
