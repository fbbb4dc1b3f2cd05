/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* libkbroker: the flags in the settings of producers, consumers, members and workers. */
#ifndef _KBROKER_FLAGS_H
#define _KBROKER_FLAGS_H

/**
 * KBROKER_OPEN_WAIT - wait while the broker is stopped or upgraded, instead of failing
 *
 * The open waits until a broker runs, or until a signal (-EINTR). Whenever the broker stops, a
 * thread of the library closes the devices, so that the module can be replaced. They are opened
 * again once the broker is back with the same topic. A topic that was deleted, or replaced by
 * another one of its name, is still -ENODEV.
 *
 * After fork(), only the parent may use the object. "kbroker broker restart" needs no flag.
 */
#define KBROKER_OPEN_WAIT	(1u << 0)

/**
 * KBROKER_OPEN_FOLLOW - a consumer of KBROKER_PARTITION_ALL also reads added partitions
 *
 * It looks for them once a second, and reads them from their start.
 *
 * A producer always writes to added partitions, unless it has a callback and lacks this flag.
 */
#define KBROKER_OPEN_FOLLOW	(1u << 1)

/** KBROKER_OPEN_ORDERED - a worker takes jobs only while its group has share.order.by.key */
#define KBROKER_OPEN_ORDERED	(1u << 2)

#endif /* _KBROKER_FLAGS_H */
