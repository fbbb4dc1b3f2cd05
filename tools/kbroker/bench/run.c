// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The clients of a run; see run.h. They send the same prepared request again and again, so
 * that they take little of the processors, which they may share with the broker.
 */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

#include "bench/run.h"

#define PATIENCE_S	60
#define REPLY_MAX	(64u << 20)
/* How often a thread that waits looks whether the run was stopped, ns */
#define LOOK_NS		200000000

/**
 * struct lane - a client and its requests
 * @client: the client
 * @asked: requests that have begun
 * @began: when each of those in flight did, by its number
 * @unsent: bytes of them that the socket has not taken yet
 * @blocked: epoll watches for room in the socket
 * @in: replies that are not complete
 * @in_len: bytes of them
 * @in_size: room for them
 */
struct lane {
	struct kb_client client;
	uint64_t asked;
	int64_t *began;
	size_t unsent;
	bool blocked;
	uint8_t *in;
	size_t in_len;
	size_t in_size;
};

/**
 * struct pass - state shared by the threads
 * @ops: the target's
 * @load: the load
 * @gate: held for writing until all threads exist
 * @begin: when the first request is due, ns
 * @end: no request begins after this
 * @requests: how many a client may make
 * @failed: the first client that has failed
 */
struct pass {
	const struct kb_target_ops *ops;
	const struct kb_load *load;
	pthread_rwlock_t gate;
	int64_t begin;
	int64_t end;
	uint64_t requests;
	struct kb_client *_Atomic failed;
};

/**
 * struct worker - a thread
 * @thread: it
 * @pass: its work
 * @first: number of its first client
 * @lanes: its clients
 * @count: how many
 * @epoll: watches their sockets
 * @idle: a ring with a lane for each request that could begin
 * @begun: requests that have begun, and so entries taken from @idle
 * @done: requests that are complete
 * @last: when the last one was
 * @latency: their times
 */
struct worker {
	pthread_t thread;
	struct pass *pass;
	size_t first;
	struct lane *lanes;
	size_t count;
	int epoll;
	struct lane **idle;
	uint64_t begun;
	uint64_t done;
	int64_t last;
	struct kb_histogram latency;
};

/* Returns the time at which the worker's request number @n is due. At a fixed rate the clients take turns. */
static double due_of(const struct worker *w, uint64_t n)
{
	const struct kb_load *load = w->pass->load;
	uint64_t turn = n / w->count * (uint64_t)load->clients + w->first + n % w->count;

	return (double)w->pass->begin +
	       (double)turn * load->batch_records * KB_NS / (double)load->rate;
}

/* Returns the time at which the worker's next request is due, or -1 if the worker has no more. */
static int64_t next_due(const struct worker *w, int64_t now)
{
	const struct pass *pass = w->pass;
	double due = pass->load->rate ? due_of(w, w->begun) : (double)now;

	if (pass->failed || kb_interrupted() || w->begun / w->count >= pass->requests)
		return -1;
	/* However short a run is, it makes a request. */
	return (w->begun || w->first) && (now >= pass->end || due >= (double)pass->end) ? -1 : (int64_t)due;
}

/* The requests that a slow broker has kept from beginning have waited at least until now. */
static void count_overdue(struct worker *w)
{
	double now = (double)kb_mono_ns(), due;
	uint64_t n, step;

	for (n = w->begun; n / w->count < w->pass->requests; n += step) {
		due = due_of(w, n);
		if (due >= (double)w->pass->end || due > now)
			break;
		step = (n - w->begun) / 1000 + 1;
		kb_histogram_count(&w->latency, (uint64_t)(now - due), step);
	}
}

static struct timespec timespec_of(int64_t ns)
{
	return (struct timespec){ ns / KB_NS, ns % KB_NS };
}

static struct lane *call_all(struct worker *w)
{
	int64_t due, now = kb_mono_ns();
	struct timespec nap;

	while ((due = next_due(w, now)) >= 0) {
		if (due > now) {
			nap = timespec_of(due - now < LOOK_NS ? due - now : LOOK_NS);
			nanosleep(&nap, NULL);
			now = kb_mono_ns();
			continue;
		}
		w->begun++;
		if (w->pass->ops->call(&w->lanes->client))
			return w->lanes;
		now = kb_mono_ns();
		w->last = now;
		kb_histogram_count(&w->latency, (uint64_t)(now - due), 1);
	}
	return NULL;
}

static int send_some(struct worker *w, struct lane *lane)
{
	struct kb_client *client = &lane->client;
	struct epoll_event event = { .data.ptr = lane };

	while (lane->unsent) {
		size_t left = (lane->unsent - 1) % client->request_len + 1;
		ssize_t sent = kb_stream_send(client->fd, client->tls,
					      client->request + client->request_len - left, left);

		if (sent < 0 && errno == EAGAIN)
			break;
		if (sent < 0)
			return kb_client_fail(client, "cannot send: %m");
		lane->unsent -= (size_t)sent;
	}
	if (lane->blocked == !!lane->unsent)
		return 0;
	lane->blocked = lane->unsent;
	event.events = lane->blocked ? EPOLLIN | EPOLLOUT : EPOLLIN;
	return epoll_ctl(w->epoll, EPOLL_CTL_MOD, client->fd, &event) ? kb_client_fail(client, "epoll: %m") : 0;
}

static int receive_some(struct worker *w, struct lane *lane)
{
	uint64_t depth = (uint64_t)w->pass->load->in_flight, n = lane->client.answered;
	struct kb_client *client = &lane->client;
	size_t at = 0;
	ssize_t got;

	if (lane->in_len == lane->in_size) {
		if (lane->in_size >= REPLY_MAX)
			return kb_client_fail(client, "a reply is longer than %u MiB", REPLY_MAX >> 20);
		lane->in_size = lane->in_size ? lane->in_size * 4 : 16384;
		lane->in = kb_realloc(lane->in, lane->in_size);
	}
	got = kb_stream_receive(client->fd, client->tls, lane->in + lane->in_len,
				lane->in_size - lane->in_len);
	if (got < 0)
		return errno == EAGAIN ? 0 : kb_client_fail(client, "cannot receive: %m");
	if (!got)
		return kb_client_fail(client, "the broker has closed a connection");
	lane->in_len += (size_t)got;
	while ((got = w->pass->ops->take(client, lane->in + at, lane->in_len - at)) > 0)
		at += (size_t)got;
	if (got < 0)
		return -1;
	if (client->answered > lane->asked)
		return kb_client_fail(client, "there are more replies than requests");
	lane->in_len -= at;
	if (at)
		memmove(lane->in, lane->in + at, lane->in_len);
	for (w->last = kb_mono_ns(); n < client->answered; n++) {
		kb_histogram_count(&w->latency, (uint64_t)(w->last - lane->began[n % depth]), 1);
		w->idle[w->done++ % (w->count * depth)] = lane;
	}
	return kb_stream_pending(client->tls) ? receive_some(w, lane) : 0;
}

/* Wait for up to @ns, and serve the sockets; the lane that has failed, or NULL. */
static struct lane *serve(struct worker *w, int64_t ns)
{
	struct timespec timeout = timespec_of(ns < LOOK_NS ? ns : LOOK_NS);
	struct epoll_event events[64];
	int i, n = epoll_pwait2(w->epoll, events, ARRAY_SIZE(events), &timeout, NULL);

	if (n < 0 && errno != EINTR) {
		kb_client_fail(&w->lanes->client, "epoll: %m");
		return w->lanes;
	}
	for (i = 0; i < n; i++) {
		struct lane *lane = events[i].data.ptr;

		if ((events[i].events & ~EPOLLOUT && receive_some(w, lane)) ||
		    (events[i].events & EPOLLOUT && send_some(w, lane)))
			return lane;
	}
	return NULL;
}

static struct lane *send_all(struct worker *w)
{
	uint64_t depth = (uint64_t)w->pass->load->in_flight, slots = w->count * depth, i;
	struct lane *lane = NULL;

	for (i = 0; i < slots; i++)
		w->idle[i] = &w->lanes[i % w->count];
	while (!lane && !w->pass->failed && !kb_interrupted()) {
		int64_t now = kb_mono_ns(), due = next_due(w, now);
		bool room = w->begun - w->done < slots;

		if (due < 0 && w->begun == w->done)
			break;
		if (due >= 0 && due <= now && room) {
			if (w->begun == w->done)
				w->last = now;
			lane = w->idle[w->begun++ % slots];
			lane->began[lane->asked++ % depth] = due;
			lane->unsent += lane->client.request_len;
			if (!send_some(w, lane))
				lane = NULL;
		} else if (w->begun != w->done && now - w->last > (int64_t)PATIENCE_S * KB_NS) {
			lane = w->lanes;
			kb_client_fail(&lane->client, "no reply was received for %d seconds",
				       PATIENCE_S);
		} else {
			lane = serve(w, due >= 0 && room ? due - now : LOOK_NS);
		}
	}
	return lane;
}

static void *work(void *arg)
{
	struct kb_client *none = NULL;
	struct worker *w = arg;
	struct lane *failed;

	/* A request that is sent late counts as slow. */
	prctl(PR_SET_TIMERSLACK, 1);
	pthread_rwlock_rdlock(&w->pass->gate);
	pthread_rwlock_unlock(&w->pass->gate);
	failed = w->pass->ops->call ? call_all(w) : send_all(w);
	if (failed)
		atomic_compare_exchange_strong(&w->pass->failed, &none, &failed->client);
	else if (w->pass->load->rate)
		count_overdue(w);
	return NULL;
}

/* 0, or an errno; @w->epoll and @w->idle are to be released either way */
static int start_worker(struct worker *w)
{
	struct epoll_event event = { EPOLLIN };
	sigset_t all, old;
	size_t i;
	int err;

	w->epoll = -1;
	if (w->pass->ops->take) {
		w->idle = kb_alloc(w->count * (size_t)w->pass->load->in_flight * sizeof(*w->idle));
		w->epoll = epoll_create1(EPOLL_CLOEXEC);
		if (w->epoll < 0)
			return errno;
		for (i = 0; i < w->count; i++) {
			event.data.ptr = &w->lanes[i];
			if (fcntl(w->lanes[i].client.fd, F_SETFL, O_NONBLOCK) ||
			    epoll_ctl(w->epoll, EPOLL_CTL_ADD, w->lanes[i].client.fd, &event))
				return errno;
		}
	}
	/* The main thread handles the signals. */
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &old);
	err = pthread_create(&w->thread, NULL, work, w);
	pthread_sigmask(SIG_SETMASK, &old, NULL);
	return err;
}

static uint64_t records_of(const struct lane *lanes, size_t count)
{
	uint64_t records = 0;

	while (count--)
		records += lanes[count].client.records;
	return records;
}

/* Run the load for @ms, or until it has produced @bytes. */
static int run_pass(struct kb_target *target, const struct kb_load *load, struct lane *lanes,
		    int64_t ms, int64_t bytes, struct kb_run *run)
{
	struct pass pass = { target->ops, load, PTHREAD_RWLOCK_INITIALIZER, .requests = UINT64_MAX };
	size_t clients = (size_t)load->clients, started, i;
	size_t count = target->ops->call || load->threads > load->clients ? clients : (size_t)load->threads;
	struct worker *workers = kb_alloc(count * sizeof(*workers));
	uint64_t before = records_of(lanes, clients);
	int64_t last = 0;
	int err = 0;

	pthread_rwlock_wrlock(&pass.gate);
	for (i = 0; i < count && !err; i++) {
		workers[i].pass = &pass;
		workers[i].first = clients * i / count;
		workers[i].lanes = &lanes[workers[i].first];
		workers[i].count = clients * (i + 1) / count - workers[i].first;
		err = start_worker(&workers[i]);
	}
	started = i - !!err;
	if (!load->consume)
		pass.requests = (uint64_t)(bytes / load->clients) / load->batch_len ?: 1;
	if (err)
		pass.requests = 0;
	pass.begin = kb_run_begin(run);
	pass.end = pass.begin + ms * KB_NS_PER_MS;
	pthread_rwlock_unlock(&pass.gate);
	for (i = 0; i < started; i++) {
		pthread_join(workers[i].thread, NULL);
		kb_histogram_add(&run->latency, &workers[i].latency);
		run->requests += workers[i].begun;
		if (workers[i].last > last)
			last = workers[i].last;
	}
	kb_run_end(run);
	if (last > pass.begin)
		run->ns = last - pass.begin;
	run->produced = load->consume ? 0 : records_of(lanes, clients);
	run->records = records_of(lanes, clients) - before;
	/* At a fixed rate, the last request stands for the time until the next would be due. */
	if (load->rate && (double)run->ns < (double)run->records * KB_NS / (double)load->rate)
		run->ns = (int64_t)((double)run->records * KB_NS / (double)load->rate);
	for (i = 0; i < started + !!err; i++) {
		if (workers[i].epoll >= 0)
			close(workers[i].epoll);
		free(workers[i].idle);
	}
	free(workers);
	if (err)
		return kb_fail(err, "try fewer clients", "cannot start a thread for the clients: %s", strerror(err));
	if (pass.failed)
		return kb_fail(0, NULL, "%s: %s", target->name, pass.failed->failure);
	return KB_OK;
}

int kb_bench_run(struct kb_target *target, const struct kb_load *load, struct kb_run *run)
{
	struct lane *lanes = kb_alloc((size_t)load->clients * sizeof(*lanes));
	int ret = KB_OK;
	int64_t n;

	for (n = 0; n < load->clients && ret == KB_OK; n++) {
		lanes[n].client = (struct kb_client){ load, (int32_t)(n % load->partitions), -1 };
		lanes[n].began = kb_alloc((size_t)load->in_flight * sizeof(*lanes[n].began));
		ret = target->ops->open(target, &lanes[n].client);
	}
	if (ret == KB_OK && load->lead_in_ms)
		ret = run_pass(target, load, lanes, load->lead_in_ms,
			       load->max_bytes / KB_LEAD_IN_PARTS, run);
	if (ret == KB_OK) {
		kb_load_mark(load, "begin");
		ret = run_pass(target, load, lanes, load->duration_ms, load->max_bytes, run);
		kb_load_mark(load, "end");
	}
	while (n--) {
		kb_stream_close(lanes[n].client.fd, lanes[n].client.tls);
		free(lanes[n].client.request);
		free(lanes[n].began);
		free(lanes[n].in);
	}
	free(lanes);
	return ret;
}
