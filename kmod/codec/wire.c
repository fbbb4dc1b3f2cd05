// SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later
/*
 * Kafka's primitive types on the wire; see wire.h. Only kbr_take() and
 * kbr_room() check the bounds of a buffer: all reads and writes go through
 * them.
 */
#include <linux/errno.h>
#include <linux/limits.h>
#include <linux/minmax.h>
#include <linux/slab.h>
#include <linux/string.h>
#include <asm/byteorder.h>

#include "codec/varint.h"
#include "codec/wire.h"

/* A writer's first allocation, which fits most responses */
#define KBR_WRITER_FIRST	512

/* Longest string, as in Kafka: its length is an int16 in versions that are not flexible */
#define KBR_STRING_MAX		0x7fff

void kbr_wire_reader_init(struct kbr_wire_reader *r, const void *buf, size_t len, bool flexible)
{
	r->at = buf;
	r->end = r->at + len;
	r->flexible = flexible;
	r->bad = false;
}

size_t kbr_wire_reader_left(const struct kbr_wire_reader *r)
{
	return r->bad ? 0 : r->end - r->at;
}

/* Consume @len bytes. If fewer are left, set @r->bad and return NULL. */
static const u8 *kbr_take(struct kbr_wire_reader *r, size_t len)
{
	const u8 *at = r->at;

	if (len > kbr_wire_reader_left(r)) {
		r->bad = true;
		return NULL;
	}
	if (r->bad)
		return NULL;
	r->at += len;
	return at;
}

bool kbr_get_bool(struct kbr_wire_reader *r)
{
	return kbr_get_s8(r) != 0;
}

s8 kbr_get_s8(struct kbr_wire_reader *r)
{
	const u8 *at = kbr_take(r, 1);

	return at ? (s8)*at : 0;
}

s16 kbr_get_s16(struct kbr_wire_reader *r)
{
	const u8 *at = kbr_take(r, sizeof(__be16));
	__be16 val = 0;

	if (at)
		memcpy(&val, at, sizeof(val));
	return (s16)be16_to_cpu(val);
}

s32 kbr_get_s32(struct kbr_wire_reader *r)
{
	const u8 *at = kbr_take(r, sizeof(__be32));
	__be32 val = 0;

	if (at)
		memcpy(&val, at, sizeof(val));
	return (s32)be32_to_cpu(val);
}

s64 kbr_get_s64(struct kbr_wire_reader *r)
{
	const u8 *at = kbr_take(r, sizeof(__be64));
	__be64 val = 0;

	if (at)
		memcpy(&val, at, sizeof(val));
	return (s64)be64_to_cpu(val);
}

void kbr_get_uuid(struct kbr_wire_reader *r, u8 id[16])
{
	const u8 *at = kbr_take(r, 16);

	if (at)
		memcpy(id, at, 16);
	else
		memset(id, 0, 16);
}

u32 kbr_get_uvarint(struct kbr_wire_reader *r)
{
	u32 val;

	if (r->bad)
		return 0;
	if (!kbr_varint_read(&r->at, r->end, &val)) {
		r->bad = true;
		return 0;
	}
	return val;
}

/* Read a compact length, which is -1 for null. A length above S32_MAX cannot fit in any frame. */
static s32 kbr_get_compact_length(struct kbr_wire_reader *r)
{
	u32 val = kbr_get_uvarint(r);

	if (val > (u32)S32_MAX) {
		r->bad = true;
		return -1;
	}
	return (s32)val - 1;
}

/* Read the @len bytes of a string or bytes field. A @len of -1 is null, an error unless @nullable. */
static struct kbr_str kbr_get_text(struct kbr_wire_reader *r, s32 len, bool nullable)
{
	static const struct kbr_str null = { .at = NULL, .len = -1 };
	struct kbr_str str = { .at = "", .len = 0 };
	const u8 *at;

	if (len < -1 || (len == -1 && !nullable))
		r->bad = true;
	if (!r->bad && len == -1)
		return null;
	at = r->bad ? NULL : kbr_take(r, len);
	if (!at)
		return nullable ? null : str;
	str.at = (const char *)at;
	str.len = len;
	return str;
}

static s32 kbr_get_string_length(struct kbr_wire_reader *r)
{
	s32 len = r->flexible ? kbr_get_compact_length(r) : kbr_get_s16(r);

	if (len > KBR_STRING_MAX)
		r->bad = true;
	return len;
}

struct kbr_str kbr_get_nullable_string(struct kbr_wire_reader *r)
{
	return kbr_get_text(r, kbr_get_string_length(r), true);
}

struct kbr_str kbr_get_string(struct kbr_wire_reader *r)
{
	return kbr_get_text(r, kbr_get_string_length(r), false);
}

struct kbr_str kbr_get_nullable_bytes(struct kbr_wire_reader *r)
{
	return kbr_get_text(r, r->flexible ? kbr_get_compact_length(r) : kbr_get_s32(r), true);
}

struct kbr_str kbr_get_bytes(struct kbr_wire_reader *r)
{
	return kbr_get_text(r, r->flexible ? kbr_get_compact_length(r) : kbr_get_s32(r), false);
}

s32 kbr_get_nullable_count(struct kbr_wire_reader *r)
{
	s32 count = r->flexible ? kbr_get_compact_length(r) : kbr_get_s32(r);

	if (count < -1 || (count > 0 && (size_t)count > kbr_wire_reader_left(r)))
		r->bad = true;
	return r->bad ? 0 : count;
}

s32 kbr_get_count(struct kbr_wire_reader *r)
{
	s32 count = kbr_get_nullable_count(r);

	if (count >= 0)
		return count;
	r->bad = true;
	return 0;
}

bool kbr_get_struct(struct kbr_wire_reader *r)
{
	/* As in Kafka, any negative byte means null. */
	return kbr_get_s8(r) >= 0 && !r->bad;
}

u32 kbr_get_tag_count(struct kbr_wire_reader *r)
{
	return r->flexible ? kbr_get_uvarint(r) : 0;
}

u32 kbr_get_tag(struct kbr_wire_reader *r, struct kbr_wire_reader *field)
{
	u32 tag = kbr_get_uvarint(r);
	u32 len = kbr_get_uvarint(r);
	const u8 *at = kbr_take(r, len);

	kbr_wire_reader_init(field, at ?: r->end, at ? len : 0, true);
	return tag;
}

void kbr_get_tags(struct kbr_wire_reader *r)
{
	struct kbr_wire_reader field;
	u32 count;

	/* Each field consumes bytes, so the buffer's size bounds this loop. */
	for (count = kbr_get_tag_count(r); count > 0 && !r->bad; count--)
		kbr_get_tag(r, &field);
}

bool kbr_str_equal(const struct kbr_str *s, const char *text)
{
	size_t len = strlen(text);

	return s->len >= 0 && (size_t)s->len == len && !memcmp(s->at, text, len);
}

bool kbr_str_same(const struct kbr_str *a, const struct kbr_str *b)
{
	return a->len == b->len && !memcmp(a->at, b->at, a->len);
}

int kbr_str_cmp(const struct kbr_str *a, const struct kbr_str *b)
{
	int diff = 0;

	if (a->len > 0 && b->len > 0)
		diff = memcmp(a->at, b->at, min_t(s32, a->len, b->len));
	return diff ?: a->len - b->len;
}

int kbr_str_copy(const struct kbr_str *s, char *to, size_t size)
{
	if (s->len < 0)
		return -EINVAL;
	if ((size_t)s->len >= size)
		return -EMSGSIZE;
	if (memchr(s->at, 0, s->len))
		return -EINVAL;
	memcpy(to, s->at, s->len);
	to[s->len] = '\0';
	return 0;
}

void kbr_wire_writer_init(struct kbr_wire_writer *w, size_t max, bool flexible)
{
	memset(w, 0, sizeof(*w));
	w->max = max;
	w->flexible = flexible;
}

void kbr_wire_writer_free(struct kbr_wire_writer *w)
{
	kvfree(w->buf);
	w->buf = NULL;
	w->len = 0;
	w->size = 0;
}

/* Grow the buffer to fit @len more bytes. On failure, set @w->err and return false. */
static noinline bool kbr_wire_writer_grow(struct kbr_wire_writer *w, size_t len)
{
	size_t size = max_t(size_t, w->len + len, KBR_WRITER_FIRST);
	u8 *buf;

	size = min_t(size_t, max_t(size_t, size, 2 * w->size), w->max);
	buf = !w->may_grow || w->may_grow(w, size) ? kvmalloc(size, GFP_KERNEL_ACCOUNT) : NULL;
	if (!buf) {
		w->err = -ENOMEM;
		return false;
	}
	if (w->len)
		memcpy(buf, w->buf, w->len);
	kvfree(w->buf);
	w->buf = buf;
	w->size = size;
	return true;
}

/* Append @len uninitialised bytes and return their address. On failure, set @w->err and return NULL. */
static __always_inline u8 *kbr_room(struct kbr_wire_writer *w, size_t len)
{
	u8 *at;

	if (unlikely(w->err))
		return NULL;
	if (unlikely(len > w->max - w->len)) {
		w->err = -EMSGSIZE;
		return NULL;
	}
	if (unlikely(len > w->size - w->len) && !kbr_wire_writer_grow(w, len))
		return NULL;
	at = w->buf + w->len;
	w->len += len;
	return at;
}

/* This is inline so that the memcpy() of an integer becomes a single store. */
static __always_inline void kbr_put(struct kbr_wire_writer *w, const void *bytes, size_t len)
{
	u8 *to = kbr_room(w, len);

	if (to && len)
		memcpy(to, bytes, len);
}

void kbr_put_raw(struct kbr_wire_writer *w, const void *bytes, size_t len)
{
	kbr_put(w, bytes, len);
}

void kbr_put_bool(struct kbr_wire_writer *w, bool v)
{
	kbr_put_s8(w, v);
}

void kbr_put_s8(struct kbr_wire_writer *w, s8 v)
{
	kbr_put(w, &v, sizeof(v));
}

void kbr_put_s16(struct kbr_wire_writer *w, s16 v)
{
	__be16 val = cpu_to_be16((u16)v);

	kbr_put(w, &val, sizeof(val));
}

void kbr_put_s32(struct kbr_wire_writer *w, s32 v)
{
	__be32 val = cpu_to_be32((u32)v);

	kbr_put(w, &val, sizeof(val));
}

void kbr_put_s64(struct kbr_wire_writer *w, s64 v)
{
	__be64 val = cpu_to_be64((u64)v);

	kbr_put(w, &val, sizeof(val));
}

void kbr_put_uuid(struct kbr_wire_writer *w, const u8 id[16])
{
	kbr_put_raw(w, id, 16);
}

void kbr_put_uvarint(struct kbr_wire_writer *w, u32 v)
{
	u8 bytes[KBR_VARINT_MAX];

	kbr_put_raw(w, bytes, kbr_varint_write(bytes, v) - bytes);
}

/* Write the length of a string, or -1 for null. */
static void kbr_put_string_length(struct kbr_wire_writer *w, s32 len)
{
	if (w->flexible)
		kbr_put_uvarint(w, (u32)(len + 1));
	else if (len > KBR_STRING_MAX)
		w->err = w->err ?: -EMSGSIZE;
	else
		kbr_put_s16(w, (s16)len);
}

void kbr_put_string(struct kbr_wire_writer *w, const char *text)
{
	struct kbr_str str = { .at = text, .len = -1 };

	if (text) {
		size_t len = strlen(text);

		if (len >= S32_MAX) {
			w->err = w->err ?: -EMSGSIZE;
			return;
		}
		str.len = (s32)len;
	}
	kbr_put_str(w, &str);
}

void kbr_put_str(struct kbr_wire_writer *w, const struct kbr_str *s)
{
	kbr_put_string_length(w, s->len);
	if (s->len > 0)
		kbr_put_raw(w, s->at, s->len);
}

void kbr_put_bytes(struct kbr_wire_writer *w, const void *buf, size_t len)
{
	if (len >= S32_MAX) {
		w->err = w->err ?: -EMSGSIZE;
		return;
	}
	kbr_put_bytes_length(w, buf ? (s32)len : -1);
	if (buf)
		kbr_put_raw(w, buf, len);
}

void kbr_put_bytes_length(struct kbr_wire_writer *w, s32 len)
{
	if (w->flexible)
		kbr_put_uvarint(w, (u32)len + 1);
	else
		kbr_put_s32(w, len);
}

void kbr_put_count(struct kbr_wire_writer *w, s32 count)
{
	kbr_put_bytes_length(w, count);
}

void kbr_put_struct(struct kbr_wire_writer *w, bool there)
{
	kbr_put_s8(w, there ? 1 : -1);
}

void kbr_put_tags(struct kbr_wire_writer *w)
{
	if (w->flexible)
		kbr_put_uvarint(w, 0);
}

void kbr_put_tag(struct kbr_wire_writer *w, u32 tag, u32 len)
{
	kbr_put_uvarint(w, tag);
	kbr_put_uvarint(w, len);
}

size_t kbr_put_open_count(struct kbr_wire_writer *w)
{
	static const u8 zero[KBR_VARINT_MAX] = { 0x81, 0x80, 0x80, 0x80, 0 };
	size_t pos = w->len;

	/* Reserve a varint of the maximum length, so that any count fits later. */
	if (w->flexible)
		kbr_put_raw(w, zero, sizeof(zero));
	else
		kbr_put_s32(w, 0);
	return pos;
}

/* A patch beyond the written bytes is a bug in this module; a peer cannot cause it. */
static void kbr_wire_writer_patch(struct kbr_wire_writer *w, size_t pos, const void *bytes,
				  size_t len)
{
	if (w->err)
		return;
	if (pos > w->len || len > w->len - pos) {
		w->err = -EMSGSIZE;
		return;
	}
	memcpy(w->buf + pos, bytes, len);
}

void kbr_wire_writer_insert(struct kbr_wire_writer *w, size_t pos, const void *bytes, size_t len)
{
	size_t behind = w->len - pos;

	if (pos > w->len)
		w->err = w->err ?: -EMSGSIZE;
	if (!kbr_room(w, len))
		return;
	memmove(w->buf + pos + len, w->buf + pos, behind);
	memcpy(w->buf + pos, bytes, len);
}

void kbr_wire_writer_patch_s8(struct kbr_wire_writer *w, size_t pos, s8 v)
{
	kbr_wire_writer_patch(w, pos, &v, sizeof(v));
}

void kbr_wire_writer_patch_s16(struct kbr_wire_writer *w, size_t pos, s16 v)
{
	__be16 val = cpu_to_be16((u16)v);

	kbr_wire_writer_patch(w, pos, &val, sizeof(val));
}

void kbr_wire_writer_patch_s32(struct kbr_wire_writer *w, size_t pos, s32 v)
{
	__be32 val = cpu_to_be32((u32)v);

	kbr_wire_writer_patch(w, pos, &val, sizeof(val));
}

void kbr_wire_writer_patch_s64(struct kbr_wire_writer *w, size_t pos, s64 v)
{
	__be64 val = cpu_to_be64((u64)v);

	kbr_wire_writer_patch(w, pos, &val, sizeof(val));
}

void kbr_wire_writer_patch_count(struct kbr_wire_writer *w, size_t pos, s32 count)
{
	u32 left = (u32)count + 1;
	u8 bytes[KBR_VARINT_MAX];
	unsigned int i;

	if (!w->flexible) {
		kbr_wire_writer_patch_s32(w, pos, count);
		return;
	}
	for (i = 0; i < sizeof(bytes); i++, left >>= 7)
		bytes[i] = (left & 0x7f) | (i + 1 < sizeof(bytes) ? 0x80 : 0);
	kbr_wire_writer_patch(w, pos, bytes, sizeof(bytes));
}
