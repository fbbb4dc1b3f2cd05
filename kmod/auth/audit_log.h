/* SPDX-License-Identifier: GPL-2.0-only */
/* Writes records of the audit trail to the kernel's audit log. */
#ifndef _KBR_AUTH_AUDIT_LOG_H
#define _KBR_AUTH_AUDIT_LOG_H

#include "auth/audit.h"

/** kbr_audit_log() - write @record of the broker @name, if auditing is on; never waits for the audit daemon */
void kbr_audit_log(const char *name, const struct kbr_audit_record *record);

#endif /* _KBR_AUTH_AUDIT_LOG_H */
