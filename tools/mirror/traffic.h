/* SPDX-License-Identifier: GPL-2.0-only */
/* The bytes of the requests and responses of a following mirror's clients, for --rate. */
#ifndef KBROKER_MIRROR_TRAFFIC_H
#define KBROKER_MIRROR_TRAFFIC_H

#include <stdatomic.h>

#include "mirror.h"

/** kb_traffic_watch() - count the bytes of a new client, also in @own unless that is NULL */
void kb_traffic_watch(rd_kafka_conf_t *conf, atomic_int_least64_t *own);
/** kb_traffic_rate() - the bytes a second that all clients may use together, or 0 for no limit */
int64_t kb_traffic_rate(const struct kb_mirror *mirror);
/** kb_traffic_pay() - sleep until @rate allows what all clients have used, but not until requests time out */
void kb_traffic_pay(int64_t rate);

#endif /* KBROKER_MIRROR_TRAFFIC_H */
