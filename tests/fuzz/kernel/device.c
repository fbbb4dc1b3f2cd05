// SPDX-License-Identifier: GPL-2.0-only
/* Opens, and all that can be done with them. A step in a slot without an open opens t/all. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <linux/kbroker.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "machine.h"
#include "tables.h"

#define BUFFER_SIZE	(VALUE_MAX * 3)
#define CGROUPS		ROOT "-cgroups"

static struct open {
	int fd;
	u32 format;
	bool mirror;
	/* The transaction that it has begun */
	int txn;
	/* Another process, and the call that it makes meanwhile */
	pid_t task;
	bool writes;
	char *bytes;
	size_t len;
	char stack[16384] __attribute__((aligned(16)));
} opens[SLOTS];

/* No page follows it. */
static char *buffer_end;
static aio_context_t aio;
static bool in_cgroup;

static long outcome(long result)
{
	if (result < 0)
		trace("  %m\n");
	else
		trace("  %ld\n", result);
	step->op->served |= result >= 0;
	return result;
}

static void drop(int *fd)
{
	if (*fd > 0)
		close(*fd);
	*fd = 0;
}

static const char *path_of_step(const char *preset)
{
	static char path[600];
	char on = ask_choice("on", "a b") && clustered ? 'b' : 'a';
	const char *node = ask_text("node", preset);

	snprintf(path, sizeof(path), ROOT "/dev-%c/%s", on, strstr(node, "..") ? "" : node);
	return path;
}

static void run_open(const void *unused)
{
	static const int modes[] = { O_RDWR, O_RDONLY, O_WRONLY };
	struct open *slot = &opens[step->slot];
	const char *path = path_of_step("t/all");
	int flags = modes[ask_choice("for", "both read write")] | (ask_number("blocking", "1") ? 0 : O_NONBLOCK) |
		    (ask_number("sync", "0") ? O_SYNC : 0);

	drop(&slot->fd);
	slot->format = KBROKER_FORMAT_LINES;
	slot->mirror = false;
	setfsuid(ask_choice("as", "root nobody") ? NOBODY : 0);
	slot->fd = outcome(open(path, flags));
	setfsuid(0);
	slot->fd = slot->fd < 0 ? 0 : slot->fd;
}

static int fd_of_step(void)
{
	if (!opens[step->slot].fd)
		perform("open %u", step->slot);
	return opens[step->slot].fd ?: -1;
}

static void run_close(const void *unused)
{
	drop(ask_choice("what", "open transaction") ? &opens[step->slot].txn : &opens[step->slot].fd);
	outcome(0);
}

static void run_look(const void *unused)
{
	const char *path = path_of_step("t");
	DIR *dir = opendir(path);
	struct stat status;

	outcome(stat(path, &status));
	while (dir && readdir(dir))
		;
	if (dir)
		closedir(dir);
}

static void run_cgroup(const void *unused)
{
	static const char *const lists[] = {
		CGROUPS "/cgroup.procs", CGROUPS "/a/cgroup.procs", CGROUPS "/a/b/cgroup.procs"
	};
	unsigned int which = ask_choice("path", "/ /a /a/b");
	int fd = open(lists[which], O_WRONLY);

	in_cgroup = which;
	outcome(write(fd, "0", 1));
	drop(&fd);
}

/* ---- reading and writing ---- */

enum way { PLAIN, VECTOR, NOWAIT, POSITIONED, SPLICE, AIO, TASK, VICTIM };

static long by_splice(int fd, bool writes, char *bytes, size_t len)
{
	int ends[2];
	long result;

	if (pipe2(ends, O_NONBLOCK))
		return -1;
	result = !writes ? splice(fd, NULL, ends[1], NULL, len, 0) :
		 write(ends[1], bytes, len) < 0 ? -1 : splice(ends[0], NULL, fd, NULL, len, 0);
	close(ends[0]);
	close(ends[1]);
	return result;
}

static long by_aio(int fd, bool writes, char *bytes, size_t len)
{
	struct iocb request = {
		.aio_lio_opcode = writes ? IOCB_CMD_PWRITE : IOCB_CMD_PREAD,
		.aio_fildes = fd, .aio_buf = (uintptr_t)bytes, .aio_nbytes = len,
	};

	if (!aio && syscall(SYS_io_setup, 64, &aio))
		return -1;
	return syscall(SYS_io_submit, aio, 1, &(struct iocb *) { &request });
}

static int task_main(void *data)
{
	const struct open *slot = data;

	syscall(slot->writes ? SYS_write : SYS_read, slot->fd, slot->bytes, slot->len);
	for (;;)
		syscall(SYS_ppoll, NULL, 0, NULL, NULL, 0);
	return 0;
}

static void kill_task(struct open *slot)
{
	if (slot->task > 0 && !kill(slot->task, SIGKILL))
		while (waitpid(slot->task, NULL, 0) < 0 && errno == EINTR)
			;
	slot->task = 0;
}

/* A task's call may wait while the next steps run. A victim has descriptors of its own, and is killed at once. */
static long by_task(bool victim, bool writes, char *bytes, size_t len)
{
	struct open *slot = &opens[step->slot];

	kill_task(slot);
	slot->writes = writes;
	slot->bytes = bytes;
	slot->len = len;
	slot->task = clone(task_main, slot->stack + sizeof(slot->stack),
			   CLONE_VM | SIGCHLD | (victim ? 0 : CLONE_FILES), slot);
	if (slot->task < 0)
		return -1;
	settle(500);
	if (victim)
		kill_task(slot);
	return len;
}

/* The last "missing" bytes of the buffer are not mapped. */
static void transfer(bool writes, struct kbr_str data)
{
	enum way way = ask_choice("by", "call vector nowait position splice aio task victim");
	size_t len = data.len > 0 ? data.len : 0, missing = ask_range("missing", "0", 0, len);
	char *bytes = buffer_end - len + missing;
	struct iovec parts[] = { { bytes, len / 3 }, { bytes + len / 3, 0 }, { bytes + len / 3, len - len / 3 } };
	int fd = fd_of_step();
	long result;

	if (writes && len)
		memcpy(bytes, data.at, len - missing);
	if (fd < 0)
		result = -1;
	else if (way == SPLICE)
		result = by_splice(fd, writes, bytes, len);
	else if (way == AIO)
		result = by_aio(fd, writes, bytes, len);
	else if (way == TASK || way == VICTIM)
		result = by_task(way == VICTIM, writes, bytes, len);
	else if (way == PLAIN)
		result = writes ? write(fd, bytes, len) : read(fd, bytes, len);
	else
		result = (writes ? pwritev2 : preadv2)(fd, parts, 3, way == POSITIONED ? 1 : -1,
						       way == NOWAIT ? RWF_NOWAIT : 0);
	rules_count(writes ? len : result > 0 ? result : 0);
	outcome(result);
}

static void run_write(const void *unused)
{
	unsigned int format = ask_choice("as", "its-format lines record batch");
	struct kbroker_position position = { .partition = -1 };
	int fd = fd_of_step();

	if (opens[step->slot].mirror)
		ioctl(fd, KBROKER_IOC_GET_POSITION, &position);
	format = format ? format - 1 : opens[step->slot].format;
	transfer(true, format == KBROKER_FORMAT_LINES ? ask_str("text", "line%\\x0a") :
		       format == KBROKER_FORMAT_RECORD ? build_record() : build_batches(false, position.log_end));
}

/* A worker's answer in words (J19), in so many pieces */
static void run_say(const void *unused)
{
	static const char *const parts[][2] = {
		{ "verb", "accept" }, { "job", "" }, { "time", "" }, { "reason", "" }, { "end", "\\x0a" },
	};
	s64 pieces = ask_range("pieces", "1", 1, 8);
	struct kbr_wire_writer w;
	struct kbr_str word;

	kbr_wire_writer_init(&w, VALUE_MAX, false);
	for (unsigned int i = 0; i < COUNT_OF(parts); i++) {
		word = ask_str(parts[i][0], parts[i][1]);
		if (word.len <= 0)
			continue;
		if (i)
			kbr_put_s8(&w, ' ');
		kbr_put_raw(&w, word.at, word.len);
	}
	for (s64 i = 0, at = 0, end; w.len && i < pieces; i++, at = end) {
		end = w.len * (i + 1) / pieces;
		transfer(true, (struct kbr_str) { (char *)w.buf + at, end - at });
	}
	kbr_wire_writer_free(&w);
}

/* The file in /proc that names a worker's jobs */
static void run_fdinfo(const void *unused)
{
	char path[40], text[4096];
	int fd;

	sprintf(path, "/proc/self/fdinfo/%d", fd_of_step());
	fd = open(path, O_RDONLY);
	outcome(read(fd, text, sizeof(text)));
	drop(&fd);
}

static void run_read(const void *unused)
{
	transfer(false, (struct kbr_str) { NULL, ask_range("bytes", "4096", 0, VALUE_MAX) });
}

static void run_seek(const void *unused)
{
	outcome(lseek(fd_of_step(), ask_number("offset", "0"), ask_choice("from", "set current end data hole")));
}

static void run_fsync(const void *unused)
{
	outcome(fsync(fd_of_step()));
}

static void run_poll(const void *unused)
{
	int txn = opens[step->slot].txn;
	struct pollfd fds[] = { { fd_of_step(), ask_number("events", "5") }, { txn ?: -1, POLLIN } };

	outcome(poll(fds, 2, ask_range("ms", "0", 0, 100)));
}

static void run_blocking(const void *unused)
{
	outcome(fcntl(fd_of_step(), F_SETFL, ask_number("on", "0") ? 0 : O_NONBLOCK));
}

/* ---- ioctls: one without a function here does not compile ---- */

static long call(int fd, unsigned long command, void *argument)
{
	unsigned int damage = ask_choice("damage", "none pointer size");

	return outcome(ioctl(fd, damage == 2 ? command + (8 << _IOC_SIZESHIFT) : command,
			     damage == 1 ? buffer_end - 2 : argument));
}

#define IOCTL(name, type, ...) \
	static void run_##name(const void *unused) \
	{ \
		call(fd_of_step(), KBROKER_IOC_##name, &(type) { __VA_ARGS__ }); \
	}
#define FLAGS	.flags = ask_number("flags", "0")
#define JOB	.offset = ask_number("offset", "0"), .partition = ask_number("partition", "-1")

IOCTL(SET_ACKS, __s32, ask_number("acks", "-1"))
IOCTL(GET_INFO, struct kbroker_info, .size = ask_range("size", "64", 0, sizeof(struct kbroker_info)))
IOCTL(GET_POSITION, struct kbroker_position, .partition = ask_number("partition", "0"))
IOCTL(SEEK_TIME, struct kbroker_seek_time, ask_number("timestamp", "0"), ask_number("partition", "0"), FLAGS)
IOCTL(NEXT, struct kbroker_next, 0)
IOCTL(LAST_WRITE, struct kbroker_result, 0)
IOCTL(SET_TARGET, struct kbroker_target, ask_number("partition", "0"), FLAGS)
IOCTL(COMMIT, int, 0)
IOCTL(GET_RETENTION, struct kbroker_retention, 0)
IOCTL(TXN_FAIL, int, 0)
IOCTL(TXN_REWIND, struct kbroker_rewind, JOB, FLAGS)
IOCTL(SET_MAX_POLL, __u64, ask_number("ms", "1000"))
IOCTL(GET_SHARE, struct kbroker_share, (uintptr_t)buffer_end - 64, ask_number("room", "16"), FLAGS)
IOCTL(SET_ISOLATION, __u32, ask_number("isolation", "0"))
IOCTL(GET_QUEUE, struct kbroker_queue, ask_number("partition", "0"))
IOCTL(SET_WORKER, struct kbroker_worker_mode, ask_number("jobs", "4"), FLAGS)
IOCTL(ACK, struct kbroker_ack, JOB, ask_number("type", "1"), ask_number("delay_ms", "0"), FLAGS)
IOCTL(TXN_JOIN, __s32, ask_choice("what", "transaction none open") == 1 ? -1 :
		       ask_choice("what", "transaction none open") ? fd_of_step() :
		       opens[ask_range("of", "0", 0, SLOTS - 1)].txn)

static void run_SET_FORMAT(const void *unused)
{
	u32 format = ask_number("format", "1");

	if (!call(fd_of_step(), KBROKER_IOC_SET_FORMAT, &format))
		opens[step->slot].format = format;
}

static void run_ANSWER(const void *unused)
{
	struct kbr_str reason = ask_str("reason", "null");
	struct kbroker_answer answer = {
		.ack = { JOB, ask_number("type", "1"), ask_number("delay_ms", "0") },
		.last = ask_number("last", "0"),
		.reason = (uintptr_t)reason.at,
		.reason_len = reason.len > 0 ? reason.len : 0,
		FLAGS,
	};

	call(fd_of_step(), KBROKER_IOC_ANSWER, &answer);
}

/* Each write has the same batches, for two partitions in turn. */
static void run_WRITE_ROUND(const void *unused)
{
	struct kbr_str batches = build_batches(false, 0);
	struct kbroker_write writes[4];
	struct iovec iov[12];
	u32 count = ask_range("writes", "2", 0, COUNT_OF(writes));
	u32 buffers = ask_range("buffers", "1", 0, COUNT_OF(iov));
	u32 first = ask_number("partition", "0");

	for (u32 i = 0; i < COUNT_OF(iov); i++)
		iov[i] = (struct iovec) { (void *)batches.at, batches.len > 0 ? batches.len : 0 };
	for (u32 i = 0; i < count; i++)
		writes[i] = (struct kbroker_write) {
			.iov = (uintptr_t)iov, .iov_count = buffers, .partition = first + i % 2,
		};
	rules_count(count * buffers * iov[0].iov_len);
	call(fd_of_step(), KBROKER_IOC_WRITE_ROUND,
	     &(struct kbroker_round) { (uintptr_t)writes, count, FLAGS });
}

static void run_SET_MIRROR(const void *unused)
{
	if (!call(fd_of_step(), KBROKER_IOC_SET_MIRROR, NULL))
		opens[step->slot].mirror = true;
}

static void run_JOIN_GROUP(const void *unused)
{
	struct kbr_str name = ask_str("group", "g");

	call(fd_of_step(), KBROKER_IOC_JOIN_GROUP, &(struct kbroker_group) { (uintptr_t)name.at, name.len, FLAGS });
}

static void run_TXN_BEGIN(const void *unused)
{
	int txn = call(fd_of_step(), KBROKER_IOC_TXN_BEGIN,
		       &(struct kbroker_txn) { ask_number("timeout_ms", "0"), FLAGS });

	if (txn <= 0)
		return;
	drop(&opens[step->slot].txn);
	opens[step->slot].txn = txn;
}

/* Also maps the page, and notes there how far the last read is consumed */
static void run_OPEN_PROGRESS(const void *unused)
{
	int fd = call(fd_of_step(), KBROKER_IOC_OPEN_PROGRESS, NULL);
	size_t len = ask_range("pages", "1", 1, 2) * getpagesize();
	struct kbroker_progress *page;

	if (fd <= 0)
		return;
	page = mmap(NULL, len, PROT_READ | PROT_WRITE, ask_number("private", "0") ? MAP_PRIVATE : MAP_SHARED, fd, 0);
	close(fd);
	if (page == MAP_FAILED)
		return;
	page->consumed = ask_number("consumed", "1");
	munmap(page, len);
}

static void run_TXN_COMMIT(const void *unused)
{
	call(opens[step->slot].txn ?: fd_of_step(), KBROKER_IOC_TXN_COMMIT, NULL);
}

static void run_TXN_ABORT(const void *unused)
{
	call(opens[step->slot].txn ?: fd_of_step(), KBROKER_IOC_TXN_ABORT, NULL);
}

#define ROW(name) { #name, run_##name },
static const struct {
	const char *name;
	void (*run)(const void *unused);
} ioctls[] = { IOCTLS(ROW) };

void device_init(void)
{
	char *buffer = mmap(NULL, BUFFER_SIZE + getpagesize(), PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1,
			    0);

	buffer_end = buffer + BUFFER_SIZE;
	mprotect(buffer_end, getpagesize(), PROT_NONE);
	mkdir(CGROUPS, 0755);
	mount("cgroups", CGROUPS, "cgroup2", 0, NULL);
	mkdir(CGROUPS "/a", 0755);
	mkdir(CGROUPS "/a/b", 0755);
	op_add("cgroup", run_cgroup, NULL, 2);
	op_add("open", run_open, NULL, 25);
	op_add("close", run_close, NULL, 8);
	op_add("look", run_look, NULL, 2);
	op_add("write", run_write, NULL, 30);
	op_add("say", run_say, NULL, 10);
	op_add("fdinfo", run_fdinfo, NULL, 1);
	op_add("read", run_read, NULL, 30);
	op_add("seek", run_seek, NULL, 5);
	op_add("fsync", run_fsync, NULL, 4);
	op_add("poll", run_poll, NULL, 5);
	op_add("blocking", run_blocking, NULL, 3);
	for (unsigned int i = 0; i < COUNT_OF(ioctls); i++)
		op_add(ioctls[i].name, ioctls[i].run, NULL, 5);
}

void device_end(void)
{
	for (unsigned int i = 0; i < SLOTS; i++) {
		kill_task(&opens[i]);
		drop(&opens[i].fd);
		drop(&opens[i].txn);
	}
	if (aio)
		syscall(SYS_io_destroy, aio);
	aio = 0;
	if (in_cgroup)
		perform("cgroup 0");
}
