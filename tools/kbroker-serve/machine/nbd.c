// SPDX-License-Identifier: GPL-2.0-or-later
/* The NBD server; see nbd.h. Each thread reads a request, serves it, and sends the reply. */
#include <endian.h>
#include <err.h>
#include <errno.h>
#include <linux/nbd.h>
#include <malloc.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "disk_io.h"
#include "kbroker.h"
#include "kbroker-serve/base/confine.h"
#include "nbd.h"

/* These are QEMU's limits for its open requests, and for the data of one. */
#define THREADS			16
#define DATA_MAX		(32 << 20)

/* The headers of Linux 6.1 lack these. */
#define OLD_STYLE_MAGIC		0x420281861253ULL
#define FLAG_SEND_WRITE_ZEROES	(1 << 6)
#define CMD_WRITE_ZEROES	6

static struct {
	const struct ks_disk *disk;
	int qemu;
	pthread_mutex_t receiving;
	pthread_mutex_t sending;
} server = { .receiving = PTHREAD_MUTEX_INITIALIZER, .sending = PTHREAD_MUTEX_INITIALIZER };

struct job {
	uint16_t command;
	uint64_t offset;
	uint32_t len;
	char *data;
	struct nbd_reply reply;
};

/* The launcher reports how QEMU has ended, and then kills this process. */
static void wait_if_closed(bool is_open)
{
	while (!is_open)
		sleep(60);
}

/* The old style of handshake has no options, which one fixed disk does not need. */
static void greet(void)
{
	uint32_t flags = NBD_FLAG_HAS_FLAGS | NBD_FLAG_SEND_TRIM | FLAG_SEND_WRITE_ZEROES |
			 (server.disk->plan->temporary ? 0 : NBD_FLAG_SEND_FLUSH);
	struct {
		char name[8];
		uint64_t magic;
		uint64_t size;
		uint32_t flags;
		char zeroes[124];
	} greeting = {
		.magic = htobe64(OLD_STYLE_MAGIC), .size = htobe64(server.disk->size & -512LL),
		.flags = htobe32(flags),
	};

	memcpy(greeting.name, "NBDMAGIC", sizeof(greeting.name));
	wait_if_closed(ks_write_all(server.qemu, &greeting, sizeof(greeting)));
}

static void receive(struct job *job)
{
	uint64_t size = server.disk->size;
	struct nbd_request request;
	bool has_data;

	wait_if_closed(ks_read_all(server.qemu, &request, sizeof(request)));
	/* The upper half of the type has flags, which only ask not to leave a hole. */
	*job = (struct job){ be32toh(request.type), be64toh(request.from), be32toh(request.len) };
	memcpy(job->reply.handle, request.handle, sizeof(request.handle));
	wait_if_closed(job->command != NBD_CMD_DISC);
	has_data = job->command == NBD_CMD_READ || job->command == NBD_CMD_WRITE;
	if (be32toh(request.magic) != NBD_REQUEST_MAGIC || job->offset > size ||
	    job->len > size - job->offset || (has_data && job->len > DATA_MAX))
		errx(1, "QEMU has sent an invalid request to the disk");
	if (has_data)
		job->data = kb_realloc(NULL, job->len);
	if (job->command == NBD_CMD_WRITE)
		wait_if_closed(ks_read_all(server.qemu, job->data, job->len));
}

/* Returns 0 or a negative errno. NBD has Linux's numbers for those that occur here. */
static int serve(const struct job *job)
{
	switch (job->command) {
	case NBD_CMD_READ:
		return ks_io_read(server.disk, job->data, job->offset, job->len);
	case NBD_CMD_WRITE:
		ks_io_write(server.disk, job->data, job->offset, job->len);
		return 0;
	case NBD_CMD_FLUSH:
		ks_io_flush(server.disk);
		return 0;
	case NBD_CMD_TRIM:
		return ks_io_discard(server.disk, job->offset, job->len);
	case CMD_WRITE_ZEROES:
		return ks_io_zero(server.disk, job->offset, job->len);
	default:
		return -EINVAL;
	}
}

static void reply(struct job *job, int err)
{
	job->reply.magic = htobe32(NBD_REPLY_MAGIC);
	job->reply.error = htobe32(-err);
	wait_if_closed(ks_write_all(server.qemu, &job->reply, sizeof(job->reply)));
	if (job->command == NBD_CMD_READ && !err)
		wait_if_closed(ks_write_all(server.qemu, job->data, job->len));
}

static _Noreturn void *work(void *unused)
{
	struct job job;
	int err;

	for (;; free(job.data)) {
		pthread_mutex_lock(&server.receiving);
		receive(&job);
		pthread_mutex_unlock(&server.receiving);
		err = serve(&job);
		pthread_mutex_lock(&server.sending);
		reply(&job, err);
		pthread_mutex_unlock(&server.sending);
	}
}

static void stopping(int number)
{
	ks_io_end_discards();
}

void ks_nbd_run(const struct ks_disk *disk, int qemu)
{
	pthread_t thread;

	server.disk = disk;
	server.qemu = qemu;
	/* Each thread would otherwise keep the memory of its largest request. */
	mallopt(M_ARENA_MAX, 1);
	sigaction(KS_NBD_STOPPING,
		  &(struct sigaction){ .sa_handler = stopping, .sa_flags = SA_RESTART }, NULL);
	ks_confine_disk();
	greet();
	for (int i = 1; i < THREADS; i++) {
		errno = pthread_create(&thread, NULL, work, NULL);
		if (errno)
			err(1, "cannot start a thread for the disk");
	}
	work(NULL);
}
