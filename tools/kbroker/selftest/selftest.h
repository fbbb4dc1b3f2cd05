/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * "kbroker selftest" has these processes:
 *
 *	the command	only waits, so that a signal to it or to its group can't prevent the cleaning up
 *	the keeper	starts the steps, watches their deadlines and the kernel's log, and prints
 *	the worker	runs the steps. It is the first process of a PID namespace, so all that it starts ends with it
 *	the cleaner	stops the brokers and removes the directory
 *
 * Only the last two change the file system or brokers, since either may hang. A step waits without a limit of its
 * own. Unless a comment says otherwise, functions return KB_OK or KB_REFUSED (reported).
 */
#ifndef KBROKER_TOOL_SELFTEST_H
#define KBROKER_TOOL_SELFTEST_H

#include <linux/kbroker_netlink.h>

#include "fitness/fitness.h"
#include "kbroker.h"

#define KB_TEST_NODES		3
#define KB_TEST_PARTITIONS	3
#define KB_TEST_TOPIC		"records"
#define KB_TEST_GROUP		"readers"
#define KB_TEST_PORT		9092
/* A node's address is this prefix plus its node.id. */
#define KB_TEST_NETWORK		"192.0.2."
/* The test's directory as the worker sees it: a short path, since daemons have sockets in it */
#define KB_TEST_DIR		"/run/selftest"
/* A broker's name is this prefix, the test's id, a dash and its node.id. */
#define KB_TEST_BROKER		"selftest-"
#define KB_TEST_STEPS_MAX	17
#define KB_TEST_LOG_MAX		40
#define KB_TEST_DOING_SIZE	400
/* A step's result besides KB_OK and KB_REFUSED; the step has reported the reason. */
#define KB_TEST_SKIPPED		3

/**
 * struct kb_test_node - the place of one broker
 * @id: its node.id, from 1
 * @netns: descriptor of its network namespace
 * @name: its name
 * @address: its address in the cluster
 * @device: name of the network devices that lead to it
 * @devices: directory where the worker mounts the broker's device files
 * @logs: its directory
 * @daemon: its daemon's directory
 */
struct kb_test_node {
	int id;
	int netns;
	char name[KBROKER_BROKER_NAME_MAX + 1];
	char address[24];
	char device[16];
	char devices[32];
	char logs[32];
	char daemon[32];
};

/**
 * struct kb_test_result - the result of a step
 * @step: its name
 * @status: KB_OK, KB_REFUSED or KB_TEST_SKIPPED
 * @ms: its duration
 * @message: the step's summary, or the reason why it did not pass
 */
struct kb_test_result {
	const char *step;
	int status;
	int64_t ms;
	char *message;
};

/**
 * struct kb_test - one run
 * @id: random text in the names of its brokers and its directory
 * @parent: parent of the test's directory
 * @timeout_ms: --timeout
 * @nodes: the first one also has the standalone broker
 * @doing: text in shared memory, for the message about a step that hangs
 * @fs: the judgement of the file system, in shared memory
 * @end: in the worker, the number of records that each partition must have
 * @consumed: in the worker, the number that the group has committed
 * @interrupted: a signal has ended a step
 * @cleaning: the steps are over
 * @complained: the kernel has reported a bug, or an error of the test's brokers
 * @kmsg: descriptor of the kernel's log, or a negative errno
 * @taint: the kernel's taint at the last look
 * @log: lines of the kernel's log to be shown
 * @log_count: lines in @log
 * @results: results of the steps that have ended
 * @result_count: number of @results
 */
struct kb_test {
	char id[9];
	char *parent;
	int64_t timeout_ms;
	struct kb_test_node nodes[KB_TEST_NODES];
	char *doing;
	struct kb_fitness *fs;
	int64_t end;
	int64_t consumed;
	bool interrupted;
	bool cleaning;
	bool complained;
	int kmsg;
	unsigned long taint;
	char *log[KB_TEST_LOG_MAX];
	size_t log_count;
	struct kb_test_result results[KB_TEST_STEPS_MAX];
	size_t result_count;
};

/**
 * struct kb_test_step - a row of the table of steps
 * @name: one word
 * @summary: the property that a pass demonstrates
 * @run: runs in the worker. If it is skipped, the later ones are, too
 */
struct kb_test_step {
	const char *name;
	const char *summary;
	int (*run)(struct kb_test *test);
};

/**
 * struct kb_test_partition - a partition of the test's topic as one broker lists it
 * @leader: node.id, or -1
 * @in_sync: number of replicas in sync
 * @segments: number of segments
 * @committed: high watermark
 * @end: end of the log
 */
struct kb_test_partition {
	int32_t leader;
	int in_sync;
	uint32_t segments;
	int64_t committed;
	int64_t end;
};

/* kernel_log.c */
void kb_test_log_open(struct kb_test *test);
char *kb_test_log_complaint(struct kb_test *test);

/* keeper.c */
const char *kb_test_word(int status);
int kb_test_supervise(struct kb_test *test, int (*conclude)(const struct kb_test *test));

/* network.c */
int kb_test_make_namespaces(struct kb_test *test);
int kb_test_enter(const struct kb_test_node *node);
int kb_test_loopback(const struct kb_test_node *node);
int kb_test_connect(const struct kb_test_node *a, const struct kb_test_node *b);

/* directory.c */
char *kb_test_dir(const struct kb_test *test);
int kb_test_setup(struct kb_test *test);
void kb_test_note_space(void);
int kb_test_clean(struct kb_test *test, int worker, bool keep);

/* node.c */
void kb_test_doing(struct kb_test *test, const char *fmt, ...) kb_printf(2, 3);
void kb_test_pause(void);
void kb_test_forget_output(void);
int kb_test_command(struct kb_test *test, const struct kb_test_node *node, const char *fmt, ...) kb_printf(3, 4);
int kb_test_start(struct kb_test *test, const struct kb_test_node *node, const char *host);
int kb_test_list(const struct kb_test_node *node, struct kb_test_partition parts[KB_TEST_PARTITIONS]);
int kb_test_create(struct kb_test *test, int replicas);
int kb_test_check_files(struct kb_test *test, const struct kb_test_node *node);

/* records.c; the functions that write move @test->end */
int kb_test_write_lines(struct kb_test *test, const struct kb_test_node *node, int count);
int kb_test_write_batches(struct kb_test *test, const struct kb_test_node *node);
int kb_test_write_damaged(struct kb_test *test, const struct kb_test_node *node);
int kb_test_write_torn(struct kb_test *test, const char *segment);
int kb_test_produce(struct kb_test *test);
int kb_test_read(struct kb_test *test, const struct kb_test_node *node);
int kb_test_read_group(struct kb_test *test, const struct kb_test_node *node);
int kb_test_fetch(struct kb_test *test);

/* steps.c; ended by an entry without name */
extern const struct kb_test_step kb_test_steps[];

/* step_flushes.c */
int kb_test_flushes(struct kb_test *test);

/* steps_cluster.c */
int kb_test_cluster(struct kb_test *test);
int kb_test_replicate(struct kb_test *test);
int kb_test_failover(struct kb_test *test);
int kb_test_compare(struct kb_test *test);

#endif /* KBROKER_TOOL_SELFTEST_H */
