// SPDX-License-Identifier: GPL-2.0-only
/*
 * DescribeAcls, CreateAcls and DeleteAcls 1-3. Without authorizer.class.name the broker uses no ACLs, and the error
 * message explains how access is decided instead.
 */
#include <linux/mm.h>

#include "auth/access.h"
#include "ops/acl_ops.h"
#include "server/admin.h"

/* Timeout for a change, because these requests have no timeout field, ms */
#define KBR_ACLS_TIMEOUT_MS	30000

/* Highest resource type and operation that Kafka defines; this broker stores ACLs for only some of them */
#define KBR_KAFKA_RESOURCE_MAX	7
#define KBR_KAFKA_OPERATION_MAX	14

#define KBR_NO_ACLS \
	"authorizer.class.name is not set: access is controlled by each topic's owner, group and mode"

/* Read an ACL or, with @filter, an ACL filter, whose strings may be null. */
static void kbr_acls_get(struct kbr_wire_reader *r, bool filter, struct kbr_acl *acl)
{
	acl->resource = kbr_get_s8(r);
	acl->name = filter ? kbr_get_nullable_string(r) : kbr_get_string(r);
	acl->pattern = kbr_get_s8(r);
	acl->principal = filter ? kbr_get_nullable_string(r) : kbr_get_string(r);
	acl->host = filter ? kbr_get_nullable_string(r) : kbr_get_string(r);
	acl->operation = kbr_get_s8(r);
	acl->permission = kbr_get_s8(r);
	kbr_get_tags(r);
}

/* Validate @acl with kbr_acl_take(), but return -ENOENT for a filter that Kafka accepts and no stored ACL can match. */
static int kbr_acls_take(struct kbr_acl *acl, bool filter, char host[KBR_ACL_HOST_MAX + 1],
			 struct kbr_refusal *why)
{
	int err = kbr_acl_take(acl, filter, host, why);

	if (err && filter && acl->resource && acl->resource <= KBR_KAFKA_RESOURCE_MAX &&
	    acl->operation && acl->operation <= KBR_KAFKA_OPERATION_MAX &&
	    acl->pattern && acl->pattern <= KBR_ACL_PREFIXED &&
	    acl->permission && acl->permission <= KBR_ACL_ALLOW)
		return -ENOENT;
	return err;
}

/* May the client describe or alter ACLs (@operation)? Return: 0, or a Kafka error and @why. */
static s16 kbr_acls_check(struct kbr_request *req, enum kbr_acl_operation operation,
			  struct kbr_refusal *why)
{
	const struct kbr_client client = kbr_request_client(req);

	if (!kbr_access_uses_acls(client.broker)) {
		kbr_refuse(why, -EOPNOTSUPP, 0, KBR_NO_ACLS);
		return KBR_KAFKA_SECURITY_DISABLED;
	}
	if (kbr_client_may_admin(&client, operation))
		return 0;
	kbr_client_refuse(&client, "only the broker's owner may see and change ACLs", why);
	return KBR_KAFKA_CLUSTER_AUTHORIZATION;
}

/* Write the fields of an ACL that follow its resource. */
static void kbr_acls_put(struct kbr_wire_writer *w, const struct kbr_acl *acl)
{
	kbr_put_str(w, &acl->principal);
	kbr_put_str(w, &acl->host);
	kbr_put_s8(w, acl->operation);
	kbr_put_s8(w, acl->permission);
	kbr_put_tags(w);
}

/* ---- DescribeAcls ---- */

/**
 * struct kbr_acls_page - state while ACLs are written to a response, grouped by resource
 * @req: the request
 * @last: first ACL of the current resource
 * @resources: resources in the reply
 * @count_at: position of the current resource's ACL count in the reply
 * @count: ACLs of the current resource so far
 */
struct kbr_acls_page {
	struct kbr_request *req;
	struct kbr_acl last;
	s32 resources;
	size_t count_at;
	s32 count;
};

static void kbr_acls_end_resource(struct kbr_acls_page *page)
{
	if (!page->resources)
		return;
	kbr_wire_writer_patch_count(&page->req->reply, page->count_at, page->count);
	kbr_put_tags(&page->req->reply);
}

static bool kbr_acls_describe(const struct kbr_acl *acl, void *arg)
{
	struct kbr_acls_page *page = arg;
	struct kbr_wire_writer *w = &page->req->reply;

	/* The strings of @page->last stay valid for the whole walk over the ACLs. */
	if (!page->resources || acl->resource != page->last.resource ||
	    acl->pattern != page->last.pattern || !kbr_str_same(&acl->name, &page->last.name)) {
		kbr_acls_end_resource(page);
		kbr_put_s8(w, acl->resource);
		kbr_put_str(w, &acl->name);
		kbr_put_s8(w, acl->pattern);
		page->count_at = kbr_put_open_count(w);
		page->count = 0;
		page->resources++;
		page->last = *acl;
	}
	kbr_acls_put(w, acl);
	page->count++;
	return !w->err;
}

static enum kbr_request_state kbr_describe_acls_start(struct kbr_request *req)
{
	struct kbr_acls_page page = { .req = req };
	struct kbr_wire_writer *w = &req->reply;
	char host[KBR_ACL_HOST_MAX + 1];
	struct kbr_refusal why = {};
	struct kbr_acl filter;
	size_t at;
	s16 code;
	int err;

	kbr_acls_get(&req->body, true, &filter);
	code = kbr_acls_check(req, KBR_ACL_DESCRIBE, &why);
	err = code ? -EACCES : kbr_acls_take(&filter, true, host, &why);
	if (err == -EINVAL)
		code = KBR_KAFKA_INVALID_REQUEST;
	kbr_put_s32(w, 0);		/* throttle */
	kbr_put_error(w, code, code ? why.text : NULL);
	at = kbr_put_open_count(w);
	if (!err) {
		kbr_acl_each(kbr_request_broker(req), &filter, 0, kbr_acls_describe, &page);
		kbr_acls_end_resource(&page);
	}
	kbr_wire_writer_patch_count(w, at, page.resources);
	kbr_put_tags(w);
	return KBR_REQUEST_DONE;
}

const struct kbr_handler kbr_handle_describe_acls = {
	.start = kbr_describe_acls_start,
	.looks = true,
};

/* ---- CreateAcls, DeleteAcls ---- */

/*
 * All ACLs of a request change in one operation, so that an Allow never takes effect before the Deny that limits it. As
 * in Kafka, only a malformed ACL gets its own error. So @admin has one item: @admin->inner_left counts the ACLs or
 * filters, @admin->error_at is the position of the first result, and @admin->validate_only means that the whole request
 * was refused.
 */
static bool kbr_change_acls_deletes(const struct kbr_request *req)
{
	return req->header.key == KBR_API_DELETE_ACLS;
}

static bool kbr_delete_acls_put(const struct kbr_acl *acl, void *arg)
{
	struct kbr_acls_page *page = arg;
	struct kbr_wire_writer *w = &page->req->reply;

	kbr_put_s16(w, 0);
	kbr_put_string(w, NULL);
	kbr_put_s8(w, acl->resource);
	kbr_put_str(w, &acl->name);
	kbr_put_s8(w, acl->pattern);
	kbr_acls_put(w, acl);
	page->count++;
	return !w->err;
}

/* Write the matching ACLs to the response before they are deleted. Return: their number. */
static u32 kbr_delete_acls_list(struct kbr_request *req, struct kbr_admin *admin)
{
	struct kbr_acls_page page = { .req = req };
	struct kbr_wire_reader r = req->body;
	struct kbr_wire_writer *w = &req->reply;
	char host[KBR_ACL_HOST_MAX + 1];
	struct kbr_acl filter;
	u32 found = 0;
	size_t at;
	s32 i;

	for (i = 0; i < admin->inner_left && !kbr_request_is_futile(req); i++) {
		struct kbr_refusal why = {};
		int err;

		kbr_acls_get(&r, true, &filter);
		err = kbr_acls_take(&filter, true, host, &why);
		kbr_put_s16(w, err == -EINVAL ? KBR_KAFKA_INVALID_REQUEST : 0);
		kbr_put_string(w, err == -EINVAL ? why.text : NULL);
		at = kbr_put_open_count(w);
		page.count = 0;
		if (!err)
			kbr_acl_each(kbr_request_broker(req), &filter, 0, kbr_delete_acls_put, &page);
		kbr_wire_writer_patch_count(w, at, page.count);
		kbr_put_tags(w);
		found += page.count;
	}
	return found;
}

/* Start one operation for all well-formed ACLs or filters of the request. */
static int kbr_change_acls_alter(struct kbr_request *req, struct kbr_admin *admin, u32 *op_id,
				 struct kbr_refusal *why)
{
	bool deletes = kbr_change_acls_deletes(req);
	struct kbr_wire_reader r = req->body;
	char host[KBR_ACL_HOST_MAX + 1];
	struct kbr_acl *acls, acl;
	u32 count = 0;
	int err = 0;
	s32 i;

	acls = kvmalloc_array(admin->inner_left, sizeof(*acls), GFP_KERNEL_ACCOUNT);
	if (!acls)
		return -ENOMEM;
	for (i = 0; i < admin->inner_left; i++) {
		kbr_acls_get(&r, deletes, &acls[count]);
		acl = acls[count];
		count += !kbr_acl_take(&acl, deletes, host, NULL);
	}
	if (count && (!deletes || kbr_delete_acls_list(req, admin)))
		err = kbr_acl_alter(kbr_request_broker(req), acls, count, deletes, op_id, why);
	kvfree(acls);
	return err;
}

static s16 kbr_change_acls_begin(struct kbr_request *req, struct kbr_admin *admin, u32 *op_id,
				 struct kbr_refusal *why)
{
	s32 max = kbr_change_acls_deletes(req) ? KBR_ACL_FILTERS_MAX : KBR_ACLS_MAX;
	s16 code = kbr_acls_check(req, KBR_ACL_ALTER, why);

	if (!code && admin->inner_left > max)
		code = kbr_admin_entry_code(kbr_refuse(why, -E2BIG, 0, "a request can have at most %d %s", max,
						       kbr_change_acls_deletes(req) ? "filters" : "ACLs"));
	code = code ?: kbr_admin_code(kbr_admin_check_room(req, why));
	admin->validate_only = code;
	return code ?: kbr_admin_entry_code(kbr_change_acls_alter(req, admin, op_id, why));
}

static void kbr_change_acls_answer(struct kbr_request *req, struct kbr_admin *admin, s16 code,
				   const char *message)
{
	bool deletes = kbr_change_acls_deletes(req);
	struct kbr_wire_writer *w = &req->reply;
	char host[KBR_ACL_HOST_MAX + 1];
	struct kbr_acl acl;
	s32 i;

	/* kbr_delete_acls_list() has already written the deleted ACLs to the reply. */
	if (deletes && !code && w->len > admin->error_at)
		return;
	w->len = admin->error_at;
	for (i = 0; i < admin->inner_left && !kbr_request_is_futile(req); i++) {
		struct kbr_refusal why = {};
		bool wrong;

		kbr_acls_get(&req->body, deletes, &acl);
		wrong = !admin->validate_only && kbr_acls_take(&acl, deletes, host, &why) == -EINVAL;
		kbr_put_s16(w, wrong ? KBR_KAFKA_INVALID_REQUEST : code);
		kbr_put_string(w, wrong ? why.text : message);
		if (deletes)
			kbr_put_count(w, 0);
		kbr_put_tags(w);
	}
}

static const struct kbr_admin_calls kbr_change_acls_calls = {
	.begin = kbr_change_acls_begin,
	.answer = kbr_change_acls_answer,
	.code = kbr_admin_entry_code,
	.right = KBR_ACL_ALTER,
};

static enum kbr_request_state kbr_change_acls_start(struct kbr_request *req)
{
	struct kbr_admin *admin = kbr_admin_alloc(req, &kbr_change_acls_calls);

	if (!admin)
		return KBR_REQUEST_CLOSE;
	kbr_put_s32(&req->reply, 0);	/* throttle */
	admin->inner_left = kbr_get_count(&req->body);
	admin->left = !!admin->inner_left;
	kbr_put_count(&req->reply, admin->inner_left);
	admin->error_at = req->reply.len;
	return kbr_admin_run(req, KBR_ACLS_TIMEOUT_MS);
}

const struct kbr_handler kbr_handle_change_acls = {
	.start = kbr_change_acls_start,
	.resume = kbr_admin_resume,
	.drop = kbr_admin_drop,
	.lasting = true,
};
