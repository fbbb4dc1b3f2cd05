/* SPDX-License-Identifier: GPL-2.0-only WITH Linux-syscall-note */
/*
 * The file through which a daemon verifies the tokens that clients send with SASL OAUTHBEARER.
 * The netlink command verifier-new opens it. Each broker has one such file, which can be open only
 * once. The kernel does not parse a client's message.
 *
 * read() waits for a message and returns one struct kbroker_token_job, up to the end of the
 * message. Client addresses are served in turn. It fails with EINVAL if the buffer is not of
 * KBROKER_TOKEN_JOB_SIZE bytes, and with EAGAIN if the file has O_NONBLOCK and no job waits.
 * It returns 0 when the broker stops: then close the file. poll() reports when it would not wait.
 *
 * write() takes one struct kbroker_token_result. Results can come in any order, within ten seconds
 * of the client's message. It fails with EINVAL if the size is not that of the struct, and with
 * ENOENT if the client is no longer waiting for that result.
 *
 * When the file is closed, the clients of jobs that were read and have no result are disconnected.
 * Other jobs wait for the next daemon. Integers are in the byte order of the machine.
 */
#ifndef _UAPI_LINUX_KBROKER_VERIFIER_H
#define _UAPI_LINUX_KBROKER_VERIFIER_H

#include <linux/types.h>

/* Longest message of a client, bytes */
#define KBROKER_TOKEN_MESSAGE_MAX	65536

/**
 * struct kbroker_token_job - a client's message to verify
 * @id: identifies the job in its result
 * @config_version: changes with the broker's configs; the daemon then reads them again first
 * @message_len: bytes of @message; can be 0
 * @peer: the client's address and port as text that ends with NUL, for the daemon's log
 * @message: the client's initial response (RFC 7628, section 3.1), or whatever it sent instead
 */
struct kbroker_token_job {
	__u64 id;
	__u32 config_version;
	__u32 message_len;
	char peer[64];
	__u8 message[];
};

#define KBROKER_TOKEN_JOB_SIZE	(sizeof(struct kbroker_token_job) + KBROKER_TOKEN_MESSAGE_MAX)

/**
 * enum kbroker_token_verdict - the daemon's decision on a token
 * @KBROKER_TOKEN_UNDECIDED: the token may be good, but the daemon lacks keys or configs. The
 *	connection is closed without an answer, so that the client tries again.
 * @KBROKER_TOKEN_REFUSED: the login fails, and the client receives "invalid_token"
 * @KBROKER_TOKEN_ACCEPTED: the client is logged in
 */
enum kbroker_token_verdict {
	KBROKER_TOKEN_UNDECIDED,
	KBROKER_TOKEN_REFUSED,
	KBROKER_TOKEN_ACCEPTED,
};

/**
 * struct kbroker_token_result - the verdict on a message
 * @id: the id of the job
 * @verdict: enum kbroker_token_verdict
 * @flags: 0. A flag may later announce data after the struct, such as the subject's groups. A
 *	result with an unknown flag or verdict is treated as undecided.
 * @lifetime_ms: for an accepted token, the time from now to the end of the session; at least 1
 * @name: for an accepted token, the principal without "User:". It has 1 to KBROKER_USER_NAME_MAX
 *	bytes and no control characters, and is neither "ANONYMOUS" nor "*"; otherwise the login
 *	fails. For a refused token with a good signature, it can name the user for the audit trail.
 * @reason: why the token was not accepted, for the kernel's log; printable ASCII that quotes
 *	nothing of the message
 *
 * Both texts end with NUL.
 */
struct kbroker_token_result {
	__u64 id;
	__u32 verdict;
	__u32 flags;
	__u64 lifetime_ms;
	char name[256];
	char reason[128];
};

#endif /* _UAPI_LINUX_KBROKER_VERIFIER_H */
