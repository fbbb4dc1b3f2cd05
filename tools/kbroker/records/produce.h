/* SPDX-License-Identifier: GPL-2.0-only */
/* The state of "kbroker produce", for the readers of its input. */
#ifndef KBROKER_TOOL_PRODUCE_H
#define KBROKER_TOOL_PRODUCE_H

#include <kbroker/kbroker.h>
#include <stdatomic.h>

#include "kbroker.h"
#include "records/device.h"
#include "records/input.h"

/**
 * struct range - the records of one partition
 * @records: records acknowledged
 * @first: offset of the first
 * @last: offset of the last
 */
struct range {
	uint64_t records;
	int64_t first;
	int64_t last;
};

/**
 * struct produce - the state of the command
 * @dev: the topic
 * @producer: libkbroker's
 * @transaction: descriptor of --transaction, or -1
 * @aborted: that transaction was aborted
 * @joined: it is part of a "transaction run"
 * @info: the topic's properties
 * @in: input being read
 * @key_sep: --key-separator, unescaped; NULL none
 * @key_sep_len: its length
 * @delim: --delimiter, unescaped
 * @delim_len: its length
 * @message: template of every record
 * @headers: encoded headers of @message
 * @json: --input json
 * @null: --null
 * @tee: --tee
 * @left: records still to be read (--count)
 * @accepted: records passed to the library
 * @bytes: bytes of their keys and values
 * @input_size: size of the input in bytes, 0 unless all of it is regular files
 * @input_done: bytes read
 * @safe: records acknowledged
 * @failed: records that failed
 * @error: errno of the first one that failed
 * @error_partition: its partition
 * @error_line: its line of JSON, or 0
 * @oldest: the earliest timestamp that JSON has named, or INT64_MAX
 * @newest: the latest one, or -1
 * @wrapped: JSON has named a partition that the topic lacks
 * @ranges: by partition; the producer's thread writes them
 */
struct produce {
	struct kb_topic_dev dev;
	struct kbroker_producer *producer;
	int transaction;
	bool aborted;
	bool joined;
	struct kbroker_info info;
	struct kb_input in;
	char *key_sep;
	size_t key_sep_len;
	char *delim;
	size_t delim_len;
	struct kbroker_message message;
	char *headers;
	bool json;
	bool null;
	bool tee;
	int64_t left;
	uint64_t accepted;
	uint64_t bytes;
	uint64_t input_size;
	uint64_t input_done;
	atomic_uint_fast64_t safe;
	atomic_uint_fast64_t failed;
	atomic_int error;
	atomic_int error_partition;
	atomic_uintptr_t error_line;
	int64_t oldest;
	int64_t newest;
	bool wrapped;
	struct range *ranges;
};

/* produce.c; those that return a number return KB_OK or KB_REFUSED (reported) */
int kb_produce_send(struct produce *p, const struct kbroker_message *m, uintptr_t line, const char *text, size_t len);
int kb_produce_too_long(const struct produce *p, const char *what);
void kb_produce_progress(struct produce *p, struct kb_progress *pr);
char *kb_produce_config(const struct produce *p, const char *name);

/* produce_json.c */
int kb_produce_json(struct produce *p, int fd, const char *name, struct kb_progress *pr);
void kb_produce_warn_expired(const struct produce *p);

#endif /* KBROKER_TOOL_PRODUCE_H */
