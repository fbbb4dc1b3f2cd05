/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * libkbroker: producing to and consuming from kbroker's topics.
 *
 * The library uses the devices of a broker on this machine and needs no other process.
 * Functions return a negative errno after an error, and print nothing; kbroker_strerror() has a text for it.
 */
#ifndef _KBROKER_KBROKER_H
#define _KBROKER_KBROKER_H

#include <kbroker/batch.h>
#include <kbroker/consumer.h>
#include <kbroker/error.h>
#include <kbroker/flags.h>
#include <kbroker/member.h>
#include <kbroker/message.h>
#include <kbroker/partitioner.h>
#include <kbroker/producer.h>
#include <kbroker/receipt.h>
#include <kbroker/sigterm.h>
#include <kbroker/state.h>
#include <kbroker/transaction.h>
#include <kbroker/worker.h>

#endif /* _KBROKER_KBROKER_H */
