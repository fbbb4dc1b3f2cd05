// SPDX-License-Identifier: GPL-2.0-only
/*
 * For the benchmark of backups:
 *
 *	kbroker-copy sha256|crc32c TO FROM...	the floor: read, checksum and write files, then sync
 *	kbroker-copy time WHAT COMMAND...	print its microseconds and its greatest resident KiB
 */
#include <err.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/crc32c.h>
#include <nettle/sha2.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "kbroker.h"

struct kb_state kb;

static int copy(bool sha256, const char *to, char **from)
{
	int out = open(to, O_WRONLY | O_CREAT | O_TRUNC, 0600);
	static uint8_t buf[1 << 20];
	struct sha256_ctx sha;
	uint32_t crc = 0;
	off_t done = 0;
	ssize_t n;

	sha256_init(&sha);
	for (; *from; from++) {
		int in = open(*from, O_RDONLY);

		while ((n = read(in, buf, sizeof(buf))) > 0) {
			if (sha256)
				sha256_update(&sha, n, buf);
			else
				crc = crc32c(crc, buf, n);
			if (write(out, buf, n) != n)
				err(1, "%s", to);
			/* The disk works while the loop goes on. */
			sync_file_range(out, done, n, SYNC_FILE_RANGE_WRITE);
			done += n;
		}
		if (n)
			err(1, "%s", *from);
		close(in);
	}
	if (fsync(out))
		err(1, "%s", to);
	return 0;
}

static int measure(const char *what, char **argv)
{
	int64_t began = kb_mono_ns();
	struct rusage usage;
	pid_t pid = fork();
	int status;

	if (!pid) {
		execvp(argv[0], argv);
		err(127, "%s", argv[0]);
	}
	if (wait4(pid, &status, 0, &usage) < 0 || status)
		errx(1, "%s has failed", argv[0]);
	printf("%s %" PRId64 "\n%s-kib %ld\n", what, (kb_mono_ns() - began) / 1000, what, usage.ru_maxrss);
	return 0;
}

int main(int argc, char **argv)
{
	if (argc < 4)
		errx(2, "usage: kbroker-copy sha256|crc32c TO FROM..., or kbroker-copy time WHAT COMMAND...");
	return strcmp(argv[1], "time") ? copy(!strcmp(argv[1], "sha256"), argv[2], argv + 3) :
	       measure(argv[2], argv + 3);
}
