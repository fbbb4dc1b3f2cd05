// SPDX-License-Identifier: GPL-2.0-only
/*
 * opens DEVICES SEED BATCH: threads race on one open with every call that a device has, until
 * the standard input ends. Each bout has a new open, since much can happen only once in the life
 * of one, and one kind of call for each thread. One thread changes the open, and the others
 * use it meanwhile. Signals end the calls that wait.
 *
 * The kernel's own checks judge. A byte is printed whenever each kind of call has succeeded again.
 * DEVICES is a broker's directory with the topic "opens"; the file BATCH has a record batch.
 */
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>
#include <linux/aio_abi.h>
#include <linux/io_uring.h>
#include <linux/kbroker.h>

#define THREADS		6
#define PARTITIONS	8
#define RING		4
#define ARRAY_SIZE(a)	(sizeof(a) / sizeof((a)[0]))

enum call {
	JOIN_GROUP, SET_FORMAT, SEEK, SEEK_TIME, SET_ISOLATION, TXN_BEGIN, TXN_JOIN, SET_WORKER, REOPEN,
	CHANGES,
	READ = CHANGES, WRITE, SYNC, POLL, SPLICE, AIO, URING, SET_ACKS, GET_INFO, GET_POSITION,
	NEXT, LAST_WRITE, SET_TARGET, COMMIT, SET_MAX_POLL, GET_SHARE, OPEN_PROGRESS, TXN_COMMIT, TXN_ABORT,
	ACK, CALLS
};

struct thread {
	pthread_t id;
	unsigned int seed;
	atomic_uint call;
	int pipe[2], ring;
	aio_context_t aio;
	struct io_uring_params params;
	struct io_uring_sqe *sqes;
	char *rings;
	char buf[8192];
};

static struct thread threads[THREADS];
static pthread_barrier_t barrier;
static atomic_uint succeeded, format;
static atomic_int refusals[CALLS];
static atomic_bool changed;
static const char *devices;
static char path[256], batch[256];
static int racing, device, txn, members[5], flags, batch_len;

static unsigned int dice(struct thread *t, unsigned int sides)
{
	return (rand_r(&t->seed) >> 8) % sides;
}

/* Points @fd at the file of @by. This closes its former file, even while other threads use it. */
static int replace(int fd, int by)
{
	if (by < 0)
		return -1;
	dup2(by, fd);
	return close(by);
}

/* Something to write, in the format that the open probably has */
static size_t payload(struct thread *t, const void **data)
{
	static const struct kbroker_record record = {
		.size = sizeof(record), .partition = -1, .timestamp = -1
	};

	switch (format) {
	case KBROKER_FORMAT_RECORD:
		*data = &record;
		return sizeof(record);
	case KBROKER_FORMAT_BATCH:
		*data = batch;
		return batch_len;
	default:
		*data = "line\nhalf";
		return dice(t, 4) ? 5 : 9;
	}
}

static atomic_uint *ring_word(struct thread *t, unsigned int offset)
{
	return (atomic_uint *)(t->rings + offset);
}

/* Cancel what still waits, and submit a request that the next bouts may overtake. */
static long uring(struct thread *t, bool writes, const void *data, size_t len)
{
	struct io_uring_sqe sqes[] = {
		{ .opcode = IORING_OP_ASYNC_CANCEL, .cancel_flags = IORING_ASYNC_CANCEL_ANY },
		{ .opcode = writes ? IORING_OP_WRITE : IORING_OP_READ, .fd = device, .off = -1,
		  .addr = (uintptr_t)data, .len = len },
	};
	atomic_uint *tail = ring_word(t, t->params.sq_off.tail);

	*ring_word(t, t->params.cq_off.head) = *ring_word(t, t->params.cq_off.tail);
	for (int i = 0; i < 2; i++) {
		ring_word(t, t->params.sq_off.array)[*tail % RING] = *tail % RING;
		t->sqes[*tail % RING] = sqes[i];
		++*tail;
	}
	return syscall(__NR_io_uring_enter, t->ring, 2, 0, IORING_ENTER_GETEVENTS, NULL, 0);
}

static long transfer(struct thread *t, enum call call)
{
	bool writes = call == WRITE || (call != READ && (flags & O_ACCMODE) != O_RDONLY);
	size_t len = dice(t, 4) ? sizeof(t->buf) : 3;
	struct iocb iocb, *list = &iocb;
	struct io_event events[8];
	const void *data = t->buf;

	if (writes)
		len = payload(t, &data);
	switch (call) {
	case SPLICE:
		while (read(t->pipe[0], t->buf, sizeof(t->buf)) > 0)
			;
		if (!writes)
			return splice(device, NULL, t->pipe[1], NULL, len, 0);
		if (write(t->pipe[1], data, len) < 0)
			return -1;
		return splice(t->pipe[0], NULL, device, NULL, len, 0);
	case AIO:
		syscall(__NR_io_getevents, t->aio, 0, 8, events, &(struct timespec) { });
		iocb = (struct iocb) {
			.aio_lio_opcode = writes ? IOCB_CMD_PWRITE : IOCB_CMD_PREAD,
			.aio_fildes = device, .aio_buf = (uintptr_t)data, .aio_nbytes = len,
		};
		return syscall(__NR_io_submit, t->aio, 1, &list);
	case URING:
		return uring(t, writes, data, len);
	default:
		return writes ? write(device, data, len) : read(device, t->buf, len);
	}
}

static long watch(void)
{
	struct epoll_event event = { .events = EPOLLIN | EPOLLOUT };
	int set = epoll_create1(0);

	epoll_ctl(set, EPOLL_CTL_ADD, device, &event);
	epoll_wait(set, &event, 1, 1);
	close(set);
	return poll((struct pollfd[]) { { device, POLLIN | POLLOUT, 0 }, { txn, POLLIN, 0 } }, 2, 0);
}

static long note_progress(struct thread *t)
{
	int fd = ioctl(device, KBROKER_IOC_OPEN_PROGRESS);
	struct kbroker_progress *page;

	if (fd < 0)
		return -1;
	page = mmap(NULL, sizeof(*page), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	close(fd);
	if (page == MAP_FAILED)
		return -1;
	page->consumed += dice(t, 4);
	return munmap(page, sizeof(*page));
}

#define IOCTL(name, type, ...) ioctl(device, KBROKER_IOC_##name, &(type) { __VA_ARGS__ })

/* Mostly of a job that this thread has just read, unless another one was quicker */
static long acknowledge(struct thread *t, int partition)
{
	unsigned int type = KBROKER_ACK_ACCEPT + dice(t, KBROKER_ACK_REDRIVE);

	if (dice(t, 4) && (flags & O_NONBLOCK))
		transfer(t, READ);
	return IOCTL(ACK, struct kbroker_ack, .type = type, .offset = dice(t, 50),
		     .partition = type == KBROKER_ACK_REDRIVE ? partition : -1,
		     .delay_ms = type == KBROKER_ACK_RELEASE ? dice(t, 20) : 0);
}

static long perform(struct thread *t, enum call call)
{
	int partition = (int)dice(t, PARTITIONS + 1) - 1;

	switch (call) {
	case JOIN_GROUP:
		return IOCTL(JOIN_GROUP, struct kbroker_group, .name = (uintptr_t)"opens", .len = 5);
	case SET_FORMAT:
		return IOCTL(SET_FORMAT, __u32, format = dice(t, 3));
	case SEEK:
		return dice(t, 2) ? lseek(device, dice(t, 50), SEEK_SET) : lseek(device, 0, SEEK_END);
	case SEEK_TIME:
		return IOCTL(SEEK_TIME, struct kbroker_seek_time, .partition = partition,
			     .timestamp = (time(NULL) - dice(t, 9)) * 1000);
	case SET_ISOLATION:
		return IOCTL(SET_ISOLATION, __u32, dice(t, 2));
	case TXN_BEGIN:
		return replace(txn, IOCTL(TXN_BEGIN, struct kbroker_txn, .timeout_ms = 2000));
	case TXN_JOIN:
		return IOCTL(TXN_JOIN, __s32, dice(t, 3) ? txn : -1);
	case SET_WORKER:
		return IOCTL(SET_WORKER, struct kbroker_worker_mode, .jobs = 1 << dice(t, 11),
			     .flags = dice(t, 3));
	case ACK:
		return acknowledge(t, partition);
	case REOPEN:
		return replace(device, open(path, flags));
	case SYNC:
		return fsync(device);
	case POLL:
		return watch();
	case SET_ACKS:
		return IOCTL(SET_ACKS, __s32, (int)dice(t, 3) - 1);
	case GET_INFO:
		return IOCTL(GET_INFO, struct kbroker_info, .size = sizeof(struct kbroker_info));
	case GET_POSITION:
		return IOCTL(GET_POSITION, struct kbroker_position, .partition = partition);
	case NEXT:
		return IOCTL(NEXT, struct kbroker_next);
	case LAST_WRITE:
		return IOCTL(LAST_WRITE, struct kbroker_result);
	case SET_TARGET:
		return IOCTL(SET_TARGET, struct kbroker_target, .partition = partition);
	case COMMIT:
		return ioctl(device, KBROKER_IOC_COMMIT);
	case SET_MAX_POLL:
		return IOCTL(SET_MAX_POLL, __u64, dice(t, 3));
	case GET_SHARE:
		return IOCTL(GET_SHARE, struct kbroker_share, .partitions = (uintptr_t)t->buf,
			     .room = dice(t, PARTITIONS));
	case OPEN_PROGRESS:
		return note_progress(t);
	case TXN_COMMIT:
		return ioctl(txn, KBROKER_IOC_TXN_COMMIT);
	case TXN_ABORT:
		return ioctl(txn, KBROKER_IOC_TXN_ABORT);
	default:
		return transfer(t, call);
	}
}

/* The open and the calls of the next bout; one thread prefers kinds that have yet to succeed. */
static void choose(struct thread *t)
{
	static const struct { const char *node; int flags; } kinds[] = {
		{ "all", O_RDONLY }, { "all", O_RDONLY }, { "@opens", O_RDONLY }, { "0", O_RDONLY },
		{ "all", O_RDWR }, { "0", O_RDWR }, { "0", O_WRONLY }, { "+jobs", O_RDONLY },
	};
	unsigned int kind;

	/* With other members, one that joins gets few of the partitions. */
	if (!dice(t, 8)) {
		snprintf(path, sizeof(path), "%s/opens/@opens", devices);
		replace(members[dice(t, ARRAY_SIZE(members))], open(path, O_RDONLY));
	}
	t->call = dice(t, CHANGES);
	changed = false;
	for (;; usleep(5000)) {
		/* Only the first kind can join, and only the last is a worker. */
		kind = t->call == JOIN_GROUP && dice(t, 8) ? 0 : dice(t, ARRAY_SIZE(kinds));
		if (t->call == SET_WORKER && dice(t, 8))
			kind = ARRAY_SIZE(kinds) - 1;
		snprintf(path, sizeof(path), "%s/%s/%s", devices, dice(t, 8) ? "opens" : "churn",
			 kinds[kind].node);
		flags = kinds[kind].flags | (dice(t, 4) ? O_NONBLOCK : 0);
		if (!perform(t, REOPEN))
			break;
	}
	format = KBROKER_FORMAT_LINES;
	for (int i = 1; i < THREADS; i++)
		threads[i].call = i > 2 && dice(t, 2) ? threads[i - 1].call : dice(t, CALLS);
	while ((succeeded & 1u << threads[1].call) && dice(t, 16))
		threads[1].call = dice(t, CALLS);
	/* A third call often rules out what two would do to each other. */
	racing = dice(t, 4) ? 2 : THREADS;
}

/* A transaction ends only once, so an end that has yet to succeed needs another beginning. */
static void refused(enum call call, int error)
{
	refusals[call] = error;
	if ((call == TXN_COMMIT || call == TXN_ABORT) && !(succeeded & 1u << call))
		succeeded &= ~(1u << TXN_BEGIN);
}

static void *race(void *arg)
{
	struct thread *t = arg;

	for (;;) {
		if (t == threads)
			choose(t);
		pthread_barrier_wait(&barrier);
		/*
		 * Any call may come first, since the first one can rule the change out. The
		 * others go on until it is made.
		 */
		if (t < threads + racing)
			prctl(PR_SET_NAME, dice(t, t == threads ? 8 : racing) ? "opens" : "slow");
		if (t < threads + racing && dice(t, 2))
			usleep(dice(t, 1000));
		for (int i = t == threads ? (int)dice(t, 2) : t < threads + racing ? 100 : -1; i >= 0; i--) {
			if (perform(t, t->call) >= 0)
				succeeded |= 1u << t->call;
			else if (errno == EFAULT)
				err(1, "call %d on %s", t->call, path);
			else
				refused(t->call, errno);
			if (changed && dice(t, 2))
				break;
		}
		if (t == threads)
			changed = true;
		pthread_barrier_wait(&barrier);
		if (t == threads && succeeded == (1u << CALLS) - 1) {
			succeeded = 0;
			putchar('.');
			fflush(stdout);
		}
	}
	return NULL;
}

static void equip(struct thread *t)
{
	t->ring = syscall(__NR_io_uring_setup, RING, &t->params);
	if (t->ring < 0 || pipe2(t->pipe, O_NONBLOCK) || syscall(__NR_io_setup, 8, &t->aio))
		err(1, "io_uring, pipe or aio");
	t->rings = mmap(NULL, t->params.sq_off.array + RING * sizeof(__u32), PROT_READ | PROT_WRITE,
			MAP_SHARED, t->ring, IORING_OFF_SQ_RING);
	t->sqes = mmap(NULL, RING * sizeof(*t->sqes), PROT_READ | PROT_WRITE, MAP_SHARED, t->ring,
		       IORING_OFF_SQES);
	if (t->rings == MAP_FAILED || t->sqes == MAP_FAILED)
		err(1, "mmap");
}

static void interrupted(int number)
{
}

/*
 * On a slow machine, a call that waits for the disk or for other brokers would never come to its end
 * between two signals. So it gets few of them until it has succeeded. Reads may wait for ever.
 */
static bool spared(enum call call)
{
	return !(succeeded & 1u << call) && call != READ && call != SPLICE && call != AIO &&
	       call != URING && call != NEXT && rand() % 1024;
}

/* For the report of a round without progress */
static void tell_missing(void)
{
	for (enum call call = 0; call < CALLS; call++)
		if (!(succeeded & 1u << call))
			fprintf(stderr, "%s: call %d has yet to succeed: %s\n", devices, call,
				strerror(refusals[call]));
}

int main(int argc, char **argv)
{
	if (argc != 4)
		errx(2, "usage: opens DEVICES SEED BATCH");
	devices = argv[1];
	batch_len = read(open(argv[3], O_RDONLY), batch, sizeof(batch));
	if (batch_len <= 0)
		err(1, "%s", argv[3]);
	device = open("/dev/null", O_RDONLY);
	txn = dup(device);
	for (size_t i = 0; i < ARRAY_SIZE(members); i++)
		members[i] = dup(device);
	sigaction(SIGUSR1, &(struct sigaction) { .sa_handler = interrupted }, NULL);
	pthread_barrier_init(&barrier, NULL, THREADS);
	for (int i = 0; i < THREADS; i++) {
		threads[i].seed = strtoul(argv[2], NULL, 10) * THREADS + i;
		equip(&threads[i]);
	}
	for (int i = 0; i < THREADS; i++)
		if (pthread_create(&threads[i].id, NULL, race, &threads[i]))
			errx(1, "no thread");
	for (unsigned int n = 0; !poll(&(struct pollfd) { .events = POLLIN }, 1, 8); n++) {
		if (!spared(threads[n % THREADS].call))
			pthread_kill(threads[n % THREADS].id, SIGUSR1);
		if (n % 512 == 511)
			tell_missing();
	}
	return 0;
}
