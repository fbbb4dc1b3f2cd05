/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The keys of S3. A child process on the host reads the files, asks the issuers and runs
 * credential_process. The guest gets one file with the current key, and can only say that the
 * server has refused it. A launcher or a command has one such child at most.
 */
#ifndef KBROKER_SERVE_KEYS_H
#define KBROKER_SERVE_KEYS_H

#include "backup/store/s3_config.h"
#include "kbroker-serve/protocol/protocol.h"

/** ks_keys_read() - kb_s3_config_read(), with @is_shared as kb_s3_is_shared */
int ks_keys_read(const char *url, const char *file, bool (*is_shared)(const char *path),
		 struct kb_s3_config *conf);
/**
 * ks_keys_start() - start the child, and wait for its first attempt
 * @conf: the settings
 * @inside: the path of the guest's file
 * @authorities: the guest's path of ca_bundle, or NULL
 * @first: gets a KS_FILE with the key, or with the reason why there is none
 */
int ks_keys_start(const struct kb_s3_config *conf, const char *inside, const char *authorities,
		  struct ks_frame *first);
/** ks_keys_fd() - the descriptor that is readable when that file has changed, or -1 */
int ks_keys_fd(void);
/** ks_keys_receive() - get the next KS_FILE; false if the child has ended (reported) */
bool ks_keys_receive(struct ks_frame *frame);
/** ks_keys_refused() - pass on a KS_KEY_REFUSED */
void ks_keys_refused(void);

#endif /* KBROKER_SERVE_KEYS_H */
