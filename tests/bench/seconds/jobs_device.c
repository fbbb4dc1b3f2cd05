// SPDX-License-Identifier: GPL-2.0-only
/* Workers on the device of a queue, whose next read accepts their jobs. */
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/wait.h>
#include <unistd.h>

#include <linux/kbroker.h>

#include "jobs.h"

#define READ_BYTES	(256 << 10)
/* Time for a process to fall asleep before it is killed */
#define DOZE_US		2000

static pthread_barrier_t start;

static int open_queue(const struct kb_load *load)
{
	char *path = kb_asprintf("/dev/kbroker/%s/+%s", load->topic, load->topic);
	struct kbroker_worker_mode mode = { .jobs = load->batch_records };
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
static void *work(void *arg)
{
	struct kbroker_record *jobs = kb_alloc(READ_BYTES);
	struct jobs_run *run = arg;
	int fd = open_queue(&run->load);

	take(fd, jobs);
	pthread_barrier_wait(&start);
	pthread_barrier_wait(&start);
	while (__atomic_add_fetch(&run->done, take(fd, jobs), __ATOMIC_RELAXED) < run->limit)
		;
	must(!fsync(fd), "store the acknowledgements");
	pthread_barrier_wait(&start);
	/* The end of the program closes the device, outside of the measurement. */
	pause();
	return jobs;
}

void jobs_by_device(struct jobs_run *run)
{
	int64_t began, i;
	pthread_t thread;

	pthread_barrier_init(&start, NULL, run->load.clients + 1);
	for (i = 0; i < run->load.clients; i++)
		must(!pthread_create(&thread, NULL, work, run), "start a worker");
	pthread_barrier_wait(&start);
	began = kb_mono_ns();
	pthread_barrier_wait(&start);
	pthread_barrier_wait(&start);
	run->ns = kb_mono_ns() - began;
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
