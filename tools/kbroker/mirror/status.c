// SPDX-License-Identifier: GPL-2.0-or-later
/* Reading the status of mirrors; see status.h. Nothing in a file is trusted: sizes, types and ranges are checked. */
#include <dirent.h>
#include <fcntl.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <jansson.h>

#include "kbroker.h"
#include "mirror/definition.h"
#include "mirror/status.h"

#define FILE_MAX	(32 << 20)
#define TEXT_MAX	1000
#define MIRRORS_MAX	1000
/* How often a file is opened again that was replaced while it was read */
#define TRIES		10

static const char *const states[] = {
	[KB_MIRROR_CONNECTING] = "connecting",
	[KB_MIRROR_UP] = "up",
	[KB_MIRROR_DOWN] = "down",
	[KB_MIRROR_STALLED] = "stalled",
	[KB_MIRROR_ENDED] = "not-running",
};

const char *kb_mirror_state_name(enum kb_mirror_state state)
{
	return states[state];
}

const char *kb_mirror_direction_name(enum kb_mirror_direction direction)
{
	return direction == KB_MIRROR_TO ? "to" : "from";
}

int64_t kb_mirror_part_lag(const struct kb_mirror_part *part)
{
	if (part->position < 0 || part->end < 0)
		return -1;
	return part->end > part->position ? part->end - part->position : 0;
}

static int64_t add(int64_t sum, int64_t more)
{
	if (more < 0)
		return sum;
	return __builtin_add_overflow(sum < 0 ? 0 : sum, more, &sum) ? INT64_MAX : sum;
}

struct kb_mirror_sum kb_mirror_sum(const struct kb_mirror_part *parts, size_t count)
{
	struct kb_mirror_sum sum = { .lag = -1, .lag_ms = -1 };
	bool unknown = false;
	size_t i;

	for (i = 0; i < count; i++) {
		unknown |= !parts[i].stopped && kb_mirror_part_lag(&parts[i]) < 0;
		sum.partitions += parts[i].partition >= 0;
		sum.stopped += !!parts[i].stopped;
		sum.lag = add(sum.lag, kb_mirror_part_lag(&parts[i]));
		sum.at_risk = add(sum.at_risk, parts[i].at_risk);
		sum.lost = add(sum.lost, parts[i].lost);
		if (parts[i].lag_ms > sum.lag_ms)
			sum.lag_ms = parts[i].lag_ms;
	}
	if (unknown) {
		sum.lag = -1;
		sum.lag_ms = sum.lag_ms ?: -1;
	}
	return sum;
}

/* A copy that is not cut within a character; NULL if there is no text */
static char *text(const json_t *object, const char *key)
{
	const char *val = json_string_value(json_object_get(object, key));
	size_t len;

	if (!val)
		return NULL;
	for (len = strnlen(val, TEXT_MAX); len && (val[len] & 0xc0) == 0x80; )
		len--;
	return kb_disarm(kb_asprintf("%.*s", (int)len, val));
}

static int64_t number(const json_t *object, const char *key, int64_t unknown)
{
	const json_t *val = json_object_get(object, key);

	return json_is_integer(val) && json_integer_value(val) >= 0 ? json_integer_value(val) : unknown;
}

static int compare_parts(const void *a, const void *b)
{
	const struct kb_mirror_part *x = a, *y = b;
	int order = strcmp(x->topic, y->topic);

	return order ? order : (x->partition > y->partition) - (x->partition < y->partition);
}

static void free_part(struct kb_mirror_part *part)
{
	free((char *)part->topic);
	free((char *)part->stopped);
	free((char *)part->waiting);
}

static void take_parts(struct kb_mirror_status *mirror, const json_t *list)
{
	size_t i, count = 0;
	const json_t *entry;

	mirror->parts = kb_alloc(json_array_size(list) * sizeof(*mirror->parts));
	json_array_foreach(list, i, entry) {
		int64_t partition = number(entry, "partition", -1);

		if (partition > INT32_MAX || !json_is_string(json_object_get(entry, "topic")))
			continue;
		mirror->parts[count++] = (struct kb_mirror_part){
			.topic = text(entry, "topic"),
			.partition = (int32_t)partition,
			.position = number(entry, "position", -1),
			.end = number(entry, "end_offset", -1),
			.lag_ms = number(entry, "lag_ms", -1),
			.at_risk = number(entry, "at_risk_records", 0),
			.lost = number(entry, "lost_records", 0),
			.lost_ms = number(entry, "lost_at_ms", 0),
			.stopped = text(entry, "stopped"),
			.waiting = text(entry, "waiting"),
		};
	}
	qsort(mirror->parts, count, sizeof(*mirror->parts), compare_parts);
	/* Prometheus refuses a series that occurs twice. */
	for (i = 0; i < count; i++) {
		if (mirror->parts_count && !compare_parts(&mirror->parts[mirror->parts_count - 1], &mirror->parts[i]))
			free_part(&mirror->parts[i]);
		else
			mirror->parts[mirror->parts_count++] = mirror->parts[i];
	}
}

static bool take_mirror(struct kb_mirror_status *mirror, const json_t *doc, bool running)
{
	const json_t *object = json_array_get(json_object_get(doc, "mirror"), 0);
	const char *direction = json_string_value(json_object_get(object, "direction"));
	const char *state = json_string_value(json_object_get(object, "state"));
	const json_t *rate = json_object_get(object, "records_per_second");
	unsigned int i = 0;

	while (state && i <= KB_MIRROR_DOWN && strcmp(state, states[i]))
		i++;
	if (!direction || !state || i > KB_MIRROR_DOWN || !json_is_string(json_object_get(object, "peer")))
		return false;
	*mirror = (struct kb_mirror_status){
		.direction = strcmp(direction, "to") ? KB_MIRROR_FROM : KB_MIRROR_TO,
		.peer = text(object, "peer"),
		.state = (enum kb_mirror_state)i,
		.error = text(object, "error"),
		.records = number(object, "records", 0),
		.bytes = number(object, "bytes", 0),
		.pid = number(object, "pid", -1),
		.since_ms = number(object, "since_ms", 0),
		.updated_ms = number(object, "updated_ms", 0),
		.rate = json_is_number(rate) ? json_number_value(rate) : -1,
	};
	if (!running || kb_mono_ms() - number(doc, "monotonic_ms", 0) > KB_MIRROR_STALL_MS) {
		mirror->state = running ? KB_MIRROR_STALLED : KB_MIRROR_ENDED;
		mirror->since_ms = mirror->updated_ms;
		mirror->rate = -1;
	}
	take_parts(mirror, json_object_get(object, "partitions_list"));
	return true;
}

/* Its writer unlocks a file after it has replaced it, so only a file that still has its name shows a death. */
static FILE *open_status(int dir, const char *name, bool *running)
{
	struct stat st;
	int try, fd;
	FILE *file;

	for (try = 0; try < TRIES; try++) {
		struct flock lock = { .l_type = F_RDLCK, .l_whence = SEEK_SET };

		fd = openat(dir, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
		if (fd < 0)
			return NULL;
		*running = !fcntl(fd, F_OFD_GETLK, &lock) && lock.l_type != F_UNLCK;
		if (!fstat(fd, &st) && S_ISREG(st.st_mode) && st.st_size <= FILE_MAX && (*running || st.st_nlink)) {
			file = fdopen(fd, "r");
			if (file)
				return file;
		}
		close(fd);
	}
	return NULL;
}

static void read_mirror(struct kb_mirrors *mirrors, int dir, const char *name)
{
	const char *suffix = strrchr(name, '.');
	struct kb_mirror_status mirror;
	bool running = false;
	json_t *doc;
	FILE *file;

	if (!suffix || suffix == name || strcmp(suffix, ".json"))
		return;
	file = open_status(dir, name, &running);
	if (!file)
		return;
	doc = json_loadf(file, 0, NULL);
	fclose(file);
	if (doc && take_mirror(&mirror, doc, running)) {
		mirror.name = kb_disarm(kb_asprintf("%.*s", (int)(suffix - name), name));
		mirrors->list = kb_realloc(mirrors->list, (mirrors->count + 1) * sizeof(mirror));
		mirrors->list[mirrors->count++] = mirror;
	}
	json_decref(doc);
}

static int compare_mirrors(const void *a, const void *b)
{
	return strcmp(((const struct kb_mirror_status *)a)->name, ((const struct kb_mirror_status *)b)->name);
}

void kb_mirrors_read(const char *broker, struct kb_mirrors *mirrors)
{
	char *path = kb_asprintf(KT_MIRROR_RUN_DIR "/%s", broker);
	DIR *dir = opendir(path);
	const struct dirent *ent;

	free(path);
	*mirrors = (struct kb_mirrors){ 0 };
	if (!dir)
		return;
	while (mirrors->count < MIRRORS_MAX && (ent = readdir(dir)))
		read_mirror(mirrors, dirfd(dir), ent->d_name);
	closedir(dir);
	if (mirrors->count)
		qsort(mirrors->list, mirrors->count, sizeof(*mirrors->list), compare_mirrors);
}

void kb_mirrors_add_missing(const char *broker, struct kb_mirrors *mirrors)
{
	glob_t saved = { 0 };
	size_t i;

	/* Only root can read a definition. The file of positions shows that it forwards from this broker. */
	glob(KB_MIRROR_CONF_DIR "/*.conf", 0, NULL, &saved);
	for (i = 0; i < saved.gl_pathc && mirrors->count < MIRRORS_MAX; i++) {
		const char *base = strrchr(saved.gl_pathv[i], '/') + 1;
		char *name = kb_disarm(kb_asprintf("%.*s", (int)(strlen(base) - strlen(".conf")), base));
		char *positions = kb_asprintf(KB_MIRROR_STATE_DIR "/%s/%s.positions", broker, name);

		if (!access(positions, F_OK) && !kb_mirrors_find(mirrors, name)) {
			mirrors->list = kb_realloc(mirrors->list, (mirrors->count + 1) * sizeof(*mirrors->list));
			mirrors->list[mirrors->count++] = (struct kb_mirror_status){
				.name = kb_strdup(name),
				.direction = KB_MIRROR_TO,
				.peer = kb_strdup("-"),
				.state = KB_MIRROR_ENDED,
				.since_ms = kb_now_ms() - kb_mono_ms(),
				.rate = -1,
			};
			qsort(mirrors->list, mirrors->count, sizeof(*mirrors->list), compare_mirrors);
		}
		free(positions);
		free(name);
	}
	globfree(&saved);
}

const struct kb_mirror_status *kb_mirrors_find(const struct kb_mirrors *mirrors, const char *name)
{
	size_t i;

	for (i = 0; i < mirrors->count; i++)
		if (!strcmp(mirrors->list[i].name, name))
			return &mirrors->list[i];
	return NULL;
}

void kb_mirrors_free(struct kb_mirrors *mirrors)
{
	size_t i, n;

	for (i = 0; i < mirrors->count; i++) {
		struct kb_mirror_status *mirror = &mirrors->list[i];

		for (n = 0; n < mirror->parts_count; n++)
			free_part(&mirror->parts[n]);
		free(mirror->parts);
		free((char *)mirror->name);
		free((char *)mirror->peer);
		free((char *)mirror->error);
	}
	free(mirrors->list);
	*mirrors = (struct kb_mirrors){ 0 };
}
