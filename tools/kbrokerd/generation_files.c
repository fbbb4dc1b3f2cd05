// SPDX-License-Identifier: GPL-2.0-or-later
/* The files that hold generations; see generation_files.h. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "files.h"
#include "generation_files.h"
#include "kbrokerd/raft/opener.h"

#define LINE_SIZE	64
/* The checksum and the line feed end a line. */
#define TEXT_SIZE	(LINE_SIZE - 9)
#define OWN_AT		KBD_PROMISE_LOG_SIZE
#define KNOWN_AT	(OWN_AT + LINE_SIZE)

static void format_line(const struct kbd_conf *conf, const struct kbd_generation *gen,
			char line[LINE_SIZE + 1])
{
	u64 sum = kbd_checksum((u32)conf->self.id, conf->self.cluster, sizeof(conf->self.cluster));
	int len = snprintf(line, LINE_SIZE, "node %d %u %llu %d", gen->id, gen->life, gen->value,
			   gen->binding);

	memset(line + len, ' ', TEXT_SIZE - len);
	sprintf(line + TEXT_SIZE, "%08x\n", (u32)kbd_checksum(sum, line, TEXT_SIZE));
}

/* Returns 1, 0 if the line is missing, or a negative errno. Unless it is 1, @gen is all zeros. */
static int read_line(const struct kbd_conf *conf, int file, off_t at, struct kbd_generation *gen)
{
	char line[LINE_SIZE + 1] = "", expected[LINE_SIZE + 1];
	struct kbd_generation found = { 0 };
	int binding;

	*gen = found;
	if (TEMP_FAILURE_RETRY(pread(file, line, LINE_SIZE, at)) < 0)
		return -errno;
	if (sscanf(line, "node %11d %10u %20llu %1d", &found.id, &found.life, &found.value,
		   &binding) != 4)
		return 0;
	found.binding = binding;
	format_line(conf, &found, expected);
	if (strcmp(line, expected))
		return 0;
	*gen = found;
	return 1;
}

/* In a node's own line, the flag says that its logs are behind. */
static void format_own(const struct kbd_conf *conf, u64 value, bool flag, char line[LINE_SIZE + 1])
{
	const struct kbd_generation own = { .id = conf->self.id, .value = value, .binding = flag };

	format_line(conf, &own, line);
}

int kbd_generation_read_logs(const struct kbd_conf *conf, u64 *own, bool *behind,
			     struct kbd_generation_list *known)
{
	int file = kbd_opener_open(kbd_conf_promises_dir(conf), false), ret;
	struct kbd_generation gen;
	off_t at, end;

	*own = 0;
	*behind = false;
	known->count = 0;
	if (file < 0)
		return file == -ENOENT ? 0 : file;
	ret = read_line(conf, file, OWN_AT, &gen);
	*own = gen.value;
	*behind = gen.binding;
	end = lseek(file, 0, SEEK_END);
	end = MIN(end, KNOWN_AT + KBD_GENERATIONS_MAX * LINE_SIZE);
	for (at = KNOWN_AT; ret >= 0 && at < end; at += LINE_SIZE) {
		ret = read_line(conf, file, at, &known->node[known->count]);
		known->count += ret > 0;
	}
	close(file);
	return MIN(ret, 0);
}

int kbd_generation_write_logs(const struct kbd_conf *conf, u64 own, bool behind,
			      const struct kbd_generation_list *known)
{
	char lines[(1 + KBD_GENERATIONS_MAX) * LINE_SIZE + 1], *end = lines;
	unsigned int i;

	_Static_assert(sizeof(lines) <= KBD_OPENER_WRITE_MAX,
		       "the helper accepts all lines in one write");
	if (own) {
		format_own(conf, own, behind, end);
		end += LINE_SIZE;
	}
	for (i = 0; i < known->count; i++, end += LINE_SIZE)
		format_line(conf, &known->node[i], end);
	return kbd_opener_write(kbd_conf_promises_dir(conf), own ? OWN_AT : KNOWN_AT, lines,
				end - lines);
}

static int open_daemon(const struct kbd_conf *conf, int flags)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/" KBD_GENERATION_FILE, conf->dir);
	return open(path, flags | O_NOFOLLOW | O_CLOEXEC, 0600);
}

int kbd_generation_read_daemon(const struct kbd_conf *conf, u64 *own)
{
	int file = open_daemon(conf, O_RDONLY), ret;
	struct kbd_generation gen;

	*own = 0;
	if (file < 0)
		return errno == ENOENT ? 0 : -errno;
	ret = read_line(conf, file, 0, &gen);
	*own = gen.value;
	close(file);
	return MIN(ret, 0);
}

/* A power cut may lose a new file. That is harmless, because the broker's directory comes first. */
int kbd_generation_write_daemon(const struct kbd_conf *conf, u64 own)
{
	int file = open_daemon(conf, O_WRONLY | O_CREAT), err = 0;
	char line[LINE_SIZE + 1];

	if (file < 0)
		return -errno;
	format_own(conf, own, false, line);
	errno = ENOSPC;
	if (pwrite(file, line, LINE_SIZE, 0) != LINE_SIZE || fdatasync(file))
		err = -errno;
	close(file);
	return err;
}
