// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Recognizes a node that runs from an old copy of its disks. generations.h describes the failure
 * and the invariants.
 *
 * Three numbers are compared: the generation in the broker's directory, the one in the daemon's
 * directory, and the highest one that this node is known to have reported. Suppose that the last is
 * 900. If both directories have 500, the whole node was restored: its logs are old, and its daemon
 * may have forgotten votes. If only the broker's directory has 500, the logs are old, but the
 * daemon may still vote. If only the daemon's directory has 500, this file draws no conclusion.
 */
#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "daemon.h"
#include "files.h"
#include "generation_files.h"
#include "generations.h"
#include "kbrokerd/raft/opener.h"
#include "kernel.h"

/* Interval at which the generation rises, and at which the known ones are stored */
#define STEP_MS		5000
/* Interval at which a failed read is repeated, and the attempts before the logs can count as old */
#define REREAD_MS	1000
#define READS_MIN	5

/* An element of KBD_A_GENERATIONS: a struct kbd_generation in network byte order */
struct entry {
	u32 id;
	u32 life;
	u64 value;
};

/**
 * struct job - a read or a write of the files, which runs in libuv's thread pool
 * @work: libuv's request
 * @conf: the daemon's settings
 * @known: the known generations to store, or those that were read
 * @own: the generation to store, or 0; after a read, that of the broker's directory
 * @of_daemon: after a read, the generation of the daemon's directory
 * @behind: as in &struct kbd_generations; stored and read with @own
 * @incarnation: the start of the broker for which the directory is read
 * @first: @own is the first generation since the broker has started
 * @err: result of the read or the write in the broker's directory
 * @daemon_err: result of the read in the daemon's directory
 */
struct job {
	uv_work_t work;
	const struct kbd_conf *conf;
	struct kbd_generation_list known;
	u64 own;
	u64 of_daemon;
	bool behind;
	u8 incarnation[KBD_UUID_SIZE];
	bool first;
	int err;
	int daemon_err;
};

/**
 * struct kbd_generations - the generations that this daemon knows
 * @daemon: the daemon that owns this state
 * @known: the generations of all nodes. This node's entry is what the others know of it
 * @of_logs: the generation in the broker's directory, or 0
 * @of_daemon: the generation in the daemon's directory, or 0
 * @incarnation: the start of the broker at which @of_logs was read
 * @failed_reads: number of reads in a row that have failed; 0 once they are given up
 * @read_ms: when the last read has ended
 * @assumed_old: the reads were given up, and the generation has not risen
 * @restored: both directories were older than the cluster knew, and the generation has not risen
 * @behind: the broker's directory was an old copy, and not all of its replicas have caught up yet
 * @announced: the log says that the broker's directory is an old copy
 * @unsaved: @known has changed since it was stored
 * @risen_ms: when the generation last rose; 0 if it has not in this run of the broker
 * @saved_ms: when @known was last stored
 * @urgent: @known is to be stored immediately
 * @busy: @job is running
 * @job: the current read or write of the files; only one runs at a time
 */
struct kbd_generations {
	struct kbd_daemon *daemon;
	struct kbd_generation_list known;
	u64 of_logs;
	u64 of_daemon;
	u8 incarnation[KBD_UUID_SIZE];
	unsigned int failed_reads;
	u64 read_ms;
	bool assumed_old;
	bool restored;
	bool behind;
	bool announced;
	bool unsaved;
	u64 risen_ms;
	u64 saved_ms;
	bool urgent;
	bool busy;
	struct job job;
};

static u64 now_ms(const struct kbd_generations *gens)
{
	return uv_now(&gens->daemon->loop);
}

static struct entry encode(const struct kbd_generation *gen)
{
	return (struct entry) { htobe32(gen->id), htobe32(gen->life), htobe64(gen->value) };
}

static struct entry encode_own(const struct kbd_generations *gens)
{
	const struct kbd_identity *self = &gens->daemon->conf.self;

	return encode(&(struct kbd_generation) { self->id, self->life, gens->of_logs });
}

/* ---- what is known ---- */

static struct kbd_generation *find(const struct kbd_generations *gens, s32 id)
{
	unsigned int i;

	for (i = 0; i < gens->known.count; i++)
		if (gens->known.node[i].id == id)
			return (struct kbd_generation *)&gens->known.node[i];
	return NULL;
}

/* In a full list, the entry with the lowest generation is replaced. */
static struct kbd_generation *add(struct kbd_generation_list *list)
{
	struct kbd_generation *oldest = list->node;
	unsigned int i;

	if (list->count < KBD_GENERATIONS_MAX)
		return &list->node[list->count++];
	for (i = 1; i < list->count; i++)
		if (list->node[i].value < oldest->value)
			oldest = &list->node[i];
	return oldest;
}

static u64 known_of_self(const struct kbd_generations *gens)
{
	const struct kbd_generation *known = find(gens, gens->daemon->conf.self.id);

	return known ? known->value : 0;
}

/*
 * Whether the cluster knows a later state of this very daemon than its disks have. That is unknown
 * if only the broker's directory has no generation: its disk may not be mounted, or the operator
 * has removed the file to recover the cluster from old copies.
 */
static bool is_behind(const struct kbd_generations *gens)
{
	const struct kbd_identity *self = &gens->daemon->conf.self;
	const struct kbd_generation *known = find(gens, self->id);
	bool only_logs_lack_one = !gens->of_logs && gens->of_daemon && !gens->failed_reads;

	return known && known->life == self->life && !only_logs_lack_one &&
	       known->value > MAX(gens->of_logs, gens->of_daemon);
}

static void learn(struct kbd_generations *gens, const struct kbd_generation *gen)
{
	struct kbd_generation *known = find(gens, gen->id);
	bool is_higher = !known || gen->value > known->value;
	bool now_binds = known && gen->value == known->value && gen->binding && !known->binding;

	if (!gen->value || gen->id < 0 || !(is_higher || now_binds))
		return;
	*(known ?: add(&gens->known)) = *gen;
	gens->unsaved = true;
	if (gen->id != gens->daemon->conf.self.id || !is_behind(gens))
		return;
	gens->restored = true;
	gens->urgent = true;
	gens->daemon->news = true;
}

static unsigned int count_voters(struct kbd_daemon *daemon)
{
	struct kbd_raft_member member;
	unsigned int voters = 0, at;

	for (at = 0; daemon->raft && kbd_raft_member(daemon->raft, at, &member); at++)
		voters += member.role == KBD_RAFT_VOTER;
	return voters;
}

/*
 * One or two voters have each stored every committed entry, and every election needs them all. A
 * forgotten promise does no harm there, and the other voter could not replace the member alone.
 */
static bool promises_bind(struct kbd_daemon *daemon)
{
	return count_voters(daemon) > 2;
}

/* ---- verdicts ---- */

bool kbd_generations_must_rejoin(const struct kbd_generations *gens)
{
	struct kbd_daemon *daemon = gens->daemon;

	/* A copy that is the only voter may have run on by itself, which outcast.c finds out. */
	return daemon->raft && is_behind(gens) && find(gens, daemon->conf.self.id)->binding &&
	       !kbd_raft_votes_alone(daemon->raft);
}

/* A directory without a generation is new, or has lost the file; unless the daemon's is old too. */
static bool logs_are_old(const struct kbd_generations *gens)
{
	if (gens->assumed_old)
		return true;
	if (!gens->of_logs)
		return gens->restored;
	return gens->of_logs < MAX(gens->of_daemon, known_of_self(gens));
}

static void start_job(struct kbd_generations *gens, uv_work_cb run, uv_after_work_cb done)
{
	assert(!gens->busy);
	gens->busy = true;
	if (uv_queue_work(&gens->daemon->loop, &gens->job.work, run, done))
		abort();
}

static void read_files(uv_work_t *work)
{
	struct job *job = &((struct kbd_generations *)work->data)->job;

	job->err = kbd_generation_read_logs(job->conf, &job->own, &job->behind, &job->known);
	job->daemon_err = kbd_generation_read_daemon(job->conf, &job->of_daemon);
}

static void report_failed_read(const struct job *job)
{
	kbd_log_rarely("cannot read %s/%s (%s), so this node may be an old copy: %s",
		       job->err ? kbd_conf_promises_dir(job->conf) : job->conf->dir,
		       job->err ? KBD_PROMISE_LOG_FILE : KBD_GENERATION_FILE,
		       strerror(-(job->err ?: job->daemon_err)), "see OLD COPIES in kbrokerd(8)");
}

static void files_read(uv_work_t *work, int status)
{
	struct kbd_generations *gens = work->data;
	unsigned int i;

	(void)status;
	gens->busy = false;
	gens->read_ms = now_ms(gens);
	gens->failed_reads = gens->job.err || gens->job.daemon_err ? gens->failed_reads + 1 : 0;
	if (gens->failed_reads)
		report_failed_read(&gens->job);
	gens->assumed_old = false;
	gens->of_logs = gens->job.own;
	gens->of_daemon = MAX(gens->of_daemon, gens->job.of_daemon);
	gens->behind = gens->job.behind;
	gens->risen_ms = 0;
	gens->announced = false;
	memcpy(gens->incarnation, gens->job.incarnation, KBD_UUID_SIZE);
	for (i = 0; i < gens->job.known.count; i++)
		learn(gens, &gens->job.known.node[i]);
	gens->daemon->news = true;
}

/* Whether each partition with a replica on this node has an in-sync replica on another one */
static bool is_dispensable(struct kbd_daemon *daemon)
{
	const struct kbd_state *state = kbd_controller_state(daemon->ctl);
	const struct kbd_partition *part;
	s32 self = daemon->conf.self.id;
	const char *address;
	unsigned int t, p;

	if (!daemon->raft || !kbd_daemon_is_usable(daemon) ||
	    kbd_raft_leader(daemon->raft, &address) < 0)
		return false;
	for (t = 0; t < state->topics; t++) {
		for (p = 0; p < state->by_name[t]->partitions; p++) {
			part = &state->by_name[t]->partition[p];
			if (kbd_set_has(&part->replicas, self) &&
			    part->isr.count == kbd_set_has(&part->isr, self))
				return false;
		}
	}
	return true;
}

/* A file may stay unreadable. Logs that count as old cost only the time in which they catch up. */
static void read_again(struct kbd_generations *gens)
{
	if (gens->busy || now_ms(gens) - gens->read_ms < REREAD_MS)
		return;
	if (gens->failed_reads < READS_MIN || !is_dispensable(gens->daemon)) {
		start_job(gens, read_files, files_read);
		return;
	}
	gens->failed_reads = 0;
	gens->assumed_old = true;
	gens->daemon->news = true;
}

int kbd_generations_judge(struct kbd_generations *gens, struct kbd_kernel *kernel)
{
	/* The directory may have been replaced while the broker was stopped. */
	if (memcmp(gens->incarnation, kernel->incarnation, KBD_UUID_SIZE)) {
		if (!gens->busy) {
			memcpy(gens->job.incarnation, kernel->incarnation, KBD_UUID_SIZE);
			start_job(gens, read_files, files_read);
		}
		return -EAGAIN;
	}
	if (gens->failed_reads)
		return -EAGAIN;
	kernel->outdated = logs_are_old(gens);
	gens->behind |= kernel->outdated;
	kernel->restored = gens->behind;
	if (kernel->outdated && !gens->announced && gens->assumed_old)
		kbd_log("the broker's directory may be an old copy, so its replicas must catch up");
	else if (kernel->outdated && !gens->announced)
		kbd_log("the broker's directory is an old copy, so its replicas must catch up before they can lead");
	gens->announced = kernel->outdated;
	return 0;
}

/* ---- storing ---- */

static void write_files(uv_work_t *work)
{
	struct job *job = &((struct kbd_generations *)work->data)->job;

	job->err = kbd_generation_write_logs(job->conf, job->own, job->behind, &job->known);
	/* If this fails, the daemon's directory merely vouches for less. */
	if (!job->err && job->own)
		kbd_generation_write_daemon(job->conf, job->own);
}

static void publish(struct kbd_generations *gens)
{
	struct entry own = encode_own(gens);
	struct kbd_buf buf = { 0 };

	kbd_begin(&buf, KBD_GENERATION);
	kbd_put(&buf, KBD_A_GENERATIONS, &own, sizeof(own));
	kbd_calls_send(gens->daemon, buf.data, buf.len);
	kbd_buf_free(&buf);
}

/* The promise log and the probe of the disk report a directory that cannot be written. */
static void files_written(uv_work_t *work, int status)
{
	struct kbd_generations *gens = work->data;

	(void)status;
	gens->busy = false;
	gens->daemon->news = true;
	if (gens->job.err || !gens->job.own)
		return;
	gens->of_logs = gens->job.own;
	gens->of_daemon = gens->job.own;
	gens->restored = false;
	gens->assumed_old = false;
	if (gens->job.first && !gens->daemon->stopping)
		publish(gens);
}

static void store(struct kbd_generations *gens, u64 own)
{
	/* A new generation would erase the evidence that this daemon must not vote. */
	assert(!own || !kbd_generations_must_rejoin(gens));
	gens->job.known = gens->known;
	gens->job.own = own;
	gens->job.behind = gens->behind;
	gens->unsaved = false;
	gens->urgent = false;
	gens->saved_ms = now_ms(gens);
	start_job(gens, write_files, files_written);
}

/* Whether the controller knows all that the present generation says about the broker */
static bool broker_is_settled(struct kbd_generations *gens)
{
	struct kbd_daemon *daemon = gens->daemon;
	struct kbd_kernel kernel;

	if (!daemon->session)
		return true;
	if (kbd_kernel_look(daemon->kernel, &kernel) || kbd_generations_judge(gens, &kernel))
		return false;
	/* If it rose in another directory, the broker's own would later look like an old copy. */
	if (kernel.moved) {
		kbd_log_rarely("the broker does not run in %s, so an old copy will not be detected; "
			       "correct broker.dir in daemon.conf",
			       daemon->conf.broker_dir);
		return false;
	}
	return kbd_session_has_registered(daemon->session, &kernel);
}

static bool has_caught_up(const struct kbd_generations *gens)
{
	const struct kbd_state *state = kbd_controller_state(gens->daemon->ctl);
	s32 self = gens->daemon->conf.self.id;
	const struct kbd_partition *part;
	unsigned int t, p;

	for (t = 0; t < state->topics; t++) {
		for (p = 0; p < state->by_name[t]->partitions; p++) {
			part = &state->by_name[t]->partition[p];
			if (kbd_set_has(&part->replicas, self) && !kbd_set_has(&part->isr, self))
				return false;
		}
	}
	return true;
}

/*
 * Stores the next generation if it is due. The new one exceeds all three known numbers, so it
 * erases the evidence that a directory is an old copy. It therefore waits until the daemon no
 * longer has to join again, and the controller has the broker's registration, which reports old
 * logs.
 */
static void rise(struct kbd_generations *gens)
{
	u64 last = MAX(MAX(gens->of_logs, gens->of_daemon), known_of_self(gens));
	bool is_due = !gens->risen_ms || now_ms(gens) - gens->risen_ms >= STEP_MS;
	struct timespec wall;

	if (gens->busy || gens->failed_reads || !is_due || !gens->daemon->raft ||
	    kbd_generations_must_rejoin(gens) || !broker_is_settled(gens))
		return;
	clock_gettime(CLOCK_REALTIME, &wall);
	gens->job.first = !gens->risen_ms;
	/* At the first rise, the state may still have the broker in the ISRs that it has left. */
	if (gens->behind && !gens->job.first && !logs_are_old(gens) && has_caught_up(gens))
		gens->behind = false;
	gens->risen_ms = now_ms(gens);
	store(gens, MAX(last + 1, (u64)wall.tv_sec * 1000 + wall.tv_nsec / 1000000));
}

void kbd_generations_tick(struct kbd_generations *gens)
{
	struct kbd_daemon *daemon = gens->daemon;
	const char *address;
	bool is_overdue;

	if (gens->failed_reads) {
		read_again(gens);
		return;
	}
	/*
	 * After a start, the Raft connections have brought what the cluster knows. Later the
	 * machine may have gone back to a snapshot of its memory, so only a fresh report lets the
	 * generation rise. Nobody could contradict the only voter.
	 */
	if (daemon->raft && kbd_daemon_is_usable(daemon) &&
	    kbd_raft_leader(daemon->raft, &address) >= 0 &&
	    (!gens->risen_ms || kbd_raft_votes_alone(daemon->raft)))
		rise(gens);
	/* As a rule the next rise stores the news, so wait for it. */
	is_overdue = now_ms(gens) - gens->saved_ms > STEP_MS * 3 / 2;
	if (gens->unsaved && !gens->busy && (gens->urgent || is_overdue))
		store(gens, 0);
}

/* ---- messages ---- */

void kbd_generations_recall(void *arg, s32 id, const char *address, struct kbd_generation *known)
{
	struct kbd_daemon *daemon = arg;
	const struct kbd_generation *found = find(daemon->generations, id);
	struct kbd_raft_member member;
	unsigned int at;

	if (!found)
		return;
	/* A daemon that answers at another member's address is an impostor, not an old copy. */
	for (at = 0; daemon->raft && kbd_raft_member(daemon->raft, at, &member); at++)
		if (member.id != id && !strcmp(member.address, address))
			return;
	*known = *found;
	known->binding = promises_bind(daemon);
}

void kbd_generations_told(struct kbd_generations *gens, const struct kbd_generation *known)
{
	learn(gens, known);
}

void kbd_generations_put(struct kbd_generations *gens, struct kbd_buf *buf)
{
	struct entry entries[1 + KBD_GENERATIONS_MAX] = { encode_own(gens) };
	unsigned int i;

	if (!kbd_daemon_is_usable(gens->daemon))
		return;
	for (i = 0; i < gens->known.count; i++)
		entries[1 + i] = encode(&gens->known.node[i]);
	kbd_put(buf, KBD_A_GENERATIONS, entries, (1 + i) * sizeof(*entries));
}

static void learn_all(struct kbd_generations *gens, const struct kbd_attr *list)
{
	s32 self = gens->daemon->conf.self.id;
	struct kbd_generation gen;
	struct entry entry;
	size_t at;

	for (at = 0; at + sizeof(entry) <= list->len; at += sizeof(entry)) {
		memcpy(&entry, list->data + at, sizeof(entry));
		gen.id = be32toh(entry.id);
		gen.life = be32toh(entry.life);
		gen.value = be64toh(entry.value);
		gen.binding = gen.id == self && promises_bind(gens->daemon);
		learn(gens, &gen);
	}
}

void kbd_generations_heard(struct kbd_generations *gens, const struct kbd_message *msg)
{
	if (!msg->attr[KBD_A_GENERATIONS].data)
		return;
	learn_all(gens, &msg->attr[KBD_A_GENERATIONS]);
	rise(gens);
}

void kbd_generations_applied(struct kbd_generations *gens, const void *entry, size_t len)
{
	struct kbd_message msg;
	char why[KBD_WHY_SIZE];

	if (((const u8 *)entry)[1] != KBD_GENERATION || kbd_decode(&msg, entry, len, why))
		return;
	learn_all(gens, &msg.attr[KBD_A_GENERATIONS]);
	gens->urgent |= gens->unsaved;
	gens->daemon->news = true;
}

struct kbd_generations *kbd_generations_new(struct kbd_daemon *daemon)
{
	struct kbd_generations *gens = calloc(1, sizeof(*gens));

	if (!gens)
		abort();
	gens->daemon = daemon;
	gens->job.conf = &daemon->conf;
	gens->job.work.data = gens;
	read_files(&gens->job.work);
	files_read(&gens->job.work, 0);
	gens->unsaved = false;
	gens->urgent = false;
	return gens;
}
