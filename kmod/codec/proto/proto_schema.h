/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/* The notation for schemas. Its names are short, so only files that define schemas include it. */
#ifndef _KBR_CODEC_PROTO_PROTO_SCHEMA_H
#define _KBR_CODEC_PROTO_PROTO_SCHEMA_H

#include "base/limits.h"
#include "codec/proto/proto.h"

#define KBR_NEWEST	127

/* A field that exists in versions @first to @last */
#define FIELD_IN(_name, _type, _first, _last) \
	{ .name = _name, .type = KBR_FIELD_##_type, .min = _first, .max = _last }
#define FIELD(_name, _type)		FIELD_IN(_name, _type, 0, KBR_NEWEST)
#define FIELD_SINCE(_name, _type, _first) FIELD_IN(_name, _type, _first, KBR_NEWEST)
/* A nullable field */
#define NULLABLE_SINCE(_name, _type, _first) \
	{ .name = _name, .type = KBR_FIELD_##_type, .nullable = true, .min = _first, \
	  .max = KBR_NEWEST }
#define NULLABLE(_name, _type)		NULLABLE_SINCE(_name, _type, 0)
/* A field that exists in all versions, and may be null from version @null on */
#define NULL_SINCE(_name, _type, _null) \
	{ .name = _name, .type = KBR_FIELD_##_type, .nullable = true, .null_min = _null, \
	  .max = KBR_NEWEST }

/* A nullable field that exists in versions @first to @last */
#define NULLABLE_IN(_name, _type, _first, _last) \
	{ .name = _name, .type = KBR_FIELD_##_type, .nullable = true, .min = _first, \
	  .max = _last }

#define END	{ .type = KBR_FIELD_END }

/* The last argument of a struct, or of an array of structs, lists its fields or names a shared table. */
#define OF(...)		.fields = ((const struct kbr_field[]) { __VA_ARGS__, END })
#define AS(_table)	.fields = _table

/* A struct that may be null */
#define STRUCT(_name, ...) \
	{ .name = _name, .type = KBR_FIELD_STRUCT, .nullable = true, .max = KBR_NEWEST, __VA_ARGS__ }

/* A struct that is never null */
#define INNER(_name, ...) \
	{ .name = _name, .type = KBR_FIELD_STRUCT, .max = KBR_NEWEST, __VA_ARGS__ }

/*
 * MOST() limits the number of elements of an array in a request (kbr_field.most).
 * Without it, the array must be empty. Arrays in responses need no limit.
 */
#define MOST(_kind)	.most = KBR_REQUEST_##_kind##_MAX

/* Arrays of one primitive type */
#define LIST_IN(_name, _of, _first, _last, ...) \
	{ .name = _name, .type = KBR_FIELD_ARRAY, .type_of = KBR_FIELD_##_of, \
	  .min = _first, .max = _last, __VA_ARGS__ }
#define LIST_SINCE(_name, _of, _first, ...) LIST_IN(_name, _of, _first, KBR_NEWEST, __VA_ARGS__)
#define LIST(_name, _of, ...)		LIST_SINCE(_name, _of, 0, __VA_ARGS__)
#define NULLABLE_LIST(_name, _of, ...)	LIST(_name, _of, .nullable = true, __VA_ARGS__)

/* Arrays of structs. The nullable ones may be null from version @null on. */
#define ARRAY_IN(_name, _first, _last, ...) \
	{ .name = _name, .type = KBR_FIELD_ARRAY, .min = _first, .max = _last, __VA_ARGS__ }
#define ARRAY_SINCE(_name, _first, ...)	ARRAY_IN(_name, _first, KBR_NEWEST, __VA_ARGS__)
#define ARRAY(_name, ...)		ARRAY_SINCE(_name, 0, __VA_ARGS__)
#define NULLABLE_ARRAY_IN(_name, _null, _first, _last, ...) \
	ARRAY_IN(_name, _first, _last, .nullable = true, .null_min = _null, __VA_ARGS__)
#define NULLABLE_ARRAY(_name, _null, ...) NULLABLE_ARRAY_IN(_name, _null, 0, KBR_NEWEST, __VA_ARGS__)

/* Versions before @first name a topic by its name, later ones by its id. */
#define TOPIC_NAME_BEFORE(_first)	FIELD_IN("name", STRING, 0, (_first) - 1)
#define TOPIC_ID_SINCE(_first)		FIELD_SINCE("topic_id", UUID, _first)

#endif /* _KBR_CODEC_PROTO_PROTO_SCHEMA_H */
