/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The dates of a mirror's certificates. librdkafka reads them once for each client. */
#ifndef KBROKER_MIRROR_CERTS_H
#define KBROKER_MIRROR_CERTS_H

#include <librdkafka/rdkafka.h>

#include "mirror/status.h"

/** kb_certs_note_store() - remember the trust store in PKCS12, which the settings do not name */
void kb_certs_note_store(const char *path, const char *password);
/** kb_certs_note() - read the certificates of the long-lived client that @conf is for */
void kb_certs_note(const rd_kafka_conf_t *conf);
/** kb_certs_publish() - publish the dates of the last such client, if that has not been done */
void kb_certs_publish(struct kb_mirror_publisher *publisher, const char *mirror);

#endif /* KBROKER_MIRROR_CERTS_H */
