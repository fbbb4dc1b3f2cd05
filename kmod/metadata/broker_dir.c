// SPDX-License-Identifier: GPL-2.0-only
/*
 * The files in a broker's directory other than logs: meta.properties, the lock, the clean-shutdown marker and the
 * broker epoch. The offset checkpoints are in broker/broker_checkpoint.c.
 */
#include <linux/ctype.h>
#include <linux/kernel.h>
#include <linux/printk.h>
#include <linux/slab.h>
#include <linux/string.h>
#include <linux/uuid.h>

#include "base/base64.h"
#include "broker/broker.h"
#include "broker/cluster.h"
#include "broker/disk_reserve.h"
#include "broker/topic.h"
#include "metadata/broker_dir.h"
#include "storage/checkpoint.h"
#include "storage/file.h"

#define KBR_META_BYTES_MAX	(64u << 10)
/*
 * Versions of meta.properties: Kafka's, and the one that kbroker writes while a journal exists.
 * The one in between is that of a journal without receipts.
 */
#define KBR_META_VERSION	1
#define KBR_META_VERSION_JOURNAL	3
#define KBR_LOCK_FILE		".lock"
#define KBR_CLEAN_MARKER	".kafka_cleanshutdown"
#define KBR_MARKER_BYTES_MAX	4096
#define KBR_EPOCH_FILE		".broker-epoch"
#define KBR_EPOCH_TEXT		"%lld\n %lld\n"
/* The marker has Kafka's JSON format. */
#define KBR_MARKER_EPOCH	"{\"version\":0,\"brokerEpoch\":%lld"
#define KBR_MARKER_COPY		",\"copy\":%lld"

/* ---- meta.properties ---- */

/* The contents of meta.properties. Missing numbers are -1, and missing strings NULL. */
struct kbr_meta {
	s32 version;
	s32 node_id;
	u32 journal;	/* 0 if it is missing */
	const char *cluster_id;
	const char *directory_id;
	bool for_kafka;
	bool comment;	/* the file has a comment line, which Kafka writes and kbroker does not */
};

/*
 * Kafka's tools need a cluster id, so a standalone broker writes its directory id under this key. They drop the
 * backslash when they parse it. For kbroker, only a plain cluster.id makes the broker a member of a cluster.
 */
#define KBR_META_FOR_KAFKA	"cluster\\.id"

static int kbr_meta_line(struct kbr_meta *meta, char *line)
{
	char *value = strchr(line, '=');
	const char *key;

	line = strim(line);
	meta->comment |= *line == '#';
	if (!*line || *line == '#' || *line == '!')
		return 0;
	if (!value)
		return -EBADMSG;
	*value++ = '\0';
	key = strim(line);
	value = strim(value);
	if (!strcmp(key, "version"))
		return kstrtos32(value, 10, &meta->version);
	if (!strcmp(key, "node.id") || !strcmp(key, "broker.id"))
		return kstrtos32(value, 10, &meta->node_id);
	if (!strcmp(key, "journal.id") && kstrtou32(value, 16, &meta->journal))
		meta->journal = 0;
	if (!strcmp(key, "cluster.id"))
		meta->cluster_id = value;
	if (!strcmp(key, "directory.id"))
		meta->directory_id = value;
	if (!strcmp(key, KBR_META_FOR_KAFKA))
		meta->for_kafka = true;
	return 0;
}

static int kbr_meta_parse(struct kbr_meta *meta, char *text)
{
	char *line;
	int err;

	*meta = (struct kbr_meta) { .version = -1, .node_id = -1 };
	while ((line = strsep(&text, "\n"))) {
		err = kbr_meta_line(meta, line);
		if (err)
			return -EBADMSG;
	}
	return meta->version < 0 ? -EBADMSG : 0;
}

/* Write meta.properties. @cluster is NULL for a standalone broker. */
static int kbr_meta_write(struct kbr_broker *broker, s32 version, u32 journal, const u8 *cluster)
{
	char id[KBR_UUID_TEXT_LEN + 1], text[160];
	size_t len;

	kbr_uuid_print(broker->directory_id, id);
	len = scnprintf(text, sizeof(text), "version=%d\nnode.id=%d\ndirectory.id=%s\n",
			version, broker->id, id);
	if (cluster)
		kbr_uuid_print(cluster, id);
	len += scnprintf(text + len, sizeof(text) - len, "%s=%s\n",
			 cluster ? "cluster.id" : KBR_META_FOR_KAFKA, id);
	/* The module does not read this line. Version 0.7.0 does, if the node returns to it. */
	if (cluster)
		len += scnprintf(text + len, sizeof(text) - len, "cluster.level=%d\n",
				 KBR_CLUSTER_LEVEL_MIN);
	if (journal)
		len += scnprintf(text + len, sizeof(text) - len, "journal.id=%08x\n", journal);
	return kbr_checkpoint_replace(broker->dir, KBR_META_PROPERTIES, text, len);
}

/*
 * Rewrite meta.properties. @version 0 and @cluster NULL keep the stored values, since the journal and a cluster join
 * may update the file concurrently.
 */
static int kbr_meta_update(struct kbr_broker *broker, s32 version, u32 journal, const u8 *cluster)
{
	struct kbr_meta meta = { };
	char *text = NULL;
	u8 id[16];
	int err;

	mutex_lock(&broker->checkpoint_lock);
	cluster = cluster ?: kbr_cluster_id(broker, id) ? id : NULL;
	err = kbr_checkpoint_read(broker->dir, KBR_META_PROPERTIES, KBR_META_BYTES_MAX, &text,
				  NULL);
	if (!err) {
		err = kbr_meta_parse(&meta, text);
		if (!err && !cluster && meta.cluster_id && !kbr_uuid_parse(meta.cluster_id, id))
			cluster = id;
		kvfree(text);
	}
	/* The broker knows what a lost or damaged file had. */
	if (err == -ENOENT || err == -EBADMSG)
		err = 0;
	if (!version) {
		version = max(broker->meta_version, KBR_META_VERSION);
		journal = broker->meta_journal;
	}
	err = err ?: kbr_meta_write(broker, version, journal, cluster);
	if (!err) {
		broker->meta_version = version;
		broker->meta_journal = journal;
	}
	mutex_unlock(&broker->checkpoint_lock);
	return err;
}

int kbr_broker_dir_rewrite(struct kbr_broker *broker)
{
	return kbr_meta_update(broker, 0, 0, NULL);
}

int kbr_broker_dir_announce_journal(struct kbr_broker *broker, bool exists, u32 id)
{
	s32 version = exists ? KBR_META_VERSION_JOURNAL : KBR_META_VERSION;

	return kbr_meta_update(broker, version, id, NULL);
}

/* Find an entry that neither a new file system nor an interrupted first start leaves, and copy its name to @arg. */
static int kbr_dir_find_foreign(void *arg, const struct kbr_dirent *ent)
{
	static const char * const ours[] = {
		"lost+found", KBR_LOCK_FILE, KBR_RESERVE_FILE, KBR_META_PROPERTIES ".tmp",
	};
	unsigned int i;
	char *name = arg;

	if (!strcmp(ent->name, ".") || !strcmp(ent->name, ".."))
		return 0;
	for (i = 0; i < ARRAY_SIZE(ours); i++)
		if (!strcmp(ent->name, ours[i]))
			return 0;
	strscpy(name, ent->name, 64);
	return 1;
}

/* An empty directory may become a broker's; any other that has no meta.properties is refused. */
static int kbr_dir_check_empty(struct kbr_broker *broker, s32 wanted_id, struct kbr_refusal *why)
{
	char found[64] = "";
	int err;

	err = kbr_dir_list(broker->dir, "", kbr_dir_find_foreign, found);
	if (err < 0)
		return kbr_refuse(why, err, 0, "cannot read directory %.80s", broker->dir_path);
	if (err > 0)
		return kbr_refuse(why, -EINVAL, 0,
				  "%.80s is neither empty nor a Kafka log directory: it has \"%s\" but no meta.properties",
				  broker->dir_path, found);
	WRITE_ONCE(broker->id, wanted_id < 0 ? 1 : wanted_id);
	return 0;
}

/* The kinds of logs that kbr_dir_look() has found */
struct kbr_dir_content {
	bool partitions;
	bool metadata;
};

static int kbr_dir_look(void *arg, const struct kbr_dirent *ent)
{
	struct kbr_dir_content *content = arg;
	const char *dash = strrchr(ent->name, '-');

	if (!strcmp(ent->name, KBR_METADATA_TOPIC "-0"))
		content->metadata = true;
	else if (ent->is_dir && dash && isdigit(dash[1]))
		content->partitions = true;
	return 0;
}

bool kbr_broker_dir_has_partitions(struct kbr_broker *broker)
{
	struct kbr_dir_content content = { };

	return !kbr_dir_list(broker->dir, "", kbr_dir_look, &content) && content.partitions;
}

/*
 * Has Apache Kafka used this directory? Its topics are unknown here, so a start would set all of its partitions aside.
 * With KRaft, Kafka's metadata log has the same name as ours, but contains "quorum-state"; it may also be in another
 * directory.
 */
static bool kbr_dir_is_kafkas(struct kbr_broker *broker, const struct kbr_meta *meta)
{
	struct kbr_dir_content content = { };
	struct kbr_file *file;

	if (!meta->comment || kbr_dir_list(broker->dir, "", kbr_dir_look, &content))
		return false;
	if (!content.metadata)
		return content.partitions;
	if (kbr_file_open(broker->dir, KBR_METADATA_TOPIC "-0/quorum-state", KBR_FILE_RDONLY, &file))
		return false;
	kbr_file_close(file);
	return true;
}

static void kbr_broker_dir_set_id(struct kbr_broker *broker, const u8 id[16])
{
	down_write(&broker->topics_sem);
	memcpy(broker->directory_id, id, sizeof(broker->directory_id));
	up_write(&broker->topics_sem);
}

static int kbr_dir_check_meta(struct kbr_broker *broker, const struct kbr_meta *meta,
			      s32 wanted_id, bool *fresh, struct kbr_refusal *why)
{
	u8 cluster[16], id[16] = { };

	if (kbr_dir_is_kafkas(broker, meta))
		return kbr_refuse(why, -ENOTEMPTY, 0,
				  "%.80s has the partitions of an Apache Kafka broker: give kbroker an empty directory",
				  broker->dir_path);
	if (meta->version > KBR_META_VERSION_JOURNAL)
		return kbr_refuse(why, -EPROTONOSUPPORT, 0,
				  "meta.properties in %.80s has version %d, but this module only supports versions up to 3",
				  broker->dir_path, meta->version);
	if (meta->cluster_id && kbr_uuid_parse(meta->cluster_id, cluster))
		return kbr_refuse(why, -EBADMSG, 0,
				  "cluster.id in meta.properties of %.80s is not a UUID: \"%.40s\"",
				  broker->dir_path, meta->cluster_id);
	if (meta->node_id >= 0 && wanted_id >= 0 && meta->node_id != wanted_id)
		return kbr_refuse(why, -EINVAL, 0, "%.80s belongs to node %d, not to node %d",
				  broker->dir_path, meta->node_id, wanted_id);
	WRITE_ONCE(broker->id, meta->node_id >= 0 ? meta->node_id : max(wanted_id, 1));
	*fresh = !meta->directory_id || (!meta->cluster_id && !meta->for_kafka);
	if (meta->directory_id && kbr_uuid_parse(meta->directory_id, id))
		return kbr_refuse(why, -EBADMSG, 0,
				  "directory.id in meta.properties of %.80s is not a UUID",
				  broker->dir_path);
	kbr_broker_dir_set_id(broker, id);
	if (!meta->cluster_id)
		return 0;
	return kbr_cluster_create(broker, cluster);
}

/**
 * kbr_broker_dir_check() - check that the broker may use its directory
 * @broker: gets its id, and its directory id if there is one
 * @wanted_id: node.id asked for, -1: any
 * @fresh: out: kbr_broker_dir_claim() must create or rewrite meta.properties
 * @journal: out: gets what the file says of a journal
 * @why: out: the reason for a refusal
 *
 * Writes nothing, since the directory may belong to another program.
 * Return: 0, or an error with the sentence in @why.
 */
int kbr_broker_dir_check(struct kbr_broker *broker, s32 wanted_id, bool *fresh,
			 struct kbr_journal_start *journal, struct kbr_refusal *why)
{
	struct kbr_meta meta;
	char *text;
	int err;

	err = kbr_checkpoint_read(broker->dir, KBR_META_PROPERTIES, KBR_META_BYTES_MAX, &text,
				  NULL);
	if (err == -ENOENT) {
		*fresh = true;
		return kbr_dir_check_empty(broker, wanted_id, why);
	}
	if (err)
		return kbr_refuse(why, err, 0, "cannot read meta.properties in %.80s",
				  broker->dir_path);
	err = kbr_meta_parse(&meta, text);
	if (err)
		err = kbr_refuse(why, err, 0, "meta.properties in %.80s is malformed",
				 broker->dir_path);
	else
		err = kbr_dir_check_meta(broker, &meta, wanted_id, fresh, why);
	journal->announced = meta.version > KBR_META_VERSION || meta.journal;
	journal->id = meta.journal;
	broker->meta_version = meta.version;
	broker->meta_journal = meta.journal;
	kvfree(text);
	return err;
}

int kbr_broker_dir_claim(struct kbr_broker *broker, struct kbr_refusal *why)
{
	bool known = memchr_inv(broker->directory_id, 0, sizeof(broker->directory_id));
	u8 id[16];
	int err;

	if (!known) {
		generate_random_uuid(id);
		kbr_broker_dir_set_id(broker, id);
	}
	err = kbr_meta_update(broker, 0, 0, NULL);
	/* If the id was known, ignore the error: the old file only lacks the line for Kafka's tools. */
	if (err && !known)
		return kbr_refuse(why, err, 0, "cannot write to %.80s", broker->dir_path);
	return 0;
}

int kbr_broker_dir_join(struct kbr_broker *broker, const u8 id[16], struct kbr_refusal *why)
{
	int err = kbr_meta_update(broker, 0, 0, id);

	if (err)
		return kbr_refuse(why, err, 0, "cannot write meta.properties in %.80s",
				  broker->dir_path);
	return 0;
}

int kbr_broker_dir_check_hidden(struct kbr_broker *broker, struct kbr_refusal *why)
{
	static const char * const hidden[] = { ".acls", ".users", ".entries" };
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(hidden); i++)
		if (kbr_checkpoint_private_lost(broker->dir, hidden[i]))
			return kbr_refuse(why, -ENOENT, 0,
					  "%s is missing: copy the hidden files, too, or %s",
					  hidden[i], "see kbroker-repair(8)");
	return 0;
}

/* ---- lock, marker ---- */

int kbr_broker_dir_lock(struct kbr_broker *broker, struct kbr_refusal *why)
{
	int err = kbr_file_open(broker->dir, KBR_LOCK_FILE, KBR_FILE_CREATE, &broker->lock_file);

	if (err)
		return kbr_refuse(why, err, 0, "cannot write to %.80s%s", broker->dir_path,
				  err == -EACCES ? ": permission denied" : "");
	err = kbr_file_lock(broker->lock_file);
	if (!err)
		return 0;
	kbr_file_close(broker->lock_file);
	broker->lock_file = NULL;
	if (err == -EBUSY)
		return kbr_refuse(why, err, 0,
				  "%.80s is in use by another program, perhaps a Kafka broker: its %s is locked",
				  broker->dir_path, KBR_LOCK_FILE);
	return kbr_refuse(why, err, 0, "cannot lock %s in %.80s", KBR_LOCK_FILE,
			  broker->dir_path);
}

/*
 * A broker epoch is stored twice, because the controller refuses a broker whose epoch is too high.
 * A file with one epoch is valid too. Returns -1 unless the file's epochs are valid and equal.
 */
static s64 kbr_dir_read_epoch(struct kbr_broker *broker, const char *path)
{
	s64 epoch, copy;
	char *text;
	size_t len;
	int count;

	if (kbr_checkpoint_read(broker->dir, path, KBR_MARKER_BYTES_MAX, &text, &len))
		return -1;
	if (strlen(text) < len)
		text[strlen(text)] = ' ';
	count = sscanf(text, KBR_MARKER_EPOCH KBR_MARKER_COPY, &epoch, &copy);
	if (!count)
		count = sscanf(text, KBR_EPOCH_TEXT, &epoch, &copy);
	kvfree(text);
	return count == 1 || (count == 2 && copy == epoch) ? max(epoch, -1LL) : -1;
}

int kbr_broker_dir_take_marker(struct kbr_broker *broker, bool *clean)
{
	s64 epoch = kbr_dir_read_epoch(broker, KBR_CLEAN_MARKER);
	int err = kbr_dir_unlink(broker->dir, KBR_CLEAN_MARKER);

	*clean = false;
	if (err == -ENOENT)
		return 0;
	if (!err)
		err = kbr_dir_sync(broker->dir, "");
	/* Trust the marker only if its removal is durable, or it could reappear after a later crash. */
	*clean = !err;
	if (*clean)
		broker->previous_epoch = epoch;
	return err;
}

int kbr_broker_dir_put_marker(struct kbr_broker *broker, s64 epoch)
{
	char text[96];
	size_t len;

	len = scnprintf(text, sizeof(text), KBR_MARKER_EPOCH, epoch);
	if (epoch >= 0)
		len += scnprintf(text + len, sizeof(text) - len, KBR_MARKER_COPY, epoch);
	text[len++] = '}';
	return kbr_checkpoint_replace(broker->dir, KBR_CLEAN_MARKER, text, len);
}

/* ---- the broker epoch ---- */

void kbr_broker_dir_load_epoch(struct kbr_broker *broker)
{
	if (kbr_cluster_is_member(broker))
		WRITE_ONCE(broker->stored_epoch, kbr_dir_read_epoch(broker, KBR_EPOCH_FILE));
}

void kbr_broker_dir_store_epoch(struct kbr_broker *broker)
{
	s64 epoch = kbr_cluster_epoch(broker);
	char text[48];
	size_t len;

	if (epoch <= broker->stored_epoch || READ_ONCE(broker->dead))
		return;
	len = scnprintf(text, sizeof(text), KBR_EPOCH_TEXT, epoch, epoch);
	/* A NUL separates the copy, so that the file begins like one with a single epoch. */
	text[strcspn(text, " ")] = '\0';
	if (!kbr_checkpoint_replace(broker->dir, KBR_EPOCH_FILE, text, len))
		WRITE_ONCE(broker->stored_epoch, epoch);
}
