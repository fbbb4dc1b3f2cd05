// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The step that counts the disks' flushes in each way in which the broker syncs: the segment of one partition, those
 * of two together, and the journal.
 */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <linux/kbroker.h>

#include "codec/journal.h"
#include "kernel/nl.h"
#include "selftest/selftest.h"

#define TOPIC		"flushes"
#define PARTITIONS	2
/* Of each kind of sync */
#define ROUNDS		12
#define TRIES		(20 * ROUNDS)
/* Bytes of a line. An append of more than 64 KiB neither uses the journal nor leads to one. */
#define LARGE		(65 * 1024)
#define SMALL		8

static void take_syncs(const struct kb_nl_msg *msg, void *syncs)
{
	*(uint64_t *)syncs = kb_attr_u64(msg->attrs[KBROKER_A_BROKER_SYNC_ROUNDS]);
}

static int count_syncs(struct kb_nl *nl, uint64_t *syncs)
{
	int err = kb_nl_call(nl, kb_nl_request(nl, KBROKER_CMD_BROKER_GET, NLM_F_DUMP), take_syncs, syncs);

	return err ? kb_nl_refused(nl, err, NULL, "cannot count the broker's syncs") : KB_OK;
}

/* The writes do not wait, so the first fsync() usually syncs them all. */
static int write_and_sync(const int *fds, int count, size_t len)
{
	static char line[LARGE];
	int i;

	memset(line, 'f', len - 1);
	line[len - 1] = '\n';
	for (i = 0; i < count; i++)
		if (write(fds[i], line, len) != (ssize_t)len)
			return kb_fail_errno(errno, "cannot write to topic " TOPIC);
	for (i = 0; i < count; i++)
		if (fsync(fds[i]))
			return kb_fail_errno(errno, "cannot sync topic " TOPIC);
	return KB_OK;
}

/* Measure syncs of @count partitions. A round with two syncs is dropped, since one flush would hide the other. */
static int measure(struct kb_fitness *fs, struct kb_nl *nl, const int *fds, int count, size_t len)
{
	uint64_t before = 0, after = 0;
	int tries, rounds = 0;
	int64_t began, took;

	for (tries = 0; tries < TRIES && rounds < ROUNDS; tries++) {
		began = kb_mono_ns();
		kb_fit_count(fs, KB_FIT_IGNORE);
		if (count_syncs(nl, &before) || write_and_sync(fds, count, len) || count_syncs(nl, &after))
			return KB_REFUSED;
		if (after != before + 1)
			continue;
		took = kb_mono_ns() - began;
		kb_fit_count(fs, len == SMALL ? KB_FIT_OVERWRITE : KB_FIT_ROUND);
		usleep((useconds_t)(took / 1000));
		kb_fit_count(fs, KB_FIT_PAUSE);
		rounds++;
	}
	if (rounds < ROUNDS)
		kb_fit_lower(fs, KB_FIT_UNKNOWN,
			     "could not be measured, because the broker's syncs could not be distinguished");
	return KB_OK;
}

/*
 * Make small syncs until partition 0 has a marker. The journal is complete by then, so the flushes of its creation
 * are not counted. A broker that gets none, as on a full disk, syncs small appends as it does large ones.
 */
static int join_journal(const struct kb_test_node *node, const int *fd)
{
	char *pattern = kb_asprintf("%s/" TOPIC "-0/" KBR_JOURNAL_PREFIX "*", node->logs);
	int tries, ret = KB_OK;
	bool joined = false;
	glob_t found;

	for (tries = 0; tries < TRIES && ret == KB_OK && !joined; tries++) {
		ret = write_and_sync(fd, 1, SMALL);
		joined = !glob(pattern, 0, NULL, &found);
		globfree(&found);
	}
	free(pattern);
	return ret;
}

static int open_partition(const struct kb_test_node *node, int partition, int *fd)
{
	char *path = kb_asprintf("%s/" TOPIC "/%d", node->devices, partition);
	int32_t acks = 0;
	int ret = KB_OK;

	*fd = open(path, O_WRONLY | O_CLOEXEC);
	if (*fd < 0 || ioctl(*fd, KBROKER_IOC_SET_ACKS, &acks))
		ret = kb_fail_errno(errno, "cannot open %s", path);
	free(path);
	return ret;
}

/** kb_test_flushes() - the step; what it finds is in @test->fs, and does not make it fail */
int kb_test_flushes(struct kb_test *test)
{
	const struct kb_test_node *node = test->nodes;
	int fds[PARTITIONS], i, ret;
	struct kb_nl nl;

	if (!kb_fit_needs_rounds(test->fs))
		return KB_OK;
	if (kb_test_command(test, node, "topic create " TOPIC " -p %d", PARTITIONS) || kb_nl_open(&nl))
		return KB_REFUSED;
	kb_test_doing(test, "counting the flushes of syncs");
	for (i = 0, ret = KB_OK; i < PARTITIONS && ret == KB_OK; i++)
		ret = open_partition(node, i, &fds[i]);
	/* The first sync also has the new files and directories. */
	ret = ret ?: write_and_sync(fds, PARTITIONS, LARGE) ?: measure(test->fs, &nl, fds, 1, LARGE) ?:
	      measure(test->fs, &nl, fds, PARTITIONS, LARGE) ?: join_journal(node, fds) ?:
	      measure(test->fs, &nl, fds, 1, SMALL);
	while (i--)
		close(fds[i]);
	kb_nl_close(&nl);
	return ret;
}
