/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The bytes of the requests and responses of a following mirror's clients, for --rate. */
#ifndef KBROKER_MIRROR_TRAFFIC_H
#define KBROKER_MIRROR_TRAFFIC_H

#include <stdatomic.h>

#include "mirror.h"

/** kb_traffic_watch() - count the traffic of the client that @conf will create, also in *@own unless @own is NULL */
void kb_traffic_watch(rd_kafka_conf_t *conf, atomic_int_least64_t *own);
/** kb_traffic_rate() - the bytes per second that all clients may use together, or 0 for no limit */
int64_t kb_traffic_rate(const struct kb_mirror *mirror);
/**
 * kb_traffic_pay() - throttle: sleep until the clients' traffic so far fits @rate, in bytes per second
 *
 * The sleep is limited, so that requests do not time out.
 */
void kb_traffic_pay(int64_t rate);
/** kb_traffic_count() - count bytes that have not gone through a watched client */
void kb_traffic_count(atomic_int_least64_t *own, size_t size);

#endif /* KBROKER_MIRROR_TRAFFIC_H */
