// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The member of a transform's group; see member.h.
 *
 * Partitions change only between batches. Each commit names the generation that has assigned them,
 * so it fails if the group has gone on without this member. A new owner starts only when no
 * transaction has an offset for its partitions.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "consumer.h"
#include "member.h"
#include "producer.h"
#include "topics.h"
#include "transform/remedy.h"

/* A signal or a failed connection is noticed after this time. */
#define POLL_MS		100
#define OFFSETS_MS	2000
/* An idle member checks its partitions this often. It explains a wait that lasts for two looks. */
#define LOOK_MS		5000
/* After this time, a new partition or that of a dead member has come to a living one. */
#define OWNERLESS_MS	15000
/* A batch checks that its input is still the same topic, if that was not done for this long. */
#define CHECK_MS	500

static const struct kb_transform_options *options_of(const struct kb_member *member)
{
	return member->consumer->circuit->options;
}

static struct kb_place *place_of(struct kb_member *member, int32_t partition)
{
	if (partition >= member->count) {
		member->places = kb_realloc(member->places,
					    (partition + 1) * sizeof(*member->places));
		while (member->count <= partition)
			member->places[member->count++] = (struct kb_place){ 0 };
	}
	return &member->places[partition];
}

/* ---- partitions ---- */

static void forget_partitions(struct kb_member *member)
{
	if (member->membership)
		rd_kafka_consumer_group_metadata_destroy(member->membership);
	member->membership = NULL;
	for (int32_t i = 0; i < member->count; i++)
		member->places[i] = (struct kb_place){ 0 };
}

static void close_producer(struct kb_member *member)
{
	kb_link_close(member->producer);
	member->producer = NULL;
}

int kb_member_join(struct kb_member *member, int32_t partitions)
{
	rd_kafka_topic_partition_list_t *topics = rd_kafka_topic_partition_list_new(1);
	rd_kafka_resp_err_t code;

	place_of(member, partitions - 1);
	member->topic_id = kb_topics_id(member->consumer, options_of(member)->input);
	member->active_at = kb_mono_ms();
	member->checked_at = member->active_at;
	rd_kafka_topic_partition_list_add(topics, options_of(member)->input, RD_KAFKA_PARTITION_UA);
	code = rd_kafka_subscribe(member->consumer->client, topics);
	rd_kafka_topic_partition_list_destroy(topics);
	return code ? kb_link_fail_code(member->consumer, code, NULL) : 0;
}

void kb_member_leave(struct kb_member *member)
{
	close_producer(member);
	kb_link_close(member->consumer);
	forget_partitions(member);
	free(member->places);
	free(member->told);
	free(member->lost);
	*member = (struct kb_member){ .has_joined = member->has_joined };
}

static int choose_producer(struct kb_member *member, const rd_kafka_topic_partition_list_t *list)
{
	int32_t lowest = INT32_MAX;

	for (int i = 0; i < list->cnt; i++)
		lowest = MIN(lowest, list->elems[i].partition);
	if (member->producer && lowest == member->lowest)
		return 0;
	close_producer(member);
	member->lowest = lowest;
	if (!list->cnt)
		return 0;
	return kb_producer_open(&member->producer, member->consumer->circuit, lowest);
}

/* Returns 1, 0 while a transaction has an offset for one of the partitions, or a negative errno. */
static int fetch_offsets(struct kb_link *consumer, rd_kafka_topic_partition_list_t *list)
{
	rd_kafka_resp_err_t code = RD_KAFKA_RESP_ERR_NO_ERROR;

	if (list->cnt)
		code = rd_kafka_committed(consumer->client, list, OFFSETS_MS);
	for (int i = 0; !code && i < list->cnt; i++)
		code = list->elems[i].err;
	if (code == RD_KAFKA_RESP_ERR__TIMED_OUT || code == RD_KAFKA_RESP_ERR__TIMED_OUT_QUEUE ||
	    code == RD_KAFKA_RESP_ERR_UNSTABLE_OFFSET_COMMIT)
		return 0;
	return code ? kb_link_fail_code(consumer, code, NULL) : 1;
}

/* A broker does not check the offsets of a client without a member id. */
static int note_membership(struct kb_member *member)
{
	rd_kafka_t *client = member->consumer->client;
	bool is_member;
	char *id;

	member->membership = rd_kafka_consumer_group_metadata(client);
	id = rd_kafka_memberid(client);
	is_member = member->membership && id && *id;
	rd_kafka_mem_free(client, id);
	return is_member ? 0 : kb_link_fail_code(member->consumer,
						 RD_KAFKA_RESP_ERR_UNKNOWN_MEMBER_ID, NULL);
}

/* Returns 1, 0 if that has to wait, or a negative errno. */
static int take_partitions(struct kb_member *member, rd_kafka_topic_partition_list_t *list)
{
	const struct kb_transform_options *options = options_of(member);
	int ret = choose_producer(member, list) ?: fetch_offsets(member->consumer, list), fresh = 0;

	if (ret <= 0)
		return ret;
	forget_partitions(member);
	for (int i = 0; i < list->cnt; i++) {
		rd_kafka_topic_partition_t *at = &list->elems[i];

		*place_of(member, at->partition) = (struct kb_place){
			.is_own = true, .position = at->offset, .committed = at->offset
		};
		kb_consumer_drop(member->consumer, at->partition);
		if (at->offset < 0) {
			at->offset = RD_KAFKA_OFFSET_BEGINNING;
			fresh++;
		}
	}
	/* A mistyped name of a group would repeat the output for the whole topic unnoticed. */
	if (!member->has_joined && fresh == member->count)
		kb_remark("group %s has no offsets, and starts at the oldest record of topic %s",
			  options->group, options->input);
	member->has_joined = true;
	return note_membership(member) ?: 1;
}

/* Applies the change that the group has asked for. Returns 0 or a negative errno. */
static int rebalance(struct kb_member *member)
{
	struct kb_link *consumer = member->consumer;
	bool assigns = consumer->rebalance == RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS;
	int ret = assigns ? take_partitions(member, consumer->partitions) : 1;
	rd_kafka_resp_err_t code;

	if (ret <= 0)
		return ret;
	if (!assigns)
		forget_partitions(member);
	/* Another instance may have used the transactional id since. */
	if (!assigns && rd_kafka_assignment_lost(consumer->client))
		close_producer(member);
	consumer->rebalance = 0;
	code = rd_kafka_assign(consumer->client, assigns ? consumer->partitions : NULL);
	return code ? kb_link_fail_code(consumer, code, NULL) : 0;
}

/* ---- commits ---- */

/* The positions would skip records of another topic with the same name. */
static int check_topic(struct kb_member *member)
{
	const char *input = options_of(member)->input;
	uint64_t id;

	if (!member->topic_id || kb_mono_ms() - member->checked_at < CHECK_MS)
		return 0;
	id = kb_topics_id(member->consumer, input);
	member->checked_at = kb_mono_ms();
	return id && id != member->topic_id ?
	       kb_link_fail(ECANCELED, "topic %s was deleted and created again", input) : 0;
}

/* The positions include the markers of transactions, whose deletion is then no loss of records. */
static int commit_positions(struct kb_member *member)
{
	rd_kafka_topic_partition_list_t *offsets = rd_kafka_topic_partition_list_new(0);
	const struct kb_place *places = member->places;
	int err = 0;

	for (int32_t i = 0; i < member->count; i++)
		if (places[i].is_own && places[i].position >= 0 &&
		    places[i].position != places[i].committed)
			rd_kafka_topic_partition_list_add(offsets, options_of(member)->input,
							  i)->offset = places[i].position;
	if (offsets->cnt)
		err = kb_producer_commit(member->producer, offsets, member->membership);
	rd_kafka_topic_partition_list_destroy(offsets);
	for (int32_t i = 0; !err && i < member->count; i++)
		member->places[i].committed = places[i].position;
	return err;
}

int kb_member_commit(struct kb_member *member, const struct kb_intake *intake)
{
	rd_kafka_topic_partition_list_t *unfinished = rd_kafka_topic_partition_list_new(0);
	struct kb_link *consumer = member->consumer;
	int err;

	for (size_t i = 0; i < intake->count; i++) {
		const struct kb_lane *lane = &intake->lanes[i];
		struct kb_place *place = place_of(member, lane->partition);

		if (lane->done == lane->records.count)
			continue;
		place->position = kb_pile_get(&lane->records, lane->done).offset;
		place->at_end = false;
		kb_consumer_drop(consumer, lane->partition);
		rd_kafka_topic_partition_list_add(unfinished, options_of(member)->input,
						  lane->partition)->offset = place->position;
	}
	err = check_topic(member) ?: commit_positions(member);
	kb_dead_finish(&consumer->circuit->dead, !err);
	if (!err && unfinished->cnt && !consumer->rebalance) {
		err = kb_link_check(consumer, rd_kafka_seek_partitions(consumer->client, unfinished,
								       KB_LINK_ASK_MS));
		for (int i = 0; !err && i < unfinished->cnt; i++)
			if (unfinished->elems[i].err)
				err = kb_link_fail_code(consumer, unfinished->elems[i].err, NULL);
	}
	rd_kafka_topic_partition_list_destroy(unfinished);
	member->active_at = kb_mono_ms();
	member->looks = 0;
	return err;
}

/* ---- waits ---- */

static rd_kafka_topic_partition_list_t *list_partitions(const struct kb_member *member, bool own)
{
	rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(0);

	for (int32_t i = 0; i < member->count; i++)
		if (member->places[i].is_own == own)
			rd_kafka_topic_partition_list_add(list, options_of(member)->input, i);
	return list;
}

/* Returns why the member has not read all of @partition, or NULL. */
static const char *find_block(const struct kb_member *member, int32_t partition, int64_t stable)
{
	const struct kb_place *place = &member->places[partition];
	int64_t start, end;

	if (!place->at_end || place->position < stable)
		return "has no leader, or records that its leader does not deliver";
	rd_kafka_get_watermark_offsets(member->consumer->client, options_of(member)->input,
				       partition, &start, &end);
	return place->position < end ? "has records behind an open transaction" : NULL;
}

/*
 * Returns 0 if nothing is left to read, or a negative errno. Otherwise it is 1, and sets @why.
 * Unless it @asks the leaders, it goes by the last fetches.
 */
static int find_backlog(struct kb_member *member, bool asks, char **why)
{
	rd_kafka_topic_partition_list_t *ends;
	int err = 0;

	*why = NULL;
	if (!member->membership || member->consumer->rebalance) {
		*why = kb_asprintf("waiting for group %s: %s", options_of(member)->group,
				   member->consumer->rebalance ?
				   "the offsets are part of an open transaction" :
				   "it waits for another member, or has no coordinator");
		return 1;
	}
	ends = list_partitions(member, true);
	if (asks)
		err = kb_consumer_ends(member->consumer, ends);
	for (int i = 0; !err && !*why && i < ends->cnt; i++) {
		const rd_kafka_topic_partition_t *end = &ends->elems[i];
		const char *cause = find_block(member, end->partition, end->offset);

		if (cause)
			*why = kb_asprintf("waiting for topic %s: partition %d %s", end->topic,
					   end->partition, cause);
	}
	rd_kafka_topic_partition_list_destroy(ends);
	return err ?: !!*why;
}

/* Returns whether the group is behind in another partition, or a negative errno. */
static int others_are_behind(struct kb_member *member)
{
	int ret = kb_topics_count(member->consumer, options_of(member)->input);
	rd_kafka_topic_partition_list_t *offsets, *ends;
	bool is_behind;

	if (ret < 0)
		return ret;
	place_of(member, ret - 1);
	offsets = list_partitions(member, false);
	ends = list_partitions(member, false);
	ret = kb_consumer_ends(member->consumer, ends) ?: fetch_offsets(member->consumer, offsets);
	is_behind = !ret;
	for (int i = 0; ret > 0 && i < offsets->cnt; i++)
		is_behind |= MAX(offsets->elems[i].offset, 0) < ends->elems[i].offset;
	rd_kafka_topic_partition_list_destroy(offsets);
	rd_kafka_topic_partition_list_destroy(ends);
	return ret < 0 ? ret : is_behind;
}

int kb_member_is_idle(struct kb_member *member, int64_t waited_ms)
{
	char *why;
	int ret = find_backlog(member, true, &why) ?: check_topic(member) ?:
		  commit_positions(member);

	free(why);
	if (!ret && waited_ms < OWNERLESS_MS)
		ret = others_are_behind(member);
	return ret ? MIN(ret, 0) : 1;
}

/* Returns 0 or a negative errno. */
static int look(struct kb_member *member)
{
	char *why = NULL;
	int ret = kb_topics_count(member->consumer, options_of(member)->input);

	if (ret > 0)
		ret = check_topic(member) ?: commit_positions(member) ?:
		      find_backlog(member, false, &why);
	if (why && ++member->looks < 2) {
		free(why);
	} else {
		if (why && strcmp(why, member->told ?: ""))
			kb_warn("%s", why);
		member->looks = why ? member->looks : 0;
		free(member->told);
		member->told = why;
	}
	member->active_at = kb_mono_ms();
	return MIN(ret, 0);
}

/* ---- records ---- */

static int refuse_offset(struct kb_member *member, int32_t partition)
{
	const struct kb_transform_options *options = options_of(member);
	char *number = kb_asprintf("%d", partition);
	char *reset = kb_remedy_reset(options, number, "--to-earliest");
	int err = kb_link_fail(ERANGE, "the offset of group %s is beyond the end of %s/%d; %s %s",
			       options->group, options->input, partition,
			       "if the topic was created again, run", reset);

	member->consumer->circuit->is_final = true;
	free(reset);
	free(number);
	return err;
}

/* The position in a partition is outside of its log. Returns a negative errno. */
static int find_loss(struct kb_member *member)
{
	int64_t start, end;
	int err = check_topic(member) ?: commit_positions(member);

	for (int32_t i = 0; !err && i < member->count; i++) {
		const struct kb_place *place = &member->places[i];
		char *before = member->lost;

		if (!place->is_own || place->committed < 0)
			continue;
		err = kb_consumer_range(member->consumer, i, &start, &end);
		if (!err && place->committed > end && !member->lost)
			return refuse_offset(member, i);
		if (err || place->committed >= start)
			continue;
		member->lost = kb_asprintf("%s%s%d", before ?: "", before ? "," : "", i);
		free(before);
	}
	return err ?: member->lost ? -EPIPE :
	       kb_link_fail(ECOMM, "the position is outside of the log");
}

static int take_error(struct kb_member *member, const struct kb_intake *intake,
		      const rd_kafka_message_t *message)
{
	struct kb_circuit *circuit = member->consumer->circuit;

	switch (message->err) {
	case RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET:
	case RD_KAFKA_RESP_ERR_OFFSET_OUT_OF_RANGE:
		/* The records of this batch have no output, so their positions must not commit. */
		for (int32_t i = 0; intake->records && i < member->count; i++)
			member->places[i].position = member->places[i].committed;
		return find_loss(member);
	case RD_KAFKA_RESP_ERR_INCONSISTENT_GROUP_PROTOCOL:
		circuit->is_final = !member->has_joined;
		return kb_link_fail(EBUSY,
				    "group %s is in use by %s, by other consumers or as a queue",
				    circuit->options->group,
				    "a transform without --bootstrap-server");
	case RD_KAFKA_RESP_ERR_INVALID_SESSION_TIMEOUT:
		circuit->is_final = true;
		return kb_link_fail(EINVAL, "the broker refuses the session's timeout; %s",
				    "set session.timeout.ms in the --client-config file");
	default:
		return kb_link_fail_code(member->consumer, message->err,
					 rd_kafka_message_errstr(message));
	}
}

/* Returns 1 for a record, 0 for an event, or a negative errno. */
static int take_message(struct kb_member *member, struct kb_intake *intake,
			const rd_kafka_message_t *message)
{
	struct kbroker_message record;
	struct kb_place *place;
	int err;

	if (message->err && message->err != RD_KAFKA_RESP_ERR__PARTITION_EOF)
		return take_error(member, intake, message);
	place = place_of(member, message->partition);
	if (!place->is_own || message->offset < place->position)
		return 0;
	if (message->err) {
		place->at_end = true;
		place->position = message->offset;
		return 0;
	}
	err = kb_consumer_convert(message, &record, &member->consumer->circuit->append_time);
	if (err)
		return err;
	kb_intake_add(intake, &record);
	place->at_end = false;
	place->position = message->offset + 1;
	return 1;
}

int kb_member_take(struct kb_member *member, struct kb_intake *intake, int64_t until)
{
	struct kb_link *consumer = member->consumer;
	rd_kafka_message_t *message;
	int ret = member->failure, wait_ms = 0;

	while (!ret && !kb_interrupted()) {
		if (consumer->rebalance && intake->records)
			return 0;
		ret = consumer->rebalance ? rebalance(member) : 0;
		if (ret)
			break;
		message = kb_consumer_poll(consumer, wait_ms);
		if (message) {
			ret = take_message(member, intake, message);
			rd_kafka_message_destroy(message);
			wait_ms = 0;
			continue;
		}
		rd_kafka_poll(consumer->client, 0);
		if (!intake->records &&
		    (consumer->is_cut_off || kb_mono_ms() - member->active_at >= LOOK_MS))
			ret = look(member);
		wait_ms = (int)MIN(until - kb_mono_ms(), POLL_MS);
		if (wait_ms <= 0)
			break;
	}
	if (!ret && kb_interrupted() && !intake->records && !consumer->rebalance)
		ret = check_topic(member) ?: commit_positions(member);
	member->failure = MIN(ret, 0);
	return ret;
}
