/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The current key of an S3 store. A thread follows the files, and renews keys that expire. */
#ifndef KBROKER_TOOL_BACKUP_STORE_S3_CREDENTIALS_H
#define KBROKER_TOOL_BACKUP_STORE_S3_CREDENTIALS_H

#include "backup/store/s3_config.h"

struct kb_s3_credentials;

/** kb_s3_credentials_open() - start the thread; @conf must stay valid. NULL is reported */
struct kb_s3_credentials *kb_s3_credentials_open(const struct kb_s3_config *conf);
void kb_s3_credentials_close(struct kb_s3_credentials *creds);

/**
 * kb_s3_credentials_get() - replace @key by the one to use; this waits only if none is valid
 *
 * Return: 0, or a negative errno with kb_store_fail(); -EHOSTUNREACH may pass by itself.
 */
int kb_s3_credentials_get(struct kb_s3_credentials *creds, struct kb_s3_key *key);
/** kb_s3_credentials_accepted() - note that the server has accepted @key */
void kb_s3_credentials_accepted(struct kb_s3_credentials *creds, const struct kb_s3_key *key);
/**
 * kb_s3_credentials_refused() - look for another key, because the server has refused @key
 * @invalid: the server does not know the key, rather than denying it a permission
 *
 * Return: whether kb_s3_credentials_get() now has another result.
 */
bool kb_s3_credentials_refused(struct kb_s3_credentials *creds, const struct kb_s3_key *key,
			       bool invalid);

#endif /* KBROKER_TOOL_BACKUP_STORE_S3_CREDENTIALS_H */
