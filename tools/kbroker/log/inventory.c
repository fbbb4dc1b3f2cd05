// SPDX-License-Identifier: GPL-2.0-or-later
/* Compares the directories of a broker with its other files; see inventory.h. */
#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <regex.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/random.h>
#include <sys/stat.h>

#include "codec/crc32c.h"
#include "log/array.h"
#include "log/inventory.h"

#define LOG_NAME	"^(.+)-(0|[1-9][0-9]{0,8})((\\.deleted-[0-9a-f]{16})?-stray)?$"
#define DELETED_SUM	"keep.ms=%010u\n"
/* The file of a deleted topic in its form without that checksum */
#define DELETED_HEAD	"version=[01]\nname=[-._A-Za-z0-9]+\nid=[-_A-Za-z0-9]{22}\n"
#define DELETED_NUMBER	"(partitions|replication\\.factor|uid|gid|mode|keep\\.ms)=[0-9]+\n"
#define DELETED_MORE	"config\\.[^=\n]+=[^\n]*\n|(log|end)\\.[0-9]+=[-0-9]+( [-0-9]+)+\n"
#define DELETED_FILE	"^" DELETED_HEAD "(" DELETED_NUMBER "){6}(" DELETED_MORE ")*$"

static kb_printf(4, 5) void problem(struct kb_brokerdir *inv, bool error, const char *name,
				    const char *fmt, ...)
{
	char *path = name ? kb_asprintf("%s/%s", inv->path, name) : kb_strdup(inv->path);
	va_list ap;

	va_start(ap, fmt);
	kb_problems_add(&inv->problems, error, path, -1, fmt, ap);
	va_end(ap);
	free(path);
}

static const char *state_of(int err)
{
	return err == ENOENT ? "is missing" : err == EBADMSG ? "is corrupt" :
	       err == ESTALE ? "is corrupt or outdated" : "cannot be read";
}

bool kb_is_broker_dir(const char *path)
{
	return kb_file_exists(path, KB_META_FILE) || kb_file_exists(path, KB_METADATA_LOG) ||
	       kb_file_exists(path, kb_checkpoint_files[KB_RECOVERY_POINTS]);
}

/* ---- the broker's small files ---- */

bool kb_brokerdir_distrusts(const struct kb_brokerdir *inv, enum kb_checkpoint which)
{
	if (inv->tables[which].error != ENOENT)
		return inv->tables[which].error;
	return which == KB_LOG_STARTS && inv->tables[KB_RECOVERY_POINTS].summed;
}

static void read_files(struct kb_brokerdir *inv)
{
	const struct kb_offset_table *points = &inv->tables[KB_RECOVERY_POINTS];
	int i;

	kb_meta_read(inv->path, &inv->meta);
	for (i = 0; i < KB_CHECKPOINTS; i++) {
		kb_offset_table_read(inv->path, i, &inv->tables[i]);
		if (kb_brokerdir_distrusts(inv, i))
			problem(inv, false, kb_checkpoint_files[i],
				"the file %s; "
				"at startup, the broker takes its offsets from the logs",
				state_of(inv->tables[i].error));
		else if (inv->tables[i].replaces)
			problem(inv, false, kb_checkpoint_files[i],
				"the file %s; at startup, the broker uses its copy",
				state_of(inv->tables[i].replaces));
	}
	inv->own = !kb_file_exists(inv->path, KB_METADATA_LOG "/quorum-state") &&
		   (kb_file_exists(inv->path, KB_METADATA_LOG) ||
		    kb_offset_table_find(points, KB_METADATA_TOPIC, 0) ||
		    (!inv->meta.comment && kb_file_exists(inv->path, ".reserve")));
	inv->member = inv->meta.member || kb_file_exists(inv->path, ".broker-epoch");
	if (inv->member && !inv->meta.cluster[0] && !inv->meta.error)
		inv->meta.error = EBADMSG;
	if (inv->meta.error)
		problem(inv, true, KB_META_FILE, "the file %s", state_of(inv->meta.error));
	else if (inv->meta.version > KB_META_VERSION_MAX)
		problem(inv, true, KB_META_FILE, "unknown version %d", inv->meta.version);
	for (i = 0; i < KB_RIGHTS_FILES; i++) {
		int err = kb_rights_check(inv->path, i, points->summed &&
					  kb_file_exists(inv->path, KB_CLEAN_FILE));

		/* Only root can read these files, and a member does not. */
		if (!err || err == EACCES || (inv->member && err != ENOENT))
			continue;
		inv->rights[i] = err;
		problem(inv, true, NULL, "%s %s, so the broker does not start", kb_rights_files[i],
			state_of(err));
	}
}

/* ---- single logs ---- */

static int is_segment(const struct dirent *entry)
{
	return !fnmatch("[0-9]*.log", entry->d_name, 0);
}

/* The base offset of the first segment, or -1 */
static int64_t first_segment(const struct kb_log *log)
{
	struct dirent **names = NULL;
	int count = scandir(log->path, &names, is_segment, alphasort);
	int64_t base = count > 0 ? strtoll(names[0]->d_name, NULL, 10) : -1;

	while (count > 0)
		free(names[--count]);
	free(names);
	return base;
}

/* The leader epochs begin at the log's start, or one offset earlier if the log is tiered. */
static int64_t start_by_epochs(const struct kb_brokerdir *inv, const struct kb_log *log)
{
	size_t len;
	char *text = kb_file_read_in(log->path, KB_EPOCH_FILE, &len);
	int64_t start;

	if (!text || sscanf(text, "0 %*d %*d %" SCNd64, &start) != 1 || start < 0 ||
	    (start > log->offset[KB_RECOVERY_POINTS] && !inv->tables[KB_RECOVERY_POINTS].error))
		start = 0;
	free(text);
	return start && first_segment(log) - 1 == start ? start + 1 : start;
}

const struct kb_offset_row *kb_brokerdir_tiered_start(const struct kb_brokerdir *inv,
						      const struct kb_log *log)
{
	return kb_offset_table_row(&inv->tables[KB_LOG_STARTS], log->topic,
				   log->partition + KB_TIERED_ROW);
}

/* @suffix follows the partition's number in the directory's name. */
static struct kb_log *add_log(struct kb_brokerdir *inv, const char *topic, int32_t partition,
			      const char *suffix)
{
	struct kb_log *log = kb_push(inv->logs, inv->count);
	struct stat st;
	int i;

	*log = (struct kb_log){
		.top = inv->top, .topic = kb_strdup(topic), .partition = partition,
		.path = kb_asprintf("%s/%s-%d%s", inv->path, topic, partition, suffix),
		.own = inv->own, .replica = inv->member, .may_gap = !inv->own,
	};
	log->absent = !kb_file_exists(log->path, "") && errno == ENOENT;
	log->linked = !lstat(log->path, &st) && S_ISLNK(st.st_mode);
	log->has_id = kb_topic_id_read(log->path, log->id);
	for (i = 0; i < KB_CHECKPOINTS && !*suffix; i++)
		log->offset[i] = kb_offset_table_find(&inv->tables[i], topic, partition);
	if (kb_brokerdir_distrusts(inv, KB_LOG_STARTS))
		log->offset[KB_LOG_STARTS] = start_by_epochs(inv, log);
	log->exact = inv->tables[KB_LOG_STARTS].summed && log->offset[KB_RECOVERY_POINTS];
	return log;
}

static bool describes_topic(const char *text, size_t len)
{
	char sum[sizeof("keep.ms=0123456789\n")];
	const size_t skip = sizeof(sum) - 1;
	regex_t form;
	bool good;

	if (len < skip)
		return false;
	snprintf(sum, sizeof(sum), DELETED_SUM, kbr_crc32c(0, text + skip, len - skip));
	if (!memcmp(text, sum, skip))
		return true;
	if (regcomp(&form, DELETED_FILE, REG_EXTENDED | REG_NOSUB))
		abort();
	good = !regexec(&form, text, 0, NULL, 0);
	regfree(&form);
	return good;
}

bool kb_brokerdir_is_orphan(const struct kb_brokerdir *inv, const struct kb_log *log)
{
	return log->kind == KB_LOG_ASIDE && !inv->member && strcmp(log->topic, KB_REPAIR_TOPIC) &&
	       !kb_file_exists(log->path, KB_DIVERGED_FILE);
}

/* @name: the file that would describe the deleted topic of @log */
static void read_deleted(struct kb_brokerdir *inv, struct kb_log *log, const char *name)
{
	size_t len;
	char *text = kb_file_read_in(inv->path, name, &len), key[32], *line;
	int err = !text ? errno : describes_topic(text, len) ? 0 : EBADMSG;
	int64_t start, point;

	log->kind = err ? KB_LOG_ASIDE : KB_LOG_DELETED;
	log->may_gap = err || strstr(text, "compact") || kb_file_exists(log->path, "foreign-gaps");
	snprintf(key, sizeof(key), "\nlog.%d=", log->partition);
	line = err ? NULL : strstr(text, key);
	if (line && sscanf(line + strlen(key), "%" SCNd64 " %" SCNd64, &start, &point) == 2) {
		log->offset[KB_LOG_STARTS] = MAX(start, 0);
		log->offset[KB_RECOVERY_POINTS] = MAX(point, 0);
	}
	if (err && err != ENOENT)
		*kb_push(inv->undescribed, inv->undescribed_count) = kb_strdup(name);
	if (err && (err != ENOENT || kb_brokerdir_is_orphan(inv, log)))
		problem(inv, true, name, "the file %s, so %s/%d can only be copied, not undeleted",
			state_of(err), log->topic, log->partition);
	free(text);
}

static void add_dir(struct kb_brokerdir *inv, const char *name, const regmatch_t *match)
{
	char *topic = kb_asprintf("%.*s", (int)match[1].rm_eo, name), *file;
	const char *suffix = name + match[2].rm_eo;
	struct kb_log *log = add_log(inv, topic, atoi(name + match[2].rm_so), suffix);

	if (*suffix == '.') {
		file = kb_asprintf("%.*s", (int)(match[4].rm_eo - match[4].rm_so) - 1, suffix + 1);
		read_deleted(inv, log, file);
		free(file);
	} else if (*suffix) {
		log->kind = KB_LOG_STRAY;
		log->may_gap = true;
	}
	free(topic);
}

static void list_dirs(struct kb_brokerdir *inv)
{
	DIR *dir = opendir(inv->path);
	regmatch_t match[5];
	struct dirent *ent;
	regex_t name;

	if (!dir) {
		inv->error = errno;
		return;
	}
	if (regcomp(&name, LOG_NAME, REG_EXTENDED))
		abort();
	for (errno = 0; (ent = readdir(dir)); errno = 0)
		if (ent->d_type != DT_REG && !regexec(&name, ent->d_name, 5, match, 0))
			add_dir(inv, ent->d_name, match);
	inv->error = errno;
	regfree(&name);
	closedir(dir);
}

static int by_partition(const void *left, const void *right)
{
	const struct kb_log *a = left, *b = right;

	return strverscmp(a->topic, b->topic) ?: a->partition - b->partition ?:
	       (int)a->kind - (int)b->kind ?: strcmp(a->path, b->path);
}

static void sort_logs(struct kb_brokerdir *inv)
{
	if (inv->count)
		qsort(inv->logs, inv->count, sizeof(*inv->logs), by_partition);
}

/* ---- topics ---- */

/* Two random ids differ in nearly all bytes, and a damaged one from the right one in few. */
static bool is_of(const struct kb_log *log, const struct kb_metadata_entry *topic)
{
	size_t i, same = 0;

	for (i = 0; i < sizeof(log->id); i++)
		same += log->id[i] == topic->id[i];
	return !log->has_id || same >= sizeof(log->id) / 2;
}

/* Has @log ever had a record? A new log has only the empty segment 0. */
static bool has_records(const struct kb_log *log)
{
	bool has = false, begins = false;
	DIR *dir = opendir(log->path);
	struct dirent *ent;
	struct stat st;

	if (!dir)
		return errno != ENOENT;
	while (!has && (ent = readdir(dir))) {
		if (strspn(ent->d_name, "0123456789") != 20 || strcmp(ent->d_name + 20, ".log"))
			continue;
		begins = strspn(ent->d_name, "0") == 20;
		has = !begins || fstatat(dirfd(dir), ent->d_name, &st, 0) || st.st_size;
	}
	closedir(dir);
	return has || (!begins && kb_file_exists(log->path, KB_EPOCH_FILE));
}

/* Does @log have the id of a topic with another name? */
static bool is_copy(const struct kb_metadata *metadata, const struct kb_log *log)
{
	const struct kb_metadata_entry *topic = metadata->entries;

	for (; log->has_id && topic < metadata->entries + metadata->count; topic++)
		if (topic->type == KB_RECORD_TOPIC && !topic->doubtful && is_of(log, topic) &&
		    strcmp(topic->name, log->topic))
			return true;
	return false;
}

/*
 * Does the directory of @log show that a record about its topic is lost? A crash can leave the
 * empty directories of a new topic, and the full ones of a deleted one.
 */
static bool contradicts(const struct kb_brokerdir *inv, const struct kb_log *log,
			const struct kb_metadata_entry *topic)
{
	bool doubtful = topic->type ? topic->doubtful : inv->metadata.lossy;

	if (log->kind > KB_LOG_STRAY || log->partition >= KBR_TOPIC_PARTITIONS_MAX)
		return false;
	if (!log->has_id && (inv->member || !(doubtful || has_records(log))))
		return false;
	if (topic->type == KB_RECORD_TOPIC && !is_of(log, topic))
		return doubtful && log->kind == KB_LOG_LIVE;
	if (topic->type == KB_RECORD_TOPIC && (uint32_t)log->partition < topic->partitions)
		return false;
	if (is_copy(&inv->metadata, log))
		return false;
	if (doubtful && log->kind == KB_LOG_LIVE)
		return true;
	return !inv->member && has_records(log) && strncmp(log->topic, "__", 2) &&
	       (topic->type != KB_RECORD_DELETION || !is_of(log, topic));
}

/* A crash can leave a young log without its id. If those up to @end lack it, too, draw one. */
static void find_id(const struct kb_log *log, const struct kb_log *end, uint8_t id[16])
{
	enum kb_log_kind kind = log->kind;

	while (log < end && !(log->has_id && log->kind == kind))
		log++;
	if (log < end)
		memcpy(id, log->id, sizeof(log->id));
	else if (getrandom(id, sizeof(log->id), 0) != sizeof(log->id))
		abort();
}

/* Bring @topic into line with its @count @logs. Return: whether it has changed. */
static bool revise(struct kb_brokerdir *inv, struct kb_metadata_entry *topic,
		   struct kb_log *logs, size_t count)
{
	bool changed = false, live = false, deleted = false;
	struct kb_log *log;

	for (log = logs; log < logs + count; log++) {
		live |= log->kind == KB_LOG_LIVE;
		deleted |= log->kind == KB_LOG_DELETED && is_of(log, topic);
		if (changed || !contradicts(inv, log, topic))
			continue;
		problem(inv, log->kind == KB_LOG_LIVE, strrchr(log->path, '/') + 1,
			"the directory belongs to no topic that " KB_METADATA_LOG " has");
		if (topic->type != KB_RECORD_TOPIC || !is_of(log, topic)) {
			*topic = (struct kb_metadata_entry){
				.type = KB_RECORD_TOPIC, .name = log->topic, .replicas = 1,
			};
			find_id(log, logs + count, topic->id);
		}
		changed = true;
	}
	for (log = logs; changed && log < logs + count; log++) {
		log->anonymous = !log->has_id;
		if (log->kind <= KB_LOG_STRAY && is_of(log, topic) &&
		    log->partition < KBR_TOPIC_PARTITIONS_MAX)
			topic->partitions = MAX(topic->partitions, (uint32_t)log->partition + 1);
	}
	if (changed || live || !deleted || topic->type != KB_RECORD_TOPIC || inv->member)
		return changed;
	problem(inv, true, KB_METADATA_LOG, "the deletion of topic %s is missing", topic->name);
	topic->type = KB_RECORD_DELETION;
	return true;
}

/* The logs from @first to before @end have the name of @topic. Add those that are missing. */
static void assign(struct kb_brokerdir *inv, const struct kb_metadata_entry *topic, size_t first,
		   size_t end)
{
	const char *policy = kb_metadata_config(topic, "cleanup.policy") ?:
			     kb_metadata_config(inv->metadata.entries, "log.cleanup.policy") ?: "";
	const char *tiered = kb_metadata_config(topic, "remote.storage.enable") ?: "";
	const struct kb_offset_table *tables = inv->tables;
	struct kb_log *log;
	int32_t i;

	for (i = 0; topic->type == KB_RECORD_TOPIC && (uint32_t)i < topic->partitions; i++) {
		while (first < end && inv->logs[first].partition < i)
			first++;
		log = &inv->logs[first];
		if (first == end || log->partition != i || log->kind > KB_LOG_STRAY ||
		    (log->kind == KB_LOG_STRAY && (inv->member || !is_of(log, topic)))) {
			if (inv->member &&
			    !kb_offset_table_find(&tables[KB_RECOVERY_POINTS], topic->name, i) &&
			    !kb_offset_table_find(&tables[KB_WATERMARKS], topic->name, i))
				continue;
			log = add_log(inv, topic->name, i, "");
		}
		log->assigned = true;
		log->tiered = !strcasecmp(tiered, "true") || kb_brokerdir_tiered_start(inv, log);
		log->foreign = !is_of(log, topic);
		log->absent |= log->foreign;
		log->has_id = true;
		memcpy(log->id, topic->id, sizeof(log->id));
		log->may_gap = kb_file_exists(log->path, "foreign-gaps") ||
			       (strstr(policy, "compact") && !inv->member &&
				!tables[KB_RECOVERY_POINTS].summed);
	}
}

static void compare_topics(struct kb_brokerdir *inv)
{
	const struct kb_metadata *metadata = &inv->metadata;
	bool *seen = kb_alloc(metadata->count * sizeof(*seen));
	size_t count = inv->count, first, end;

	for (first = 0; first < count; first = end) {
		const char *name = inv->logs[first].topic;
		const struct kb_metadata_entry *known = kb_metadata_find(metadata, name);
		struct kb_metadata_entry topic = { .name = name };

		end = first;
		while (end < count && !strcmp(inv->logs[end].topic, name))
			end++;
		if (known) {
			topic = *known;
			seen[known - metadata->entries] = true;
		}
		if (strcmp(name, KB_METADATA_TOPIC) &&
		    revise(inv, &topic, &inv->logs[first], end - first))
			*kb_push(inv->revised, inv->revised_count) = topic;
		assign(inv, &topic, first, end);
	}
	for (first = 0; first < metadata->count; first++)
		if (!seen[first])
			assign(inv, &metadata->entries[first], 0, 0);
	free(seen);
}

static void read_metadata(struct kb_brokerdir *inv)
{
	static const uint8_t id[16] = { [15] = 1 };
	struct kb_metadata_entry *broker;
	struct kb_log *log = NULL;
	size_t i;

	for (i = 0; i < inv->count && !log; i++)
		if (!strcmp(strrchr(inv->logs[i].path, '/') + 1, KB_METADATA_LOG))
			log = &inv->logs[i];
	log = log ?: add_log(inv, KB_METADATA_TOPIC, 0, "");
	memcpy(log->id, id, sizeof(id));
	log->has_id = true;
	log->assigned = true;
	log->replica = false;
	kb_metadata_read(log, &inv->metadata);
	broker = inv->metadata.entries;
	if (inv->metadata.unknown) {
		problem(inv, true, KB_METADATA_LOG, "this version cannot read all of its records");
		return;
	}
	/* The first start writes the broker's record. */
	if (!broker->type && inv->count > 1 && inv->metadata.count == 1 && !inv->metadata.lossy) {
		problem(inv, true, KB_METADATA_LOG, "the log is empty, but there are partitions");
		broker->doubtful = true;
		inv->metadata.lossy = true;
	}
	sort_logs(inv);
	compare_topics(inv);
}

void kb_brokerdir_take(const char *path, struct kb_brokerdir *inv)
{
	*inv = (struct kb_brokerdir){ .path = path };
	inv->top = realpath(path, NULL) ?: kb_strdup(path);
	read_files(inv);
	list_dirs(inv);
	if (inv->own && !inv->error)
		read_metadata(inv);
	sort_logs(inv);
}

void kb_brokerdir_release(struct kb_brokerdir *inv)
{
	size_t i;

	for (i = 0; i < KB_CHECKPOINTS; i++)
		kb_offset_table_release(&inv->tables[i]);
	for (i = 0; i < inv->count; i++) {
		free(inv->logs[i].path);
		free(inv->logs[i].topic);
	}
	for (i = 0; i < inv->undescribed_count; i++)
		free(inv->undescribed[i]);
	kb_metadata_release(&inv->metadata);
	kb_problems_release(&inv->problems);
	free(inv->undescribed);
	free(inv->revised);
	free(inv->logs);
	free(inv->top);
}
