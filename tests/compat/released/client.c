// SPDX-License-Identifier: GPL-2.0-only
/*
 * A program that was compiled with the headers of a released version, and linked
 * with its libkbroker: client TOPIC CODEC GROUP. It produces with that codec, reads
 * back what it wrote, alone and as a member of a group, and asks the device.
 */
#include <errno.h>
#include <fcntl.h>
#include <kbroker/kbroker.h>
#include <linux/kbroker.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define RECORDS	300

static int delivered;

static void must(int good, const char *what, long got)
{
	if (good)
		return;
	fprintf(stderr, "%s: %ld\n", what, got);
	exit(1);
}

static void on_delivery(void *arg, const struct kbroker_delivery *d)
{
	(void)arg;
	must(!d->error && d->opaque == &delivered && d->offset >= 0, "delivery", d->error);
	delivered++;
}

static void produce(const char *topic, const char *codec)
{
	static const struct kbroker_message_header header = {
		.key = "name", .key_len = 4, .value = "header", .value_len = 6,
	};
	struct kbroker_producer_config config = KBROKER_PRODUCER_CONFIG_INIT;
	struct kbroker_message message = KBROKER_MESSAGE_INIT;
	struct kbroker_producer *producer;
	char headers[64], value[64];
	int i, ret;

	config.codec = kbroker_codec_find(codec);
	config.delivered = on_delivery;
	ret = kbroker_producer_open(&producer, topic, &config);
	must(!ret, "kbroker_producer_open", ret);
	message.headers = headers;
	message.headers_len = kbroker_header_encode(headers, sizeof(headers), &header);
	message.headers_count = 1;
	message.key = "key";
	message.key_len = 3;
	message.value = value;
	for (i = 0; i < RECORDS; i++) {
		message.value_len = snprintf(value, sizeof(value), "%s %d", codec, i);
		ret = kbroker_producer_send(producer, &message, &delivered);
		must(!ret, "kbroker_producer_send", ret);
	}
	ret = kbroker_producer_close(producer);
	must(!ret && delivered == RECORDS, "kbroker_producer_close", ret);
}

/* @message is the record number @i. */
static void check(const struct kbroker_message *message, const char *codec, int i)
{
	struct kbroker_message_header header;
	size_t pos = 0;
	char value[64];
	size_t len = snprintf(value, sizeof(value), "%s %d", codec, i);

	must(message->value_len == len && !memcmp(message->value, value, len), "value", i);
	must(message->key_len == 3 && !memcmp(message->key, "key", 3), "key", i);
	must(kbroker_header_next(message, &pos, &header) == 1 && header.value_len == 6, "header", i);
	must(message->timestamp > 0 && message->partition >= 0, "timestamp", i);
}

static void consume(const char *topic, const char *codec, const char *group)
{
	struct kbroker_consumer *consumer;
	struct kbroker_message message;
	struct kbroker_member *member;
	int i, ret;

	ret = kbroker_consumer_open(&consumer, topic, NULL);
	must(!ret, "kbroker_consumer_open", ret);
	ret = kbroker_consumer_assign(consumer, KBROKER_PARTITION_ALL, KBROKER_OFFSET_BEGIN);
	must(!ret, "kbroker_consumer_assign", ret);
	for (i = 0; i < RECORDS; i++) {
		ret = kbroker_consumer_poll(consumer, &message, 60000);
		must(ret == 1, "kbroker_consumer_poll", ret);
		check(&message, codec, i);
	}
	kbroker_consumer_close(consumer);

	ret = kbroker_member_open(&member, topic, group, NULL);
	must(!ret, "kbroker_member_open", ret);
	for (i = 0; i < RECORDS; i++) {
		ret = kbroker_member_poll(member, &message, 60000);
		must(ret == 1, "kbroker_member_poll", ret);
		check(&message, codec, i);
	}
	ret = kbroker_member_commit(member);
	must(!ret, "kbroker_member_commit", ret);
	kbroker_member_close(member);
}

static void ask_device(const char *topic)
{
	struct kbroker_position position = { .partition = -1 };
	struct kbroker_info info = { .size = sizeof(info) };
	struct kbroker_seek_time seek = { .partition = -1 };
	struct kbroker_result result;
	struct kbroker_next next;
	char path[256];
	int fd;

	snprintf(path, sizeof(path), "/dev/kbroker/%s/0", topic);
	fd = open(path, O_RDWR);
	must(fd >= 0, path, errno);
	must(!ioctl(fd, KBROKER_IOC_GET_INFO, &info) && info.size == sizeof(info) && info.partitions == 1 &&
	     info.acks == -1 && (info.features & KBROKER_FEATURE_ZSTD), "KBROKER_IOC_GET_INFO", errno);
	must(!ioctl(fd, KBROKER_IOC_GET_POSITION, &position) && position.high_watermark == RECORDS &&
	     position.synced_end == RECORDS, "KBROKER_IOC_GET_POSITION", errno);
	must(!ioctl(fd, KBROKER_IOC_SEEK_TIME, &seek) && !seek.offset && seek.found > 0,
	     "KBROKER_IOC_SEEK_TIME", errno);
	must(!ioctl(fd, KBROKER_IOC_NEXT, &next) && !next.partition && !next.offset, "KBROKER_IOC_NEXT", errno);
	must(write(fd, "a\nb\n", 4) == 4, "write", errno);
	must(!ioctl(fd, KBROKER_IOC_LAST_WRITE, &result) && result.records == 2 && result.base_offset == RECORDS,
	     "KBROKER_IOC_LAST_WRITE", errno);
	close(fd);
}

int main(int argc, char **argv)
{
	must(argc == 4, "usage: client TOPIC CODEC GROUP", argc);
	produce(argv[1], argv[2]);
	consume(argv[1], argv[2], argv[3]);
	ask_device(argv[1]);
	return 0;
}
