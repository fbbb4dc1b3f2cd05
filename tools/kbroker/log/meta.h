/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The files that identify a broker's directory and a log, read as the module reads them. */
#ifndef KBROKER_TOOL_LOG_META_H
#define KBROKER_TOOL_LOG_META_H

#include <stdbool.h>
#include <stdint.h>

#include "base/base64.h"

#define KB_META_FILE		"meta.properties"
#define KB_CLEAN_FILE		".kafka_cleanshutdown"
#define KB_TOPIC_ID_FILE	"partition.metadata"
#define KB_TOPIC_ID_SIZE	64
#define KB_META_VERSION_MAX	3

/**
 * struct kb_meta - the valid lines of meta.properties
 * @error: errno if a start cannot use the file; EBADMSG: it is malformed
 * @version: -1 if it has none
 * @node: node.id, or -1
 * @journal: journal.id, or 0
 * @announced: logs may depend on a journal
 * @member: the file has a cluster.id, even if that is malformed
 * @comment: the file has a comment, as Kafka's has
 * @directory: directory.id, or ""
 * @cluster: cluster.id; "" on a standalone broker
 */
struct kb_meta {
	int error;
	int32_t version;
	int32_t node;
	uint32_t journal;
	bool announced;
	bool member;
	bool comment;
	char directory[KBR_UUID_TEXT_LEN + 1];
	char cluster[KBR_UUID_TEXT_LEN + 1];
};

void kb_meta_read(const char *dir, struct kb_meta *meta);
/** kb_topic_id_read() - read partition.metadata of the log in @dir; false if it has no id */
bool kb_topic_id_read(const char *dir, uint8_t id[16]);
/** kb_topic_id_print() - return the contents of that file in @text */
const char *kb_topic_id_print(const uint8_t id[16], char text[KB_TOPIC_ID_SIZE]);

#endif /* KBROKER_TOOL_LOG_META_H */
