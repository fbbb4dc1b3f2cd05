// SPDX-License-Identifier: GPL-2.0-or-later
/* Repairs the files of a broker's directory that belong to no single log. */
#include <errno.h>
#include <stdlib.h>
#include <sys/random.h>

#include "log/array.h"
#include "node/daemon.h"
#include "repair/repair.h"

/* ---- meta.properties ---- */

static int plan_meta(struct kb_repair *r)
{
	struct kb_meta *meta = &r->meta;
	uint8_t id[16];

	*meta = r->inv.meta;
	if (!meta->error)
		return KB_OK;
	if (r->daemon) {
		struct kb_daemon_conf conf = kb_daemon_conf_read(r->daemon);

		if (meta->node < 0 && conf.node_id[0])
			meta->node = atoi(conf.node_id);
		if (!meta->cluster[0])
			KB_CONF_COPY(meta->cluster, conf.cluster_id);
	}
	if (r->inv.member && (meta->node < 0 || kbr_uuid_parse(meta->cluster, id)))
		return kb_fail(ENOENT,
			       "specify the directory of the node's daemon with --daemon-dir",
			       "%s belongs to a cluster, but its %s no longer identifies the cluster",
			       r->inv.path,
			       KB_META_FILE);
	kb_repair_will(r, KB_META_FILE, "write it again, for %s%s%s",
		       meta->cluster[0] ? "cluster " : "a standalone broker", meta->cluster,
		       meta->directory[0] ? "" : ", with a new directory id");
	if (meta->directory[0])
		return KB_OK;
	if (getrandom(id, sizeof(id), 0) != sizeof(id))
		return kb_fail_errno(errno, "cannot make a directory id");
	kbr_uuid_print(id, meta->directory);
	return KB_OK;
}

/* Without node.id, the broker has the id that its start is given. */
static void write_meta(struct kb_repair *r)
{
	const struct kb_meta *meta = &r->meta;
	bool announced = meta->announced && !r->ends_journal;
	char text[192], *at = text;

	at += sprintf(at, "version=%d\n", announced ? KB_META_VERSION_MAX : 1);
	if (meta->node >= 0)
		at += sprintf(at, "node.id=%d\n", meta->node);
	if (meta->directory[0])
		at += sprintf(at, "directory.id=%s\n", meta->directory);
	if (meta->cluster[0])
		at += sprintf(at, "cluster.id=%s\n", meta->cluster);
	else if (meta->directory[0])
		at += sprintf(at, "cluster\\.id=%s\n", meta->directory);
	if (announced && meta->journal)
		sprintf(at, "journal.id=%08x\n", meta->journal);
	if (meta->error)
		kb_disk_keep(&r->disk, r->inv.path, KB_META_FILE, KB_META_FILE);
	kb_disk_write(&r->disk, r->inv.path, KB_META_FILE, text);
}

/* ---- the journal ---- */

static int plan_journal(struct kb_repair *r)
{
	struct kb_journal *journal = kb_journal_get(r->inv.top, 0);
	bool exists = kb_journal_exists(journal);
	int err = journal->error;
	size_t i;

	kb_journal_put(journal);
	if (err)
		return kb_fail_errno(err, "cannot read the journal in %s", r->inv.path);
	r->ends_journal = exists || r->inv.meta.announced;
	for (i = 0; i < r->count; i++) {
		const struct kb_markers *markers = &r->plans[i].found.scan.dir.markers;

		if (r->plans[i].left && (markers->claims_count || markers->problem))
			r->ends_journal = false;
	}
	if (r->ends_journal)
		kb_repair_will(r, "journal", exists ? "set it aside" : "continue without it");
	return KB_OK;
}

/* ---- ACLs, users and entries ---- */

static void plan_rights(struct kb_repair *r, enum kb_rights_file which)
{
	const char *name = kb_rights_files[which];
	int err = r->inv.rights[which];

	if (!kb_accepts_file(which))
		kb_repair_wont(r, name, "restore a copy; or add --accept-loss %s, which %s",
			       name + 1, "may restore permissions that were revoked");
	else
		kb_repair_will(r, name, "%s; review the permissions before clients connect",
			       err == ESTALE ? "accept it as it is" :
			       err == EBADMSG && which == KB_RIGHTS_USERS ?
			       "keep only well-formed lines" : "continue without it");
}

static bool sift_users(struct kb_disk *disk)
{
	const char *name = kb_rights_files[KB_RIGHTS_USERS];
	size_t len, kept;
	char *text = kb_file_read_in(disk->top, name, &len);
	FILE *out;

	if (!text)
		return false;
	kept = kb_rights_sift_users(text, len);
	if (kept) {
		kb_disk_keep(disk, disk->top, name, name);
		out = kb_disk_begin(disk, disk->top, 0600);
		kb_disk_put(disk, out, text, kept);
		kb_disk_end(disk, out, disk->top, name);
	}
	explicit_bzero(text, len);
	free(text);
	return kept;
}

/* An empty mark accepts any file, and none accepts its absence. */
static void accept_rights(struct kb_disk *disk, enum kb_rights_file which, int err)
{
	if (err == ESTALE || (which == KB_RIGHTS_USERS && sift_users(disk))) {
		kb_disk_write(disk, disk->top, kb_rights_marks[which], "");
	} else {
		kb_disk_set_aside(disk, kb_rights_files[which]);
		kb_disk_remove(disk, disk->top, kb_rights_marks[which]);
	}
}

/* ---- checkpoints ---- */

/* The metadata log's entry has to be the first. */
static void write_starts(struct kb_repair *r)
{
	const char *name = kb_checkpoint_files[KB_LOG_STARTS];
	struct kb_offset_row *rows = NULL, *row;
	const struct kb_offset_row *tiered;
	const struct kb_log *log;
	size_t count = 0, i;
	char *text;

	kb_push(rows, count)->topic = KB_METADATA_TOPIC;
	for (i = 0; i < r->inv.count; i++) {
		log = &r->inv.logs[i];
		if (!log->assigned)
			continue;
		row = strcmp(log->topic, KB_METADATA_TOPIC) ? kb_push(rows, count) : rows;
		*row = (struct kb_offset_row){
			log->topic, log->partition, log->offset[KB_LOG_STARTS],
		};
		tiered = kb_brokerdir_tiered_start(&r->inv, log);
		if (tiered)
			*kb_push(rows, count) = *tiered;
	}
	text = kb_offset_table_print(rows, count);
	kb_disk_set_aside(&r->disk, KB_STARTS_COPY);
	kb_disk_keep(&r->disk, r->inv.path, name, name);
	kb_disk_write(&r->disk, r->inv.path, name, text);
	free(text);
	free(rows);
}

/* ---- all of them ---- */

int kb_plan_files(struct kb_repair *r)
{
	const struct kb_brokerdir *inv = &r->inv;
	size_t i;

	for (i = 0; i < KB_CHECKPOINTS; i++)
		if (kb_brokerdir_distrusts(inv, i))
			kb_repair_will(r, kb_checkpoint_files[i], i == KB_LOG_STARTS ?
				       "write it again from the leader epochs" : "set it aside");
	for (i = 0; i < inv->undescribed_count; i++)
		kb_repair_will(r, inv->undescribed[i], "set it aside");
	for (i = 0; i < inv->count; i++)
		if (kb_brokerdir_is_orphan(inv, &inv->logs[i]))
			kb_repair_will(r, kb_log_name(&inv->logs[i]),
				       "keep it for 'kbroker topic undelete %s --partition %d'",
				       inv->logs[i].topic, inv->logs[i].partition);
	for (i = 0; i < KB_RIGHTS_FILES; i++)
		if (inv->rights[i])
			plan_rights(r, i);
	return plan_journal(r) ?: plan_meta(r);
}

/* The logs' first offsets are saved before the lists of leader epochs go. */
void kb_files_begin(struct kb_repair *r)
{
	const struct kb_brokerdir *inv = &r->inv;
	size_t i;

	if (kb_brokerdir_distrusts(inv, KB_LOG_STARTS) || r->moves_starts)
		write_starts(r);
	for (i = 0; i < KB_CHECKPOINTS; i++)
		if (i != KB_LOG_STARTS && kb_brokerdir_distrusts(inv, i))
			kb_disk_set_aside(&r->disk, kb_checkpoint_files[i]);
	for (i = 0; i < inv->undescribed_count; i++)
		kb_disk_set_aside(&r->disk, inv->undescribed[i]);
	for (i = 0; i < inv->count; i++)
		if (kb_brokerdir_is_orphan(inv, &inv->logs[i]))
			kb_disk_write(&r->disk, inv->logs[i].path, KB_DIVERGED_FILE, "");
	for (i = 0; i < KB_RIGHTS_FILES; i++)
		if (inv->rights[i] && kb_accepts_file(i))
			accept_rights(&r->disk, i, inv->rights[i]);
}

void kb_files_finish(struct kb_repair *r)
{
	if (r->meta.error || (r->ends_journal && r->meta.announced))
		write_meta(r);
	if (r->ends_journal) {
		kb_disk_keep(&r->disk, r->inv.path, "journal.0", "journal.0");
		kb_disk_set_aside(&r->disk, "journal.1");
		kb_disk_remove(&r->disk, r->inv.path, "journal.0");
	}
	/* The start then begins a new leader epoch, and looks for open transactions. */
	if (r->loses)
		kb_disk_remove(&r->disk, r->inv.path, KB_CLEAN_FILE);
}
