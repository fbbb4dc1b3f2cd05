/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The location and the credentials of an S3 bucket, from its URL, files and the environment. */
#ifndef KBROKER_TOOL_BACKUP_STORE_S3_CONFIG_H
#define KBROKER_TOOL_BACKUP_STORE_S3_CONFIG_H

#include <stdbool.h>

/* The characters of a key. They need no encoding. */
#define KB_S3_KEY_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._/-"

/**
 * struct kb_s3_config - the settings of a store
 * @bucket: its bucket
 * @prefix: the prefix of its keys: "", or something that ends with "/"
 * @endpoint: the server, for messages
 * @url: the bucket's, without "/" at its end
 * @loopback: the server is on this machine
 * @region: the region in signatures
 * @key_id: the access key's id
 * @secret: the secret access key
 * @token: the session token, or NULL
 * @origin: where the credentials were found, for messages
 * @ca_bundle: file with the CAs to trust, or NULL for those of the system
 * @attempts: how often a request is tried
 * @stall_s: how long an attempt may go without progress
 */
struct kb_s3_config {
	char *bucket;
	char *prefix;
	char *endpoint;
	char *url;
	bool loopback;
	char *region;
	char *key_id;
	char *secret;
	char *token;
	char *origin;
	char *ca_bundle;
	unsigned int attempts;
	unsigned int stall_s;
};

/* The value of max_attempts, unless a setting has one */
extern unsigned int kb_s3_attempts_default;

/**
 * kb_s3_config_read() - find the settings; this contacts no server
 * @url: s3://BUCKET/PREFIX
 * @file: --s3-config, or NULL
 * @conf: result; release it after an error, too
 *
 * Return: KB_OK, KB_USAGE or KB_REFUSED (reported).
 */
int kb_s3_config_read(const char *url, const char *file, struct kb_s3_config *conf);
void kb_s3_config_release(struct kb_s3_config *conf);

#endif /* KBROKER_TOOL_BACKUP_STORE_S3_CONFIG_H */
