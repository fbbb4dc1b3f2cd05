/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * Conversions of quotas between the numbers in Kafka's requests and this text format:
 *
 *	user=alice client-id=app	producer_byte_rate=1048576 request_percentage=50.5
 *	cgroup=/system.slice		consumer_byte_rate=1048576
 *
 * A key without a name, such as "user" alone, is the default for users, clients or addresses without a quota of their
 * own. Spaces, "%" and control characters in names are percent-encoded. The functions are pure.
 */
#ifndef _KBR_CODEC_AUTH_QUOTA_H
#define _KBR_CODEC_AUTH_QUOTA_H

#include <linux/types.h>

/* Longest name of a user, client, address or cgroup in a quota, bytes */
#define KBR_QUOTA_NAME_MAX	255
/* Most levels of a cgroup's path below the root */
#define KBR_QUOTA_DEPTH_MAX	16
/* Longest text of an entity, bytes; longer ones are refused */
#define KBR_QUOTA_TEXT_MAX	1000

/* The largest limit. A double represents all integers up to this value exactly. */
#define KBR_QUOTA_LIMIT_MAX	(1ull << 53)

/** enum kbr_quota_part - the components of a quota entity */
enum kbr_quota_part {
	KBR_QUOTA_USER,
	KBR_QUOTA_CLIENT,
	KBR_QUOTA_IP,
	KBR_QUOTA_CGROUP,	/* not in Kafka; has no default entity */
	KBR_QUOTA_PARTS,
};

/** enum kbr_quota_kind - the resources that a quota can limit */
enum kbr_quota_kind {
	KBR_QUOTA_PRODUCE,	/* bytes of Produce requests, or of writes to devices, in a second */
	KBR_QUOTA_FETCH,	/* bytes of Fetch responses, or of reads of devices, in a second */
	KBR_QUOTA_REQUEST,	/* time that requests take, in thousandths of a percent of one CPU */
	KBR_QUOTA_CONNECT,	/* new connections in a second */
	KBR_QUOTA_MUTATE,	/* partitions that are created or deleted in a second, in thousandths */
	KBR_QUOTA_KINDS,
};

/** kbr_quota_fraction() - the factor from a value in Kafka's requests to a stored limit of @kind */
static inline unsigned int kbr_quota_fraction(enum kbr_quota_kind kind)
{
	return kind == KBR_QUOTA_REQUEST || kind == KBR_QUOTA_MUTATE ? 1000 : 1;
}

/**
 * struct kbr_quota_entity - the user, client, address or cgroup to which a quota applies
 * @parts: bit mask of enum kbr_quota_part
 * @name: name of each part; "" means the default entity
 */
struct kbr_quota_entity {
	u8 parts;
	char name[KBR_QUOTA_PARTS][KBR_QUOTA_NAME_MAX + 1];
};

/**
 * struct kbr_quota_limits - limits of an entity
 * @limit: by kind; 0: none
 */
struct kbr_quota_limits {
	u64 limit[KBR_QUOTA_KINDS];
};

/** kbr_quota_part_name() - return Kafka's name for the entity type @part, such as "user" */
const char *kbr_quota_part_name(enum kbr_quota_part part);
/** kbr_quota_kind_name() - return Kafka's name for the quota @kind, such as "producer_byte_rate" */
const char *kbr_quota_kind_name(enum kbr_quota_kind kind);
/** kbr_quota_kind_fits() - may an entity with @parts have a limit of @kind? */
bool kbr_quota_kind_fits(enum kbr_quota_kind kind, u8 parts);
/** kbr_quota_is_entity() - do @parts form a valid entity: a user, a client, both, an address, or a cgroup? */
bool kbr_quota_is_entity(u8 parts);
/**
 * kbr_quota_tidy_cgroup() - remove repeated and trailing slashes from a cgroup's path
 *
 * Return: false if the path is not absolute, contains "." or "..", or is too deep.
 */
bool kbr_quota_tidy_cgroup(char *path);

/** kbr_quota_print_entity() - write @entity to @out, with a NUL; returns the length, or -ENAMETOOLONG */
int kbr_quota_print_entity(const struct kbr_quota_entity *entity, char out[KBR_QUOTA_TEXT_MAX + 1]);
/** kbr_quota_parse_entity() - parse the text of an entity; returns 0 or -EBADMSG */
int kbr_quota_parse_entity(const char *text, struct kbr_quota_entity *entity);
/** kbr_quota_print_limits() - write @limits to @out, with a NUL; returns the length, 0 if no limit is set */
int kbr_quota_print_limits(const struct kbr_quota_limits *limits, char out[KBR_QUOTA_TEXT_MAX + 1]);
/** kbr_quota_parse_limits() - parse the text of limits; returns 0 or -EBADMSG */
int kbr_quota_parse_limits(const char *text, struct kbr_quota_limits *limits);

/**
 * kbr_quota_from_double() - convert a double from a request to a limit
 * @bits: the double's IEEE 754 bits
 *
 * Return: the limit, or 0 if the value is not positive, is too large, or has a fraction that @kind does not allow.
 */
u64 kbr_quota_from_double(enum kbr_quota_kind kind, u64 bits);
/** kbr_quota_to_double() - convert a limit to the IEEE 754 bits of a double */
u64 kbr_quota_to_double(enum kbr_quota_kind kind, u64 limit);

#endif /* _KBR_CODEC_AUTH_QUOTA_H */
