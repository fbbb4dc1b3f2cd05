// SPDX-License-Identifier: GPL-2.0-or-later
/* Hashes passwords; see hasher.h. */
#include <errno.h>
#include <gnutls/crypto.h>
#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include <linux/kbroker_hasher.h>

#include "hasher.h"
#include "netlink/client.h"

/* At most half of the CPUs hash passwords, and never more than THREADS_MAX. */
#define THREADS_MAX	4
#define THREAD_NICE	5
/* A generous upper bound of the stack bytes that GnuTLS's hash functions use */
#define STACK_USED	16384

/* Number of running hasher threads, each with its own descriptor of the hasher file */
static atomic_uint threads;

/* GnuTLS leaves the HMAC state on the stack, which would allow fast guessing of the password. */
static __attribute__((__noinline__)) void wipe_stack(void)
{
	char used[STACK_USED];

	explicit_bzero(used, sizeof(used));
}

static int hash(const struct kbroker_hash_job *job, struct kbroker_hash_result *result)
{
	static const gnutls_mac_algorithm_t macs[KBROKER_HASHES] = { GNUTLS_MAC_SHA256, GNUTLS_MAC_SHA512 };
	const gnutls_datum_t password = { (unsigned char *)job->password, job->password_len };
	unsigned int i;
	int err = 0;

	result->id = job->id;
	for (i = 0; err >= 0 && i < KBROKER_HASHES; i++) {
		const struct kbroker_hash_params *params = &job->params[i];
		const gnutls_datum_t salt = { (unsigned char *)params->salt, params->salt_len };
		size_t size = gnutls_hmac_get_len(macs[i]);

		err = gnutls_pbkdf2(macs[i], &password, &salt, params->padding, result->salted[i], size);
		if (err >= 0)
			err = gnutls_pbkdf2(macs[i], &password, &salt, params->iterations, result->salted[i], size);
	}
	return err;
}

static void *work(void *arg)
{
	struct kbroker_hash_result result = { 0 };
	struct kbroker_hash_job job;
	int fd = (int)(intptr_t)arg, err;
	ssize_t n;

	setpriority(PRIO_PROCESS, (id_t)gettid(), THREAD_NICE);
	while ((n = read(fd, &job, sizeof(job))) == sizeof(job) || (n < 0 && errno == EINTR)) {
		if (n < 0)
			continue;
		err = hash(&job, &result);
		explicit_bzero(&job, sizeof(job));
		wipe_stack();
		if (err < 0)
			kt_log("cannot hash a password: %s", gnutls_strerror(err));
		else if (write(fd, &result, sizeof(result)) < 0 && errno != ENOENT)
			kt_log("cannot return the hash of a password: %s", strerror(errno));
		explicit_bzero(&result, sizeof(result));
	}
	if (n < 0)
		kt_log("cannot read passwords: %s", strerror(errno));
	close(fd);
	threads--;
	return NULL;
}

/* Start a hasher thread on a duplicate of @file. Return: 0 or a negative errno. */
static int start_thread(int file)
{
	int fd = dup(file), err;
	pthread_t thread;

	if (fd < 0)
		return -errno;
	threads++;
	err = pthread_create(&thread, NULL, work, (void *)(intptr_t)fd);
	if (err) {
		threads--;
		close(fd);
		return -err;
	}
	pthread_detach(thread);
	return 0;
}

/* Return: 0 if at least one thread was started, or a negative errno. */
static int start_threads(int file)
{
	int count = 0, err = start_thread(file), i;
	cpu_set_t cpus;

	if (!sched_getaffinity(0, sizeof(cpus), &cpus))
		count = CPU_COUNT(&cpus) / 2;
	for (i = 1; !err && i < count && i < THREADS_MAX; i++)
		start_thread(file);
	return err;
}

static void take_fd(const struct kb_nl_msg *msg, void *arg)
{
	*(int *)arg = (int)kb_attr_u32(msg->attrs[KBROKER_A_HASHER_FD]);
}

int kt_hasher_start(char why[KT_WHY_SIZE])
{
	char reason[KB_NL_REASON_SIZE];
	struct nl_msg *msg;
	struct kb_nl nl;
	int fd = -1, err = kb_nl_connect(&nl);

	/* Always ask the kernel, because running threads may belong to a broker that has since stopped. */
	if (!err) {
		msg = kb_nl_request_sized(&nl, KBROKER_CMD_HASHER_NEW, 0, 0);
		err = kb_nl_exchange(&nl, msg, take_fd, &fd);
		nlmsg_free(msg);
	}
	if (!err)
		err = start_threads(fd);
	else if (err == -EBUSY && threads)
		err = 0;
	if (err)
		snprintf(why, KT_WHY_SIZE, "cannot check passwords for PLAIN: %s", kb_nl_reason(&nl, err, reason));
	if (fd >= 0)
		close(fd);
	kb_nl_close(&nl);
	return err;
}
