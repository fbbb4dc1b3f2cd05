/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * Quotas as text and as Kafka's requests have them:
 *
 *	user=alice client-id=app	producer_byte_rate=1048576 request_percentage=50.5
 *	cgroup=/system.slice		consumer_byte_rate=1048576
 *
 * A part without a value applies to each user, client or address without a quota of its own. Spaces, "%" and control
 * characters in names are written as in URLs. Pure functions.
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

/* Largest limit: a double has all whole numbers up to it */
#define KBR_QUOTA_LIMIT_MAX	(1ull << 53)

/** enum kbr_quota_part - what an entity consists of */
enum kbr_quota_part {
	KBR_QUOTA_USER,
	KBR_QUOTA_CLIENT,
	KBR_QUOTA_IP,
	KBR_QUOTA_CGROUP,	/* Kafka does not know it; it always has a name */
	KBR_QUOTA_PARTS,
};

/** enum kbr_quota_kind - what a quota limits */
enum kbr_quota_kind {
	KBR_QUOTA_PRODUCE,	/* bytes of Produce requests, or of writes to devices, in a second */
	KBR_QUOTA_FETCH,	/* bytes of Fetch responses, or of reads of devices, in a second */
	KBR_QUOTA_REQUEST,	/* time that requests take, in thousandths of a percent of one CPU */
	KBR_QUOTA_CONNECT,	/* new connections in a second */
	KBR_QUOTA_MUTATE,	/* partitions that are created or deleted in a second, in thousandths */
	KBR_QUOTA_KINDS,
};

/** kbr_quota_fraction() - how many parts of a limit of @kind are 1 in Kafka's requests */
static inline unsigned int kbr_quota_fraction(enum kbr_quota_kind kind)
{
	return kind == KBR_QUOTA_REQUEST || kind == KBR_QUOTA_MUTATE ? 1000 : 1;
}

/**
 * struct kbr_quota_entity - whom a quota is for
 * @parts: which parts it has, a bit each
 * @name: by part; "": everybody else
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

/** kbr_quota_part_name() - "user", as Kafka calls it */
const char *kbr_quota_part_name(enum kbr_quota_part part);
/** kbr_quota_kind_name() - "producer_byte_rate", as Kafka calls it */
const char *kbr_quota_kind_name(enum kbr_quota_kind kind);
/** kbr_quota_kind_fits() - may an entity with @parts have that limit? */
bool kbr_quota_kind_fits(enum kbr_quota_kind kind, u8 parts);
/** kbr_quota_is_entity() - is it a user, a client, both, an address, or a cgroup? */
bool kbr_quota_is_entity(u8 parts);
/**
 * kbr_quota_tidy_cgroup() - remove the slashes of a cgroup's path that are double, or at its end
 *
 * Return: false if it does not begin at the root, has "." or "..", or is too deep.
 */
bool kbr_quota_tidy_cgroup(char *path);

/** kbr_quota_print_entity() - write @entity to @out, with a NUL; its length, or -ENAMETOOLONG */
int kbr_quota_print_entity(const struct kbr_quota_entity *entity, char out[KBR_QUOTA_TEXT_MAX + 1]);
/** kbr_quota_parse_entity() - 0, or -EBADMSG */
int kbr_quota_parse_entity(const char *text, struct kbr_quota_entity *entity);
/** kbr_quota_print_limits() - write @limits to @out, with a NUL; its length: 0 if there are none */
int kbr_quota_print_limits(const struct kbr_quota_limits *limits, char out[KBR_QUOTA_TEXT_MAX + 1]);
/** kbr_quota_parse_limits() - 0, or -EBADMSG */
int kbr_quota_parse_limits(const char *text, struct kbr_quota_limits *limits);

/**
 * kbr_quota_from_double() - a limit from a number of a request
 * @bits: IEEE 754
 *
 * Return: 0 if it is no limit of that kind: not above 0, too large, or not whole where it must be.
 */
u64 kbr_quota_from_double(enum kbr_quota_kind kind, u64 bits);
/** kbr_quota_to_double() - the same the other way round */
u64 kbr_quota_to_double(enum kbr_quota_kind kind, u64 limit);

#endif /* _KBR_CODEC_AUTH_QUOTA_H */
