/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finding the objects of records in a stream of JSON, with memory for one of them.
 *
 * The objects can follow one another in any layout, or be the elements of arrays. An object that has
 * an array "segments", "batches" or "records", as in "log dump --json", is a container: its
 * other members are passed on before and after the elements of that array, each time as an object.
 */
#ifndef KBROKER_TOOL_JSON_SPLIT_H
#define KBROKER_TOOL_JSON_SPLIT_H

#include <iconv.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define KB_SPLIT_NESTING_MAX 16

enum kb_split_kind {
	KB_SPLIT_OBJECT,	/* a whole object */
	KB_SPLIT_HEAD,		/* the members of a container up to its array, which is null here */
	KB_SPLIT_TAIL,		/* its members after that array */
};

/**
 * struct kb_split - splits a JSON stream into objects; the caller sets the first three members and zeroes the others
 * @max: the longest object, in bytes of UTF-8
 * @found: called with each object, which Jansson has yet to check; false ends the stream
 * @arg: its first argument
 * @line: the line on which the current object begins, or on which the stream is wrong
 * @why: the error message, or NULL
 * @too_long: the object at @line is longer than @max
 * @stopped: nothing more is read
 * @lines: line ends so far
 * @previous: the last byte
 * @utf16: the converter if the stream begins with the byte order mark of UTF-16; else NULL
 * @begun: enough bytes have come for such a mark
 * @held: bytes that wait for the rest of their character
 * @held_len: bytes in @held
 * @text: the current object so far
 * @len: its length
 * @room: bytes allocated
 * @depth: its open brackets; 0 between objects
 * @tail: @text holds the members of a container that follow its array
 * @in_string: the scanner is inside a JSON string
 * @escaped: the last byte was the backslash of an escape
 * @string_at: where its last string begins
 * @token: its last byte outside strings that is not blank
 * @nesting: number of open arrays around the current object
 * @contained: a bit for each open array, set if the array is a member of a container
 */
struct kb_split {
	size_t max;
	bool (*found)(void *arg, enum kb_split_kind kind, const char *text, size_t len);
	void *arg;

	uint64_t line;
	const char *why;
	bool too_long;
	bool stopped;

	uint64_t lines;
	char previous;
	iconv_t utf16;
	bool begun;
	char held[4];
	size_t held_len;
	char *text;
	size_t len;
	size_t room;
	size_t depth;
	bool tail;
	bool in_string;
	bool escaped;
	size_t string_at;
	char token;
	unsigned int nesting;
	uint32_t contained;
};

/** kb_split_feed() - read the next bytes, in UTF-8 or marked UTF-16; false once it has stopped */
bool kb_split_feed(struct kb_split *s, const char *data, size_t len);
/** kb_split_end() - finish the stream; false if it is truncated */
bool kb_split_end(struct kb_split *s);
void kb_split_release(struct kb_split *s);

#endif /* KBROKER_TOOL_JSON_SPLIT_H */
