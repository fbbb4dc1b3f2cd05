// SPDX-License-Identifier: GPL-2.0-or-later
/* Copying the source's ACLs, and naming the users that are missing; see access.h. Nothing is ever removed. */
#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "kbroker-mirror/compare/access.h"
#include "kbroker-mirror/text.h"
#include "kernel/objects.h"

#define ASK_MS		20000

/**
 * struct acl - an ACL; the numbers are those of Kafka's protocol, which the broker and librdkafka share
 * @principal: such as "User:alice"
 * @host: an address, or "*"
 * @name: of the resource
 * @resource: enum kbroker_acl_resource, 0 if librdkafka does not know it
 * @pattern: enum kbroker_acl_pattern
 * @operation: enum kbroker_acl_operation
 * @permission: enum kbroker_acl_permission
 */
struct acl {
	const char *principal;
	const char *host;
	const char *name;
	uint8_t resource;
	uint8_t pattern;
	uint8_t operation;
	uint8_t permission;
};

void kb_access_add_user(struct kb_access *access, const char *user)
{
	if (user[0] && strcmp(user, "*") && strcmp(user, "ANONYMOUS") && !kb_patterns_have(&access->users, user))
		kb_patterns_add(&access->users, user);
}

bool kb_access_send(struct kb_access *access, struct nl_msg *msg, const char *what)
{
	uint32_t op = 0;
	int err;

	if (access->dry) {
		kb_finding_add(access->findings, KB_FINDING_BEHIND, NULL,
			       "%s has not been copied yet", what);
		nlmsg_free(msg);
		return false;
	}
	err = kb_nl_call(access->nl, msg, kb_op_take_id, &op);
	if (!kb_op_result(access->nl, err, op, NULL, "cannot copy %s", what))
		return true;
	kb_finding_add(access->findings, KB_FINDING_DIFFERS, NULL, "the broker refuses %s", what);
	return false;
}

/* ---- ACLs ---- */

static const char *word(const char *const *words, size_t count, uint8_t index)
{
	return index < count && words[index] && words[index][0] && index > 1 ? words[index] : "unknown";
}

/* No two ACLs have the same text. */
static char *acl_text(const struct acl *acl)
{
	char host[INET6_ADDRSTRLEN];
	struct in6_addr address;
	/* Kafka writes all zeros of an IPv6 address. */
	bool is_v6 = inet_pton(AF_INET6, acl->host, &address) == 1 && inet_ntop(AF_INET6, &address, host, sizeof(host));

	return kb_asprintf("the ACL that %s %s at host %s to %s the %s %s'%s'",
			   acl->permission == KBROKER_ACL_PERMISSION_DENY ? "forbids" : "allows", acl->principal,
			   is_v6 ? host : acl->host,
			   word(kb_acl_operations, ARRAY_SIZE(kb_acl_operations), acl->operation),
			   word(kb_acl_resources, ARRAY_SIZE(kb_acl_resources), acl->resource),
			   acl->pattern == KBROKER_ACL_PATTERN_PREFIXED ? "prefix " : "", acl->name);
}

static void take_local_acl(const struct kb_nl_msg *msg, void *texts)
{
	char *text = acl_text(&(struct acl) {
		kb_attr_text(msg->attrs[KBROKER_A_ACL_PRINCIPAL]), kb_attr_text(msg->attrs[KBROKER_A_ACL_HOST]),
		kb_attr_text(msg->attrs[KBROKER_A_ACL_NAME]), kb_attr_u8(msg->attrs[KBROKER_A_ACL_RESOURCE]),
		kb_attr_u8(msg->attrs[KBROKER_A_ACL_PATTERN]), kb_attr_u8(msg->attrs[KBROKER_A_ACL_OPERATION]),
		kb_attr_u8(msg->attrs[KBROKER_A_ACL_PERMISSION]),
	});

	kb_patterns_add(texts, text);
	free(text);
}

static struct acl acl_of(const rd_kafka_AclBinding_t *binding)
{
	return (struct acl) {
		rd_kafka_AclBinding_principal(binding), rd_kafka_AclBinding_host(binding),
		rd_kafka_AclBinding_name(binding), rd_kafka_AclBinding_restype(binding),
		rd_kafka_AclBinding_resource_pattern_type(binding), rd_kafka_AclBinding_operation(binding),
		rd_kafka_AclBinding_permission_type(binding),
	};
}

static bool is_here(const struct acl *acl, const struct kb_patterns *here)
{
	char *text = acl_text(acl);
	bool found = kb_patterns_have(here, text);

	free(text);
	return found;
}

/*
 * Older versions of librdkafka give transactional ids, delegation tokens and users the same unknown type. Of these,
 * only a transactional id can be written to. An ACL that allows more counts as one only if its principal may write.
 */
static void find_resource(struct acl *acl, const rd_kafka_AclBinding_t **bindings, size_t count,
			  const struct kb_patterns *here)
{
	struct acl guess = *acl;
	bool found;

	guess.resource = KBROKER_ACL_RESOURCE_TRANSACTIONAL_ID;
	for (found = is_here(&guess, here); !found && count--;) {
		struct acl other = acl_of(bindings[count]);

		found = !other.resource && other.operation == KBROKER_ACL_OPERATION_WRITE &&
			other.pattern == acl->pattern && !strcmp(other.name, acl->name) &&
			(acl->permission == KBROKER_ACL_PERMISSION_DENY ||
			 (other.permission == acl->permission && !strcmp(other.principal, acl->principal)));
	}
	if (found)
		*acl = guess;
}

/* False if the ACL is missing afterwards */
static bool copy_acl(struct kb_access *access, const struct acl *acl)
{
	char *text = kb_disarm(acl_text(acl));
	struct nl_msg *msg;
	bool copied = false;

	if (acl->resource) {
		msg = kb_request(access->nl, KBROKER_CMD_ACL_SET, 0);
		kb_put_text(msg, KBROKER_A_ACL_PRINCIPAL, acl->principal);
		kb_put_text(msg, KBROKER_A_ACL_HOST, acl->host);
		kb_put_text(msg, KBROKER_A_ACL_NAME, acl->name);
		kb_put_u8(msg, KBROKER_A_ACL_RESOURCE, acl->resource);
		kb_put_u8(msg, KBROKER_A_ACL_PATTERN, acl->pattern);
		kb_put_u8(msg, KBROKER_A_ACL_OPERATION, acl->operation);
		kb_put_u8(msg, KBROKER_A_ACL_PERMISSION, acl->permission);
		copied = kb_access_send(access, msg, text);
	} else {
		kb_finding_add(access->findings, KB_FINDING_DIFFERS, NULL,
			       "%s is not copied; if it is for a transactional id, add it with 'kbroker acl add'",
			       text);
	}
	free(text);
	return copied;
}

/* Returns how many of the ACLs with this permission are missing afterwards. */
static size_t copy_acls_of(struct kb_access *access, uint8_t permission, const rd_kafka_AclBinding_t **bindings,
			   size_t count, const struct kb_patterns *here)
{
	size_t i, missing = 0;

	for (i = 0; i < count; i++) {
		struct acl acl = acl_of(bindings[i]);

		if (acl.permission != permission)
			continue;
		if (!strncmp(acl.principal, "User:", 5))
			kb_access_add_user(access, acl.principal + 5);
		if (!acl.resource)
			find_resource(&acl, bindings, count, here);
		missing += !is_here(&acl, here) && !copy_acl(access, &acl);
	}
	return missing;
}

/* An ACL that forbids something limits those that allow it, so these follow only when it is here. */
static void take_acls(struct kb_access *access, const rd_kafka_AclBinding_t **bindings, size_t count,
		      const struct kb_patterns *here)
{
	char *class = kb_config_value(access->nl, NULL, "authorizer.class.name");

	if (copy_acls_of(access, KBROKER_ACL_PERMISSION_DENY, bindings, count, here) && !access->dry)
		kb_finding_add(access->findings, KB_FINDING_DIFFERS, NULL,
			       "no ALLOW ACL is copied while a DENY ACL is missing");
	else if (!copy_acls_of(access, KBROKER_ACL_PERMISSION_ALLOW, bindings, count, here) && !access->dry)
		kb_finding_add(access->findings, KB_FINDING_NOTE, NULL, "the source's %zu ACLs are here", count);
	if (class && !class[0])
		kb_finding_add(access->findings, KB_FINDING_NOTE, NULL,
			       "the broker does not use its ACLs until its config authorizer.class.name is set");
	free(class);
}

static int copy_acls(struct kb_access *access)
{
	rd_kafka_t *client = kb_source_client(access->source);
	const rd_kafka_AclBinding_t **bindings = NULL;
	struct kb_patterns here = { 0 };
	rd_kafka_AclBindingFilter_t *all;
	rd_kafka_resp_err_t refusal;
	rd_kafka_queue_t *queue;
	rd_kafka_event_t *event;
	size_t count = 0;
	int err;

	err = kb_nl_call(access->nl, kb_request(access->nl, KBROKER_CMD_ACL_GET, NLM_F_DUMP), take_local_acl, &here);
	if (err)
		return kb_nl_refused(access->nl, err, NULL, "cannot list the ACLs");
	all = rd_kafka_AclBindingFilter_new(RD_KAFKA_RESOURCE_ANY, NULL, RD_KAFKA_RESOURCE_PATTERN_ANY, NULL, NULL,
					    RD_KAFKA_ACL_OPERATION_ANY, RD_KAFKA_ACL_PERMISSION_TYPE_ANY, NULL, 0);
	queue = rd_kafka_queue_new(client);
	rd_kafka_DescribeAcls(client, all, NULL, queue);
	event = rd_kafka_queue_poll(queue, ASK_MS);
	refusal = event ? rd_kafka_event_error(event) : RD_KAFKA_RESP_ERR__TIMED_OUT;
	if (!refusal)
		bindings = rd_kafka_DescribeAcls_result_acls(rd_kafka_event_DescribeAcls_result(event), &count);
	/* librdkafka can hand out a refusal as an empty list. */
	if (count)
		take_acls(access, bindings, count, &here);
	else
		kb_finding_add(access->findings, KB_FINDING_DIFFERS, NULL, "the source shows no ACLs: %s",
			       refusal ? rd_kafka_err2str(refusal) :
					 "the source has no ACLs or does not use them, or this user may not describe the cluster");
	rd_kafka_event_destroy(event);
	rd_kafka_queue_destroy(queue);
	rd_kafka_AclBinding_destroy(all);
	kb_patterns_free(&here);
	return KB_OK;
}

/* ---- users ---- */

static void take_local_user(const struct kb_nl_msg *msg, void *names)
{
	kb_patterns_add(names, kb_attr_text(msg->attrs[KBROKER_A_USER_NAME]));
}

/* No broker hands out its passwords. */
static int name_users(struct kb_access *access)
{
	struct kb_patterns here = { 0 };
	char *missing = NULL;
	size_t i;
	int err;

	err = kb_nl_call(access->nl, kb_request(access->nl, KBROKER_CMD_USER_GET, NLM_F_DUMP), take_local_user, &here);
	if (err)
		return kb_nl_refused(access->nl, err, NULL, "cannot list the users");
	for (i = 0; i < access->users.count; i++)
		if (!kb_patterns_have(&here, access->users.list[i]))
			kb_text_add(&missing, "'%s'", access->users.list[i]);
	if (missing)
		kb_finding_add(access->findings, KB_FINDING_NOTE, NULL,
			       "these users need 'kbroker user add' if they log in with a password: %s", missing);
	free(missing);
	kb_patterns_free(&here);
	return KB_OK;
}

int kb_access_copy(struct kb_access *access)
{
	int ret = kb_access_copy_quotas(access) ?: copy_acls(access) ?: name_users(access);

	kb_patterns_free(&access->users);
	return ret;
}
