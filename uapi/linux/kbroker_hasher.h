/* SPDX-License-Identifier: GPL-2.0-only WITH Linux-syscall-note */
/*
 * The file through which kbroker-tlsd hashes the passwords that clients send with SASL PLAIN. The netlink
 * command hasher-new opens it. Each broker has one such file, which can be open only once. Passwords do not
 * travel over netlink, where monitors would see them and buffers are not wiped.
 *
 * read() waits for a password and returns one struct kbroker_hash_job, oldest first. Several threads
 * can wait concurrently; each job is returned once. It returns 0 when the broker stops: then close
 * the file.
 *
 * write() takes one struct kbroker_hash_result. It fails with ENOENT if the client is no longer
 * waiting for that result.
 *
 * Both fail with EINVAL if the size is not that of the struct. When the file is closed, the clients of
 * jobs that were read and have no result are disconnected. Integers are in the byte order of the machine.
 */
#ifndef _UAPI_LINUX_KBROKER_HASHER_H
#define _UAPI_LINUX_KBROKER_HASHER_H

#include <linux/types.h>

#include <linux/kbroker_netlink.h>

/* Longest password, bytes */
#define KBROKER_HASH_PASSWORD_MAX	1024
/* Each password is hashed with HMAC-SHA-256 (index 0), and with HMAC-SHA-512 (index 1). */
#define KBROKER_HASHES			2

/**
 * struct kbroker_hash_params - parameters of PBKDF2 (RFC 8018)
 * @iterations: at least 1
 * @padding: additional iterations to compute and discard, so that all jobs take the same time; at least 1
 * @salt_len: bytes of @salt
 * @salt: the salt
 */
struct kbroker_hash_params {
	__u32 iterations;
	__u32 padding;
	__u32 salt_len;
	__u8 salt[KBROKER_SALT_MAX];
};

/**
 * struct kbroker_hash_job - a password to hash
 * @id: identifies the job in its result
 * @password_len: bytes of @password
 * @reserved: 0
 * @password: the password
 * @params: the PBKDF2 parameters for each hash function
 *
 * A job reveals neither the user's name nor whether that user exists.
 */
struct kbroker_hash_job {
	__u64 id;
	__u32 password_len;
	__u32 reserved;
	__u8 password[KBROKER_HASH_PASSWORD_MAX];
	struct kbroker_hash_params params[KBROKER_HASHES];
};

/**
 * struct kbroker_hash_result - the hashes of a password
 * @id: the id of the job
 * @salted: the PBKDF2 result for each hash function, as long as that function's digest
 */
struct kbroker_hash_result {
	__u64 id;
	__u8 salted[KBROKER_HASHES][KBROKER_DIGEST_MAX];
};

#endif /* _UAPI_LINUX_KBROKER_HASHER_H */
