// SPDX-License-Identifier: GPL-2.0-only
/*
 * The heartbeats of share consumers. Members share partitions, so none has to give one up before
 * another gets it: each heartbeat takes its member straight to the group's epoch.
 */
#include "broker/mode.h"
#include "groups/group_config.h"
#include "groups/group_memory.h"
#include "groups/group_topics.h"
#include "groups/share/assignor.h"
#include "groups/share/log.h"
#include "groups/share/member.h"

/* Find the member that sent @beat, or add it if it is joining. Returns Kafka's error. */
static s16 kbr_share_member_enter(struct kbr_group *group, const struct kbr_consumer_beat *beat,
				  struct kbr_share_member **found, const char **why)
{
	struct kbr_share_group *share = group->share;
	struct kbr_share_member *member;

	list_for_each_entry(member, &share->members, node) {
		if (!kbr_str_same(&member->id, &beat->member_id))
			continue;
		*found = member;
		if (beat->epoch <= KBR_CONSUMER_JOIN || beat->epoch == member->epoch ||
		    beat->epoch == member->previous_epoch)
			return 0;
		*why = "the member epoch does not match: the member must rejoin";
		return KBR_KAFKA_FENCED_MEMBER_EPOCH;
	}
	if (beat->epoch != KBR_CONSUMER_JOIN) {
		*why = "the group has no such member";
		return KBR_KAFKA_UNKNOWN_MEMBER_ID;
	}
	if (share->members_count >= READ_ONCE(group->groups->broker->config.share_max_size)) {
		*why = "the group has reached group.share.max.size members";
		return KBR_KAFKA_GROUP_MAX_SIZE_REACHED;
	}
	member = kbr_group_mem_alloc(group, sizeof(*member), 0);
	if (!member)
		return KBR_KAFKA_GROUP_MAX_SIZE_REACHED;
	member->client_id.len = -1;
	member->rack.len = -1;
	list_add_tail(&member->node, &share->members);
	share->members_count++;
	*found = member;
	return 0;
}

/* Create partition states for @member's existing topics. After an error, the next heartbeat retries. */
static s16 kbr_share_member_add_topics(struct kbr_group *group, struct kbr_share_member *member,
				       const struct kbr_consumer_beat *beat)
{
	int topics = atomic_read(&group->groups->topics);
	const struct kbr_str *name = member->names->at;
	struct kbr_topic *topic;
	s16 code = 0;
	bool writer;

	for (; name < member->names->at + member->names->count && !code; name++) {
		topic = kbr_topic_unless_condemned(kbr_topic_lookup(group->groups->broker, name->at));
		/* Compare the full name: with an embedded NUL, it would bypass the ACLs of the topic found. */
		if (topic && kbr_str_equal(name, topic->name)) {
			writer = beat->may_use(beat->ctx, topic, KBR_MAY_PRODUCE);
			code = kbr_share_group_add_locked(group, topic->id,
							  kbr_topic_partitions(topic),
							  writer ? KBR_SHARE_WRITER : 0);
		}
		kbr_topic_put(topic);
		cond_resched();
	}
	if (!code)
		member->topics = topics;
	return code;
}

/* Apply the fields of @beat to @member. After an error, the caller must remove the member. */
static s16 kbr_share_member_update(struct kbr_group *group, struct kbr_share_member *member,
				   const struct kbr_consumer_beat *beat)
{
	size_t before = READ_ONCE(group->bytes);
	struct kbr_consumer_names *names;
	bool same;

	if (kbr_consumer_set_text_locked(group, &member->id, &beat->member_id) < 0 ||
	    kbr_consumer_set_text_locked(group, &member->rack, &beat->rack) < 0 ||
	    kbr_consumer_set_text_locked(group, &member->client_id, &beat->client_id) < 0 ||
	    kbr_consumer_set_text_locked(group, &member->client_host, &beat->client_host) < 0)
		return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	if (READ_ONCE(group->bytes) > before && !kbr_group_members_fit(group))
		return KBR_KAFKA_GROUP_MAX_SIZE_REACHED;
	if (beat->names_count < 0)
		return 0;
	names = kbr_consumer_names_make(group, beat->names, beat->names_count, kbr_group_mem_size(member->names));
	if (!names)
		return KBR_KAFKA_GROUP_MAX_SIZE_REACHED;
	same = member->names && kbr_consumer_names_same(names, member->names);
	kbr_group_mem_free(member->names);
	member->names = names;
	if (same)
		return 0;
	kbr_share_group_bump_locked(group);
	return kbr_share_member_add_topics(group, member, beat);
}

static s16 kbr_share_member_do_beat(struct kbr_group *group, const struct kbr_consumer_beat *beat, s64 now,
				    struct kbr_consumer_answer *answer)
{
	struct kbr_share_member *member = NULL;
	struct kbr_group_config config;
	s16 code;

	kbr_share_group_tick_locked(group, now);
	code = kbr_share_member_enter(group, beat, &member, &answer->why);
	if (code)
		return code;
	if (beat->epoch != KBR_CONSUMER_LEAVE)
		code = kbr_share_member_update(group, member, beat);
	if (code || beat->epoch == KBR_CONSUMER_LEAVE) {
		kbr_share_group_dismiss_locked(group, member);
		return code;
	}
	kbr_group_config_get(group->groups->broker, &group->name, group->share->self.value.flags, &config);
	member->deadline = now + config.session_ms;
	if (member->topics != atomic_read(&group->groups->topics))
		kbr_share_member_add_topics(group, member, beat);
	if (!kbr_share_assignor_run_locked(group))
		return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	member->epoch = group->generation;
	if (beat->epoch != member->epoch)
		member->previous_epoch = beat->epoch;
	if (beat->epoch != member->epoch || beat->names_count >= 0)
		answer->assigned = &member->assigned;
	answer->epoch = member->epoch;
	answer->heartbeat_ms = config.heartbeat_ms;
	return 0;
}

bool kbr_share_member_beat(struct kbr_group *group, const struct kbr_consumer_beat *beat, s64 now,
			   struct kbr_group_wait *wait, kbr_consumer_tell tell, void *ctx)
{
	struct kbr_consumer_answer answer = { .member_id = beat->member_id, .epoch = beat->epoch };
	bool passes;
	s16 code;

	mutex_lock(&group->lock);
	code = beat->epoch == KBR_CONSUMER_JOIN ? kbr_share_group_open_locked(group, 0) :
						  kbr_share_group_check_locked(group);
	/* The member's group has expired or was deleted, so the member must rejoin. */
	if (code == KBR_KAFKA_GROUP_ID_NOT_FOUND && beat->epoch != KBR_CONSUMER_JOIN)
		code = KBR_KAFKA_UNKNOWN_MEMBER_ID;
	if (!code)
		code = kbr_share_member_do_beat(group, beat, now, &answer);
	/* Send an assignment only once the states of its partitions are on disk. */
	if (code || answer.assigned)
		code = kbr_share_log_finish_locked(group, code, wait);
	/* A client must retry if the disk or the memory is full. The limit of members sets @why. */
	passes = code == KBR_KAFKA_STORAGE_ERROR ||
		 (code == KBR_KAFKA_GROUP_MAX_SIZE_REACHED && !answer.why);
	if (code)
		answer = (struct kbr_consumer_answer) { .code = code, .why = answer.why ?: kbr_share_group_why(code) };
	if (passes)
		answer.code = KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	tell(ctx, &answer);
	kbr_group_arm_locked(group, now);
	mutex_unlock(&group->lock);
	return !wait->group;
}
