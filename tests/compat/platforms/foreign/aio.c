// SPDX-License-Identifier: GPL-2.0-only
/*
 * The kernel's asynchronous writes for libraft, because QEMU's emulator of programs lacks them.
 * The linker puts these functions in the place of the library's (--wrap). A write is done at once.
 */
#include <errno.h>
#include <linux/aio_abi.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/uio.h>
#include <unistd.h>

/* The library has one write at a time in each context. */
struct context {
	struct io_event event;
	int done;
};

int __wrap_UvOsIoSetup(unsigned int count, aio_context_t *id);
int __wrap_UvOsIoDestroy(aio_context_t id);
int __wrap_UvOsIoSubmit(aio_context_t id, long count, struct iocb **requests);
int __wrap_UvOsIoGetevents(aio_context_t id, long least, long most, struct io_event *events, void *timeout);

int __wrap_UvOsIoSetup(unsigned int count, aio_context_t *id)
{
	if (count != 1)
		abort();
	*id = (uintptr_t)calloc(1, sizeof(struct context));
	return *id ? 0 : -ENOMEM;
}

int __wrap_UvOsIoDestroy(aio_context_t id)
{
	free((void *)id);
	return 0;
}

int __wrap_UvOsIoSubmit(aio_context_t id, long count, struct iocb **requests)
{
	struct context *context = (void *)id;
	const struct iocb *request = *requests;
	void *buf = (void *)(uintptr_t)request->aio_buf;
	ssize_t len;

	if (count != 1 || context->done)
		abort();
	if (request->aio_lio_opcode == IOCB_CMD_PWRITEV)
		len = pwritev(request->aio_fildes, buf, request->aio_nbytes, request->aio_offset);
	else
		len = pwrite(request->aio_fildes, buf, request->aio_nbytes, request->aio_offset);
	context->event = (struct io_event) { .data = request->aio_data, .res = len < 0 ? -errno : len };
	context->done = 1;
	return request->aio_flags & IOCB_FLAG_RESFD && eventfd_write(request->aio_resfd, 1) ? -errno : 0;
}

int __wrap_UvOsIoGetevents(aio_context_t id, long least, long most, struct io_event *events, void *timeout)
{
	struct context *context = (void *)id;
	int count = context->done;

	(void)least;
	(void)most;
	(void)timeout;
	*events = context->event;
	context->done = 0;
	return count;
}
