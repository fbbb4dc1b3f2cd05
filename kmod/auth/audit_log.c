// SPDX-License-Identifier: GPL-2.0-only
/*
 * Records of the kernel's audit log; see audit_log.h. Documentation/security-reference.rst has their form.
 * Without CONFIG_AUDIT, auditing is never on.
 */
#include <linux/audit.h>
#include <linux/slab.h>
#include <linux/string.h>
#include <linux/string_helpers.h>

#include "auth/audit_log.h"

/* An escaped text is cut after so many bytes, so that the audit daemon takes the whole record. */
#define KBR_AUDIT_FIELD_MAX	2048

static const char *const kbr_audit_kinds[KBR_AUDIT_KINDS] = {
	[KBROKER_AUDIT_KIND_REFUSAL] = "refusal",
	[KBROKER_AUDIT_KIND_OPEN_REFUSAL] = "open-refusal",
	[KBROKER_AUDIT_KIND_LOGIN_FAILURE] = "login-failure",
	[KBROKER_AUDIT_KIND_REQUEST] = "rights-request",
	[KBROKER_AUDIT_KIND_CHANGE] = "rights-change",
};

static const char *const kbr_audit_fields[KBR_AUDIT_TEXTS] = {
	[KBR_AUDIT_PRINCIPAL] = "principal",
	[KBR_AUDIT_HOST] = "host",
	[KBR_AUDIT_COMM] = "comm",
	[KBR_AUDIT_OPERATION] = "operation",
	[KBR_AUDIT_RESOURCE] = "resource",
	[KBR_AUDIT_NAME] = "name",
	[KBR_AUDIT_VALUE] = "value",
};

/* Programs split records at spaces and quotes, and a user's text must not become fields of its own. */
static void kbr_audit_log_text(struct audit_buffer *log, const char *field, const char *text, char *room)
{
	int len = string_escape_str(text, room, KBR_AUDIT_FIELD_MAX, ESCAPE_HEX | ESCAPE_NAP | ESCAPE_APPEND,
				    " \"'\\");

	audit_log_format(log, " %s=\"%.*s\"", field, min(len, KBR_AUDIT_FIELD_MAX), room);
}

void kbr_audit_log(const char *name, const struct kbr_audit_record *record)
{
	struct audit_buffer *log;
	unsigned int i;
	char *room;

	if (!audit_enabled)
		return;
	room = kmalloc(KBR_AUDIT_FIELD_MAX, GFP_KERNEL);
	/* The backlog is shorter than a report can be: wait for room. */
	log = audit_log_start(NULL, GFP_KERNEL, AUDIT_KERNEL_OTHER);
	if (!log)
		goto out;
	audit_log_format(log, "module=kbroker event=%s broker=\"%s\"", kbr_audit_kinds[record->kind], name);
	if (record->pid)
		audit_log_format(log, " pid=%d uid=%u auid=%u", record->pid, record->uid, record->login_uid);
	for (i = 0; room && i < KBR_AUDIT_TEXTS; i++)
		if (record->text[i])
			kbr_audit_log_text(log, kbr_audit_fields[i], record->text[i], room);
	if (record->op_id)
		audit_log_format(log, " op_id=%u", record->op_id);
	audit_log_format(log, " times=%u missed=%u res=%d", record->times, record->missed,
			 record->kind >= KBROKER_AUDIT_KIND_REQUEST);
	audit_log_end(log);
out:
	kfree(room);
}
