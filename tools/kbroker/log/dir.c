// SPDX-License-Identifier: GPL-2.0-or-later
/* Reading the files of a partition directory; see dir.h. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <limits.h>
#include <stdckdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "kbroker.h"
#include "log/dir.h"
#include "log/meta.h"
#include "log/offsets.h"

/* "00000000000000004711.log" -> 4711; -1 if it is no such name */
static int64_t offset_of(const char *name, const char *suffix)
{
	int64_t val = 0;

	for (int i = 0; i < 20; i++)
		if (name[i] < '0' || name[i] > '9' || ckd_mul(&val, val, 10) ||
		    ckd_add(&val, val, name[i] - '0'))
			return -1;
	return strcmp(name + 20, suffix) ? -1 : val;
}

static void add_offset(int64_t **list, size_t *count, int64_t val)
{
	*list = kb_realloc(*list, (*count + 1) * sizeof(**list));
	(*list)[(*count)++] = val;
}

static int by_offset(const void *a, const void *b)
{
	int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;

	return x < y ? -1 : x > y;
}

static void sort(int64_t *list, size_t count)
{
	if (count)
		qsort(list, count, sizeof(*list), by_offset);
}

static bool has_suffix(const char *name, const char *suffix)
{
	size_t n = strlen(name), m = strlen(suffix);

	return n > m && !strcmp(name + n - m, suffix);
}

static void take_name(struct kb_logdir *dir, const char *name)
{
	int64_t off;

	off = offset_of(name, ".log");
	if (off >= 0)
		add_offset(&dir->segments, &dir->segments_count, off);
	off = offset_of(name, ".snapshot");
	if (off >= 0)
		add_offset(&dir->snapshots, &dir->snapshots_count, off);
	off = offset_of(name, ".index");
	if (off < 0)
		off = offset_of(name, ".timeindex");
	if (off < 0)
		off = offset_of(name, ".txnindex");
	if (off >= 0)
		add_offset(&dir->indexes, &dir->indexes_count, off);
	if (has_suffix(name, ".deleted") || has_suffix(name, ".cleaned") ||
	    has_suffix(name, ".swap") || has_suffix(name, ".tmp"))
		dir->leftovers++;
	dir->swapping |= has_suffix(name, ".log.swap");
	kb_markers_note(&dir->markers, name);
}

/* topic and partition from "<topic>-<n>" */
static void take_path(struct kb_logdir *dir, const char *path)
{
	char real[PATH_MAX], *slash, *dash, *end;
	long n;

	dir->path = kb_strdup(path);
	dir->partition = -1;
	if (!realpath(path, real))
		snprintf(real, sizeof(real), "%s", path);
	slash = strrchr(real, '/');
	dir->topic = kb_strdup(slash ? slash + 1 : real);
	dash = strrchr(dir->topic, '-');
	if (dash && dash > dir->topic && dash[1] >= '0' && dash[1] <= '9') {
		errno = 0;
		n = strtol(dash + 1, &end, 10);
		if (!*end && !errno && n <= INT32_MAX) {
			dir->partition = (int32_t)n;
			*dash = '\0';
		}
	}
}

static bool has_segment(const struct kb_logdir *dir, size_t sorted, int64_t base)
{
	return sorted && bsearch(&base, dir->segments, sorted, sizeof(base), by_offset);
}

/* A start creates the segments that have entries in the journal and no file. */
static void add_journalled(struct kb_logdir *dir, const char *top, uint64_t owner)
{
	size_t files = dir->segments_count;
	int64_t base = -1;

	dir->clean = kb_file_exists(top, KB_CLEAN_FILE);
	kb_markers_resolve(&dir->markers, dir->path, top, owner);
	if (dir->markers.journal->blind && !dir->markers.problem && dir->partition >= 0 &&
	    strcmp(dir->topic, KB_METADATA_TOPIC))
		dir->markers.problem = kb_asprintf("its journal in %s is missing", top);
	while ((base = kb_markers_next_segment(&dir->markers, base)) >= 0)
		if (!has_segment(dir, files, base))
			add_offset(&dir->segments, &dir->segments_count, base);
	sort(dir->segments, dir->segments_count);
}

/* Return: 0, or an errno with @dir empty. */
static int list_files(const char *path, struct kb_logdir *dir)
{
	DIR *d = opendir(path);
	struct dirent *ent;
	int err;

	memset(dir, 0, sizeof(*dir));
	if (!d)
		return errno;
	take_path(dir, path);
	errno = 0;
	while ((ent = readdir(d)))
		take_name(dir, ent->d_name);
	err = errno;
	closedir(d);
	if (err) {
		kb_logdir_release(dir);
		return err;
	}
	sort(dir->segments, dir->segments_count);
	sort(dir->snapshots, dir->snapshots_count);
	sort(dir->indexes, dir->indexes_count);
	return 0;
}

static int list_dir(const char *path, struct kb_logdir *dir)
{
	int err = list_files(path, dir);
	char *top, *name;
	uint8_t id[16];

	if (err)
		return err;
	top = realpath(path, NULL) ?: kb_strdup(path);
	name = kb_asprintf("%s-%d", dir->topic, dir->partition);
	add_journalled(dir, dirname(top),
		       kb_topic_id_read(path, id) ? kbr_journal_owner(id, name) : 0);
	free(name);
	free(top);
	return 0;
}

/**
 * kb_logdir_open_as() - like kb_logdir_open(), for a log whose topic is known
 * @top: the real path of the broker's directory
 * @owner: kbr_journal_owner() of the log, or 0
 * @absent: take the directory for empty
 */
int kb_logdir_open_as(const char *path, const char *top, uint64_t owner, bool absent,
		      struct kb_logdir *dir)
{
	int err = 0;

	memset(dir, 0, sizeof(*dir));
	if (absent)
		take_path(dir, path);
	else
		err = list_files(path, dir);
	if (err)
		return kb_fail(err, NULL, "cannot read directory %s: %s", path, strerror(err));
	add_journalled(dir, top, owner);
	return KB_OK;
}

/**
 * kb_logdir_open() - list a partition directory
 * @path: directory
 * @dir: result; release it with kb_logdir_release()
 *
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_logdir_open(const char *path, struct kb_logdir *dir)
{
	int err = list_dir(path, dir);

	return err ? kb_fail(err, NULL, "cannot read directory %s: %s", path, strerror(err)) : KB_OK;
}

/* The first offset of the segment whose file is @path; -1 if that has another name */
static int64_t base_of(const char *path)
{
	const char *slash = strrchr(path, '/');

	return offset_of(slash ? slash + 1 : path, ".log");
}

/** kb_logdir_open_around() - list the directory of the segment @path. @dir is empty if there is none to be read. */
void kb_logdir_open_around(const char *path, struct kb_logdir *dir)
{
	char *copy = kb_strdup(path);

	memset(dir, 0, sizeof(*dir));
	if (base_of(path) >= 0)
		list_dir(dirname(copy), dir);
	free(copy);
}

/** kb_logdir_has_segment() - is @path the name of one of its segments, with or without a file? */
bool kb_logdir_has_segment(const struct kb_logdir *dir, const char *path)
{
	return has_segment(dir, dir->segments_count, base_of(path));
}

/** kb_logdir_is_active() - is @path the last segment, of a broker that runs or has crashed? */
bool kb_logdir_is_active(const struct kb_logdir *dir, const char *path)
{
	return !dir->clean && dir->segments_count &&
	       dir->segments[dir->segments_count - 1] == base_of(path);
}

/* Does the log break off before the end that the journal requires? */
static bool falls_short(const struct kb_logdir *dir)
{
	const struct kb_markers *markers = &dir->markers;
	int64_t first = kb_markers_next_segment(markers, -1), end = 0;
	size_t i = dir->segments_count;
	struct kb_seg seg;
	char *path;

	if (!markers->required || (markers->count && !markers->journal->reader.damaged))
		return false;
	while (i) {
		end = dir->segments[--i];
		if (first < 0 || end <= first)
			break;
	}
	for (; i < dir->segments_count && end < markers->required && dir->segments[i] <= end; i++) {
		path = kb_logdir_file(dir, dir->segments[i], ".log");
		if (kb_seg_open(dir, path, &seg) == KB_OK) {
			while (kb_seg_next(&seg) > 0)
				end = kbr_batch_last_offset(&seg.batch) + 1;
			kb_seg_close(&seg);
		}
		free(path);
	}
	return end < markers->required;
}

/** kb_logdir_warn() - warn and return true if a start cannot restore the log from the journal */
bool kb_logdir_warn(const struct kb_logdir *dir)
{
	if (!dir->markers.problem && !falls_short(dir))
		return false;
	kb_warn_hint("copy journal.0 and journal.1 together with a partition's directory; "
		     "or run 'kbroker log check'",
		     "%s may lack acknowledged records: %s", dir->path,
		     dir->markers.problem ?: "the journal shows that it was longer");
	return true;
}

void kb_logdir_release(struct kb_logdir *dir)
{
	kb_markers_release(&dir->markers);
	free(dir->path);
	free(dir->topic);
	free(dir->segments);
	free(dir->snapshots);
	free(dir->indexes);
	memset(dir, 0, sizeof(*dir));
}

/**
 * kb_logdir_file() - path of one file of a segment
 * @dir: directory
 * @base: its offset
 * @suffix: ".log", ".index", ...
 *
 * Return: the path, to be freed.
 */
char *kb_logdir_file(const struct kb_logdir *dir, int64_t base, const char *suffix)
{
	return kb_asprintf("%s/%020" PRId64 "%s", dir->path, base, suffix);
}

/** kb_logdir_has() - does the file that kb_logdir_file() names exist? */
bool kb_logdir_has(const struct kb_logdir *dir, int64_t base, const char *suffix)
{
	char *path = kb_logdir_file(dir, base, suffix);
	bool has = access(path, F_OK) == 0;

	free(path);
	return has;
}

/**
 * kb_seg_open() - start reading the batches of a .log file
 * @dir: its directory, which must stay open until the walk ends; it may be empty
 * @path: file
 * @seg: walk; end it with kb_seg_close()
 *
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_seg_open(const struct kb_logdir *dir, const char *path, struct kb_seg *seg)
{
	struct stat st = { 0 };
	int err;

	*seg = (struct kb_seg){ .path = kb_strdup(path) };
	seg->fd = open(path, O_RDONLY | O_CLOEXEC);
	err = seg->fd < 0 ? errno : 0;
	kb_overlay_init(&seg->overlay, &dir->markers, base_of(path), seg->fd);
	if (!err && fstat(seg->fd, &st))
		err = errno;
	if (err && (err != ENOENT || !seg->overlay.count)) {
		kb_seg_close(seg);
		return kb_fail(err, NULL, "cannot read %s: %s", path, strerror(err));
	}
	posix_fadvise(seg->fd, 0, 0, POSIX_FADV_SEQUENTIAL);
	seg->size = st.st_size > seg->overlay.end ? st.st_size : seg->overlay.end;
	return KB_OK;
}

/** kb_seg_open_memory() - walk the @len bytes at @data, which must stay until the walk is closed */
void kb_seg_open_memory(const char *path, const void *data, size_t len, struct kb_seg *seg)
{
	*seg = (struct kb_seg) { .path = kb_strdup(path), .fd = -1, .memory = data, .size = (off_t)len };
}

void kb_seg_close(struct kb_seg *seg)
{
	if (seg->fd >= 0)
		close(seg->fd);
	kb_overlay_release(&seg->overlay);
	free(seg->path);
	free(seg->data);
}

/** kb_read_at() - read up to @len bytes at @pos. @fd -1 is an empty file. Return: how many are there; -1 with errno. */
ssize_t kb_read_at(int fd, void *buf, size_t len, off_t pos)
{
	size_t done = 0;

	while (fd >= 0 && done < len) {
		ssize_t n = pread(fd, (char *)buf + done, len - done, pos + (off_t)done);

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return -1;
		if (!n)
			break;
		done += (size_t)n;
	}
	return (ssize_t)done;
}

/* reads up to @len bytes at @pos; returns how many are there, -1 with seg->error */
ssize_t kb_seg_read(struct kb_seg *seg, void *buf, size_t len, off_t pos)
{
	ssize_t n;

	if (seg->memory) {
		len = (size_t)(seg->size - pos) < len ? (size_t)(seg->size - pos) : len;
		memcpy(buf, seg->memory + pos, len);
		return (ssize_t)len;
	}
	n = kb_overlay_read(&seg->overlay, seg->fd, buf, len, pos);
	if (n < 0)
		seg->error = errno;
	return n;
}

static bool only_zeros(struct kb_seg *seg, off_t pos)
{
	static const char zeros[4096];
	char buf[4096];
	ssize_t n;

	while ((n = kb_seg_read(seg, buf, sizeof(buf), pos)) > 0) {
		if (memcmp(buf, zeros, (size_t)n))
			return false;
		pos += n;
	}
	return n == 0;
}

/**
 * kb_seg_next() - read the next batch
 * @seg: walk
 *
 * The CRC is not checked here.
 * Return: 1 with @seg->batch and @seg->data; 0 at the end, which @seg->end
 * explains; -1 if the file can't be read (@seg->error).
 */
int kb_seg_next(struct kb_seg *seg)
{
	unsigned char head[KBR_BATCH_HEADER_LEN];
	ssize_t n;
	int ret;

	seg->pos = seg->next;
	if (seg->pos >= seg->size) {
		seg->end = KB_SEG_COMPLETE;
		return 0;
	}
	n = kb_seg_read(seg, head, sizeof(head), seg->pos);
	if (n < 0)
		return -1;
	ret = kbr_batch_decode(&seg->batch, head, (size_t)n);
	if (ret) {
		if (only_zeros(seg, seg->pos))
			seg->end = KB_SEG_ZEROS;
		else
			seg->end = ret == -ENODATA ? KB_SEG_CUT : KB_SEG_BAD;
		return seg->error ? -1 : 0;
	}
	if ((off_t)seg->batch.size > seg->size - seg->pos) {
		seg->end = KB_SEG_CUT;
		return 0;
	}
	if (seg->room < seg->batch.size) {
		seg->room = seg->batch.size + 65536;
		free(seg->data);
		seg->data = kb_alloc(seg->room);
	}
	n = kb_seg_read(seg, seg->data, seg->batch.size, seg->pos);
	if (n < 0)
		return -1;
	if ((size_t)n < seg->batch.size) {
		seg->end = KB_SEG_CUT;
		return 0;
	}
	seg->next = seg->pos + seg->batch.size;
	return 1;
}

/* for people */
const char *kb_seg_end_text(enum kb_seg_end end)
{
	static const char *const texts[] = {
		[KB_SEG_COMPLETE]	= "complete",
		[KB_SEG_ZEROS]		= "zero bytes up to the end of the file",
		[KB_SEG_CUT]		= "incomplete batch",
		[KB_SEG_BAD]		= "malformed batch",
	};

	return texts[end];
}

/* the words that programs know */
const char *kb_seg_end_json(enum kb_seg_end end)
{
	static const char *const words[] = {
		[KB_SEG_COMPLETE]	= "complete",
		[KB_SEG_ZEROS]		= "zero bytes to the end of the file",
		[KB_SEG_CUT]		= "a batch that is not all there",
		[KB_SEG_BAD]		= "bytes that are no batch",
	};

	return words[end];
}

/**
 * kb_file_read() - a whole small file
 * @path: file
 * @max: most bytes accepted
 * @len: result: its length
 *
 * Return: its bytes and a NUL, to be freed; NULL with errno set.
 */
char *kb_file_read(const char *path, size_t max, size_t *len)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	struct stat st;
	size_t done = 0;
	char *buf;

	if (fd < 0)
		return NULL;
	if (fstat(fd, &st) || !S_ISREG(st.st_mode) || st.st_size < 0 || (uint64_t)st.st_size > max) {
		close(fd);
		errno = EFBIG;
		return NULL;
	}
	buf = kb_alloc((size_t)st.st_size + 1);
	while (done < (size_t)st.st_size) {
		ssize_t n = read(fd, buf + done, (size_t)st.st_size - done);

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0) {
			int err = errno;

			free(buf);
			close(fd);
			errno = err;
			return NULL;
		}
		if (!n)
			break;
		done += (size_t)n;
	}
	close(fd);
	*len = done;
	return buf;
}

/** kb_file_read_in() - kb_file_read() of the file @name in @dir */
char *kb_file_read_in(const char *dir, const char *name, size_t *len)
{
	char *path = kb_asprintf("%s/%s", dir, name);
	char *text = kb_file_read(path, KB_SMALL_FILE_MAX, len);

	free(path);
	return text;
}

bool kb_file_exists(const char *dir, const char *name)
{
	char *path = kb_asprintf("%s/%s", dir, name);
	bool exists = access(path, F_OK) == 0;

	free(path);
	return exists;
}

/**
 * kb_be() - a signed big-endian integer
 * @p: first byte
 * @bytes: 2, 4 or 8
 */
int64_t kb_be(const void *p, unsigned int bytes)
{
	const unsigned char *b = p;
	uint64_t val = b[0] & 0x80 ? ~0ull : 0;
	unsigned int i;

	for (i = 0; i < bytes; i++)
		val = val << 8 | b[i];
	return (int64_t)val;
}

const char *kb_codec_name(enum kbr_codec codec)
{
	static const char *const names[] = { "none", "gzip", "snappy", "lz4", "zstd" };

	return (size_t)codec < ARRAY_SIZE(names) ? names[codec] : "unknown";
}
