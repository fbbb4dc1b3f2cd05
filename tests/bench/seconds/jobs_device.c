// SPDX-License-Identifier: GPL-2.0-only
/* Workers on the device of a queue, whose fsync() or next read accepts their jobs. */
#include <err.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <linux/kbroker.h>

#include "jobs.h"

#define READ_BYTES	(256 << 10)
/* Time for a process to fall asleep before it is killed */
#define DOZE_US		2000

/*
 * The workers are processes that share this. A user-mode kernel lets only one thread of a process run in user space at
 * a time, and the others spin on its mutex.
 */
struct crew {
	pthread_barrier_t start;
	int64_t done;
};

static int open_queue(const struct kb_load *load)
{
	char *path = kb_asprintf("/dev/kbroker/%s/+%s", load->topic, load->topic);
	struct kbroker_worker_mode mode = { load->batch_records, KBROKER_WORKER_READ_ACCEPTS };
	uint32_t format = KBROKER_FORMAT_RECORD;
	int fd = open(path, O_RDONLY);

	must(fd >= 0 && !ioctl(fd, KBROKER_IOC_SET_FORMAT, &format) && !ioctl(fd, KBROKER_IOC_SET_WORKER, &mode),
	     "open the queue");
	free(path);
	return fd;
}

/* Returns how many jobs it has read; they all have one size. */
static int64_t take(int fd, struct kbroker_record *jobs)
{
	ssize_t len = read(fd, jobs, READ_BYTES);

	must(len > 0, "take a job");
	return howmany(len, roundup(jobs->size, KBROKER_JOB_ALIGN));
}

/* A look at the clock is a system call in a user-mode kernel, so only the number of jobs ends the run. */
static void work(const struct jobs_run *run, struct crew *crew)
{
	struct kbroker_record *jobs = kb_alloc(READ_BYTES);
	int fd = open_queue(&run->load);
	int64_t held = take(fd, jobs);

	pthread_barrier_wait(&crew->start);
	pthread_barrier_wait(&crew->start);
	while (__atomic_add_fetch(&crew->done, held, __ATOMIC_RELAXED) < run->limit) {
		must(run->sync_once || !fsync(fd), "store the acknowledgements");
		held = take(fd, jobs);
	}
	must(!fsync(fd), "store the acknowledgements");
	pthread_barrier_wait(&crew->start);
	/* The end of the program closes the device, outside of the measurement. */
	for (;;)
		pause();
}

/* A worker has reported an error, so the others would wait for ever. */
static void give_up(int number)
{
	(void)number;
	_exit(1);
}

static void order_by_key(const char *group)
{
	char *command = kb_asprintf("kbroker group alter %s --config share.order.by.key=true >/dev/null", group);

	if (system(command))
		errx(1, "'%s' has failed", command);
	free(command);
}

void jobs_by_device(struct jobs_run *run)
{
	struct crew *crew = mmap(NULL, sizeof(*crew), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	pthread_barrierattr_t shared;
	int64_t began, i;
	pid_t pid;

	if (run->keys)
		order_by_key(run->load.topic);
	must(crew != MAP_FAILED, "share memory");
	pthread_barrierattr_init(&shared);
	pthread_barrierattr_setpshared(&shared, PTHREAD_PROCESS_SHARED);
	pthread_barrier_init(&crew->start, &shared, run->load.clients + 1);
	signal(SIGCHLD, give_up);
	for (i = 0; i < run->load.clients; i++) {
		pid = fork();
		must(pid >= 0, "start a worker");
		if (!pid) {
			prctl(PR_SET_PDEATHSIG, SIGKILL);
			work(run, crew);
		}
	}
	pthread_barrier_wait(&crew->start);
	began = kb_mono_ns();
	pthread_barrier_wait(&crew->start);
	pthread_barrier_wait(&crew->start);
	run->ns = kb_mono_ns() - began;
	run->done = crew->done;
	signal(SIGCHLD, SIG_DFL);
}

/* ---- a worker dies ---- */

/* ns from the SIGKILL of a child to a read of its job from @queue, or with -1 to the end of its pipe */
static int64_t time_kill(const struct kb_load *load, int queue, struct kbroker_record *job)
{
	int64_t ns;
	int ends[2];
	ssize_t len;
	pid_t pid;

	must(!pipe(ends), "make a pipe");
	pid = fork();
	must(pid >= 0, "fork");
	if (!pid) {
		if (queue >= 0)
			take(open_queue(load), job);
		must(write(ends[1], "", 1) == 1, "report");
		for (;;)
			pause();
	}
	close(ends[1]);
	must(read(ends[0], job, 1) == 1, "hear from the child");
	usleep(DOZE_US);
	ns = kb_mono_ns();
	kill(pid, SIGKILL);
	len = read(queue >= 0 ? queue : ends[0], job, READ_BYTES);
	ns = kb_mono_ns() - ns;
	must(queue >= 0 ? len > 0 && KBROKER_RECORD_ATTEMPT(job->flags) == 2 : !len, "take over");
	waitpid(pid, NULL, 0);
	close(ends[0]);
	return ns;
}

static int compare_times(const void *a, const void *b)
{
	const int64_t *x = a, *y = b;

	return (*x > *y) - (*x < *y);
}

static double median_us(int64_t *ns, size_t count)
{
	qsort(ns, count, sizeof(*ns), compare_times);
	return ns[count / 2] / 1e3;
}

void jobs_take_over(struct jobs_run *run)
{
	int64_t *queues = kb_alloc(2 * run->limit * sizeof(*queues)), *pipes = queues + run->limit, i;
	struct kbroker_record *job = kb_alloc(READ_BYTES);
	struct kb_client producer = { &run->load };
	int queue = open_queue(&run->load);

	must_ok(run->target.ops->open(&run->target, &producer));
	for (i = 0; i < run->limit; i++) {
		must(!run->target.ops->call(&producer), "add a job");
		queues[i] = time_kill(&run->load, queue, job);
		must(!fsync(queue), "accept the job");
		pipes[i] = time_kill(&run->load, -1, job);
	}
	printf("{\"queue_us\": %.1f, \"pipe_us\": %.1f}\n", median_us(queues, i), median_us(pipes, i));
	free(queues);
	free(job);
}
