// SPDX-License-Identifier: GPL-2.0-or-later
/* Comparing objects with a log; see lineage.h. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "backup/source.h"
#include "codec/batch.h"
#include "kbroker.h"
#include "tier/lineage.h"

static void take_replica(const struct kb_nl_msg *msg, void *arg)
{
	struct nlattr *const *attrs = msg->attrs;
	const struct nlattr *history = attrs[KBROKER_A_PARTITION_REMOTE_HISTORY];
	struct kb_tier_replica *replica = arg;

	if (!attrs[KBROKER_A_PARTITION_LOCAL_START])
		return;
	replica->local_start = kb_attr_s64(attrs[KBROKER_A_PARTITION_LOCAL_START]);
	replica->remote_end = kb_attr_s64(attrs[KBROKER_A_PARTITION_REMOTE_END]);
	if (!attrs[KBROKER_A_PARTITION_REMOTE_START_UNKNOWN])
		replica->start = kb_attr_s64(attrs[KBROKER_A_PARTITION_LOG_START]);
	if (history)
		kb_tier_history_decode(&replica->history, nla_data(history), nla_len(history));
}

int kb_tier_replica_load(struct kb_nl *nl, const char *topic, int32_t partition,
			 struct kb_tier_replica *replica)
{
	struct nl_msg *msg = kb_request(nl, KBROKER_CMD_PARTITION_GET, 0);
	int err;

	*replica = (struct kb_tier_replica) { .local_start = -1, .remote_end = -1, .start = -1 };
	kb_put_text(msg, KBROKER_A_PARTITION_TOPIC, topic);
	kb_put_u32(msg, KBROKER_A_PARTITION_INDEX, partition);
	err = kb_nl_call(nl, msg, take_replica, replica);
	return err ? kb_nl_refused(nl, err, NULL, "cannot describe %s partition %" PRId32, topic,
				   partition) : KB_OK;
}

bool kb_tier_replica_reads(const struct kb_tier_replica *replica,
			   const struct kb_tier_object *object, int64_t first, int64_t end)
{
	if (end > replica->local_start)
		return false;
	while (first < end) {
		uint64_t id = kb_tier_history_at(&replica->history, first, &first);

		if (id && id != kb_tier_branch_of(object))
			return false;
	}
	return true;
}

/* A batch from the store has lost its leader epoch, which the object's fingerprint includes. */
static int has_same_header(const struct kb_tier_folder *folder, const struct kb_tier_object *object,
			   struct kb_buffer *buffer)
{
	uint8_t header[KBR_BATCH_HEADER_LEN], *stored;
	struct kb_tier_clip clip;
	int err;

	memcpy(header, buffer->data, sizeof(header));
	err = kb_tier_object_read(folder, object, buffer);
	if (err)
		return err;
	clip = kb_tier_clip(buffer->data, kb_tier_batch_bytes(object), object->last_batch,
			    object->end);
	if (!clip.len)
		return 0;
	stored = buffer->data + clip.at;
	kbr_batch_stamp(stored, object->last_batch, -1);
	return !memcmp(stored, header, sizeof(header));
}

int kb_tier_device_has(int fd, const struct kb_tier_folder *folder,
		       const struct kb_tier_object *object, struct kb_buffer *buffer)
{
	uint8_t fingerprint[KB_TIER_FINGERPRINT_LEN];
	struct kbr_batch batch;
	ssize_t n = lseek(fd, object->last_batch, SEEK_SET) < 0 ? -errno :
		    kb_source_read(fd, buffer, 0, KBR_BATCH_HEADER_LEN, object->last_batch + 1);

	if (n == -ETIMEDOUT)
		return kb_store_fail(n, "offset %" PRId64 " did not arrive within a minute",
				     object->last_batch);
	if (n < 0 && n != -EPIPE && n != -EBADMSG)
		return kb_store_fail(n, "cannot read offset %" PRId64 ": %s", object->last_batch,
				     strerror(-n));
	if (n <= 0 || kbr_batch_decode(&batch, buffer->data, n))
		return 0;
	if (batch.leader_epoch < 0)
		return has_same_header(folder, object, buffer);
	kb_tier_fingerprint(folder->store, buffer->data, fingerprint);
	return !memcmp(fingerprint, object->fingerprint, sizeof(fingerprint));
}
