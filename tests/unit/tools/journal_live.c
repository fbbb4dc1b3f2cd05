// SPDX-License-Identifier: GPL-2.0-only
/*
 * journal_live DIR: the test plays a broker that writes the journal in DIR while the command reads it. It has
 * its own pread(), so that it can write between any two reads. DIR comes from "mklog.py --crashed".
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "kbroker.h"
#include "log/dir.h"

#define BLOCK	KBR_JOURNAL_BLOCK_MIN
#define SIZE	(8 * BLOCK)

#define require(condition) \
	((condition) ? (void)0 : (printf("line %d: %s\n", __LINE__, #condition), exit(1)))

struct kb_state kb;

static char whole[2][SIZE], state[2][SIZE];
static int fds[2];
/* The files get the bytes of @state before the read with this number. */
static int countdown;
static int reads;

static void store(void)
{
	require(pwrite(fds[0], state[0], SIZE, 0) == SIZE && pwrite(fds[1], state[1], SIZE, 0) == SIZE);
}

ssize_t pread(int fd, void *buf, size_t len, off_t pos)
{
	reads++;
	if (countdown && !--countdown)
		store();
	return syscall(SYS_pread64, fd, buf, len, pos);
}

/* The older lap, in file 1, has only its first round, and the newer one has none. */
static void be_early(void)
{
	memcpy(state, whole, sizeof(state));
	memset(state[0] + BLOCK, 0, SIZE - BLOCK);
	memset(state[1] + 2 * BLOCK, 0, SIZE - 2 * BLOCK);
}

static void be_whole(void)
{
	memcpy(state, whole, sizeof(state));
}

/* File 1 has the header of the next lap, and was cut behind it. */
static void be_late(void)
{
	memcpy(state, whole, sizeof(state));
	memset(state[1], 0, SIZE);
	kbr_journal_header_encode(&(struct kbr_journal_header){ (uint32_t)kb_be(whole[0] + 8, 4), BLOCK, 7, 77 },
				  state[1]);
}

/* The change from @before to @after is no damage, at whichever read it comes. Return: the most reads of a load. */
static int change(const char *dir, void (*before)(void), void (*after)(void))
{
	struct kb_journal *journal;
	int n, most = 0;

	for (n = 1, countdown = 0; !countdown; n++) {
		before();
		store();
		after();
		countdown = n;
		reads = 0;
		journal = kb_journal_load(dir);
		require(!journal->error && !journal->reader.damaged);
		kb_journal_put(journal);
		most = reads > most ? reads : most;
	}
	countdown = 0;
	return most;
}

/* Open the log, and count the reads of that. */
static void open_log(const char *path, struct kb_logdir *log)
{
	store();
	reads = 0;
	require(kb_logdir_open(path, log) == KB_OK);
}

int main(int argc, char **argv)
{
	struct kb_logdir log;
	struct kb_seg seg;
	int i, once;

	require(argc == 2 && !chdir(argv[1]));
	for (i = 0; i < 2; i++) {
		fds[i] = open(i ? "journal.1" : "journal.0", O_RDWR);
		require(read(fds[i], whole[i], SIZE) == SIZE);
	}
	/* Each change has to look like damage at least once, which takes a second reading. */
	once = change(".", be_whole, be_whole);
	require(change(".", be_early, be_whole) > once);
	require(change(".", be_whole, be_late) > once);

	memset(state, 0, sizeof(state));
	open_log("vectors-0", &log);
	require(log.markers.problem);
	kb_logdir_release(&log);
	/* A journal that is created meanwhile is found, and is then read once for all logs. */
	be_whole();
	open_log("vectors-0", &log);
	require(!log.markers.problem && reads);
	kb_logdir_release(&log);
	open_log("vectors-0", &log);
	require(!reads);

	/* Bytes that have taken the place of an entry do not get into a segment. */
	require(kb_seg_open(&log, "vectors-0/00000000000000000008.log", &seg) == KB_OK);
	memset(state, 0xff, sizeof(state));
	store();
	require(!kb_seg_next(&seg) && seg.end == KB_SEG_ZEROS);
	kb_seg_close(&seg);

	/* The entries of a log are void as soon as its marker is gone. */
	be_whole();
	store();
	require(!unlink("vectors-0/journal.0a0b0c0d00000002"));
	require(kb_seg_open(&log, "vectors-0/00000000000000000000.log", &seg) == KB_OK && !seg.overlay.count);
	kb_seg_close(&seg);
	kb_logdir_release(&log);
	puts("good");
	return 0;
}
