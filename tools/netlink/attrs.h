/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Attributes of the netlink family "kbroker". Integers are big-endian.
 *
 * A getter returns 0 or "" for an attribute that is NULL or too short. A setter
 * aborts when the message has no room left: see kb_nl_request().
 */
#ifndef KBROKER_NETLINK_ATTRS_H
#define KBROKER_NETLINK_ATTRS_H

#include <netlink/attr.h>
#include <stddef.h>
#include <stdint.h>

uint8_t kb_attr_u8(const struct nlattr *attr);
uint16_t kb_attr_u16(const struct nlattr *attr);
uint32_t kb_attr_u32(const struct nlattr *attr);
uint64_t kb_attr_u64(const struct nlattr *attr);
int32_t kb_attr_s32(const struct nlattr *attr);
int64_t kb_attr_s64(const struct nlattr *attr);
const char *kb_attr_text(const struct nlattr *attr);

/** kb_attrs_parse() - index the attributes of @nest by type in @attrs, which has @max + 1 entries */
void kb_attrs_parse(struct nlattr **attrs, int max, const struct nlattr *nest);

void kb_put_u8(struct nl_msg *msg, int type, uint8_t val);
void kb_put_u16(struct nl_msg *msg, int type, uint16_t val);
void kb_put_u32(struct nl_msg *msg, int type, uint32_t val);
void kb_put_u64(struct nl_msg *msg, int type, uint64_t val);
void kb_put_text(struct nl_msg *msg, int type, const char *val);
void kb_put_bytes(struct nl_msg *msg, int type, const void *data, size_t len);
/** kb_put_nest() - begin a nest; end it with nla_nest_end() */
struct nlattr *kb_put_nest(struct nl_msg *msg, int type);
/** kb_put_attrs() - append attributes that are already encoded */
void kb_put_attrs(struct nl_msg *msg, const void *attrs, size_t len);

#endif /* KBROKER_NETLINK_ATTRS_H */
