// SPDX-License-Identifier: GPL-2.0-only
/*
 * Writes the corpora from which the fuzzers start: batches and messages of other clients,
 * compressed data of every form, a message of every API and version, records of groups, and
 * messages about device groups. The argument is the directory.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "codec/batch.h"
#include "codec/journal.h"
#include "codec/proto/devgroup_wire.h"
#include "codec/proto/group_record.h"
#include "codec/proto/group_wire.h"
#include "codec/proto/txn_record.h"
#include "codec/proto/proto.h"
#include "codec/share_state.h"
#include "tests/lib/codec_packed.h"
#include "tests/lib/codec_vectors.h"
#include "tests/lib/proto_responses.h"
#include "tests/lib/proto_vectors.h"
#include "tests/unit/message.h"

static int status;

static void save(const char *top, const char *target, int number, int first, const u8 *bytes,
		 size_t len)
{
	char path[4096];
	FILE *file;

	snprintf(path, sizeof(path), "%s/%s", top, target);
	mkdir(path, 0777);
	snprintf(path, sizeof(path), "%s/%s/%03d", top, target, number);
	file = fopen(path, "w");
	if (!file) {
		perror(path);
		status = 1;
		return;
	}
	if (first >= 0)
		fputc(first, file);
	if (fwrite(bytes, 1, len, file) != len || fclose(file))
		status = 1;
}

/* Always the same numbers */
static uint64_t corpus_random(uint64_t below)
{
	static uint64_t state = 1;

	state = state * 6364136223846793005ull + 1442695040888963407ull;
	return (state >> 33) % below;
}

/* @body of a message behind the head of a request; NULL: one by the schema */
static void save_message(const char *top, int number, const struct kbr_api *api, s16 version,
			 bool response, const char *body)
{
	static u8 buf[1 << 16];
	struct kbr_wire_writer w;
	size_t len;

	kbr_wire_writer_init(&w, SIZE_MAX, false);
	kbr_put_s16(&w, api->key);
	kbr_put_s16(&w, version);
	kbr_put_s32(&w, number);
	kbr_put_string(&w, "fuzz");
	w.flexible = version >= api->flexible;
	kbr_put_tags(&w);
	if (!body)
		message_write(&w, response ? kbr_response_schema(api) : api->request, version,
			      corpus_random);
	memcpy(buf, w.buf, w.len);
	len = w.len;
	if (body)
		len += kbr_vector_bytes(body, buf + len, sizeof(buf) - len);
	save(top, "proto", number, response, buf, len);
	kbr_wire_writer_free(&w);
}

#define TEXT(s) { .at = (s), .len = sizeof(s) - 1 }

/* The parts of records of __consumer_offsets */
static void save_groups(const char *top)
{
	const struct kbr_group_key keys[] = {
		{ .kind = KBR_GROUP_RECORD_OFFSET, .group = TEXT("group"), .topic = TEXT("topic"),
		  .partition = 3 },
		{ .kind = KBR_GROUP_RECORD_GROUP, .group = TEXT("gr\xc3\xbcppe") },
	};
	const struct kbr_offset_value offsets[] = {
		{ .offset = 7, .leader_epoch = 2, .metadata = TEXT("m"), .commit_ms = 9, .expire_ms = -1 },
		{ .offset = 7, .leader_epoch = -1, .metadata = TEXT(""), .commit_ms = 9, .expire_ms = 11 },
	};
	const struct kbr_group_value group = {
		.protocol_type = TEXT("consumer"), .generation = 5, .protocol = TEXT("range"),
		.leader = TEXT("a"), .state_ms = 8, .members = 1,
	};
	const struct kbr_group_value_member member = {
		.id = TEXT("a"), .instance_id = { .len = -1 }, .client_id = TEXT("c"),
		.client_host = TEXT("/192.0.2.1"), .session_timeout_ms = 10000,
		.rebalance_timeout_ms = 60000, .subscription = TEXT("s"), .assignment = TEXT("p"),
	};
	struct kbr_wire_writer w;
	int number;

	for (number = 0; number < 5; number++) {
		kbr_wire_writer_init(&w, SIZE_MAX, false);
		if (number < 2)
			kbr_group_key_encode(&w, &keys[number]);
		else if (number < 4)
			kbr_offset_value_encode(&w, &offsets[number - 2]);
		else
			kbr_group_value_encode(&w, &group);
		if (number == 4)
			kbr_group_value_member_encode(&w, &member);
		save(top, "group", number, number / 2, w.buf, w.len);
		kbr_wire_writer_free(&w);
	}
}

/* The key and the value of each kind of record that a share group has */
static void save_share_records(const char *top)
{
	struct kbr_group_key key = { .group = TEXT("queue"), .topic_id = { 1 }, .page = KBR_SHARE_PAGE };
	const struct kbr_share_value value = { .flags = 1, .payer = 7, .joined = { 9, 8, 1 }, .state = TEXT("runs") };
	struct kbr_wire_writer w;

	for (key.kind = KBR_GROUP_RECORD_SHARE; key.kind <= KBR_GROUP_RECORD_SHARE_PAGE; key.kind++) {
		kbr_wire_writer_init(&w, SIZE_MAX, false);
		kbr_group_key_encode(&w, &key);
		save(top, "group", 100 + key.kind, 0, w.buf, w.len);
		w.len = 0;
		kbr_share_value_encode(&w, key.kind, &value);
		save(top, "group", 200 + key.kind, 1, w.buf, w.len);
		kbr_wire_writer_free(&w);
	}
}

/* A key and values of __transaction_state */
static void save_txns(const char *top)
{
	const struct kbr_txn_value value = {
		.producer_id = 7, .producer_epoch = 2, .timeout_ms = 60000, .state = KBR_TXN_ONGOING,
		.topics = 1, .update_ms = 9, .start_ms = 8,
	};
	const struct kbr_txn_value empty = { .producer_id = 7, .start_ms = -1 };
	const struct kbr_txn_value tagged = {
		.producer_id = 7, .producer_epoch = 32767, .state = KBR_TXN_PREPARE_ABORT,
		.version = KBR_TXN_VERSION_2, .previous_id = 7, .next_id = 8,
	};
	const struct kbr_str id = TEXT("id"), topic = TEXT("topic");
	struct kbr_wire_writer w;
	int number;

	for (number = 0; number < 4; number++) {
		const struct kbr_txn_value *this = number == 1 ? &value : number == 3 ? &tagged : &empty;

		kbr_wire_writer_init(&w, SIZE_MAX, false);
		if (!number)
			kbr_txn_key_encode(&w, &id);
		else
			kbr_txn_value_encode_head(&w, this);
		if (number == 1) {
			kbr_put_str(&w, &topic);
			kbr_put_count(&w, 1);
			kbr_put_s32(&w, 3);
		}
		if (number)
			kbr_txn_value_encode_tail(&w, this);
		save(top, "txn", number, !!number, w.buf, w.len);
		kbr_wire_writer_free(&w);
	}
}

/* A leader's answer with @records, which may diverge, behind the offset that is fetched */
static void save_fetched(const char *top, int number, const u8 *records, size_t len)
{
	bool diverges = number % 2, tiered = number % 3;
	struct kbr_wire_writer w;

	kbr_wire_writer_init(&w, SIZE_MAX, true);
	kbr_put_s64(&w, number);
	kbr_put_s32(&w, number);	/* correlation id */
	kbr_put_tags(&w);
	kbr_put_s32(&w, 0);
	kbr_put_s16(&w, 0);
	kbr_put_s32(&w, 7);		/* session */
	kbr_put_count(&w, 1);
	kbr_put_string(&w, "t");
	kbr_put_count(&w, 1);
	kbr_put_s32(&w, 0);
	kbr_put_s16(&w, 0);
	kbr_put_s64(&w, 9);
	kbr_put_s64(&w, 9);
	kbr_put_s64(&w, 0);
	kbr_put_count(&w, -1);		/* aborted transactions */
	kbr_put_s32(&w, -1);
	kbr_put_bytes(&w, records, len);
	kbr_put_uvarint(&w, diverges + tiered);
	if (diverges) {
		kbr_put_tag(&w, KBR_TAG_FETCH_DIVERGING_EPOCH, sizeof(s32) + sizeof(s64) + 1);
		kbr_put_s32(&w, 3);
		kbr_put_s64(&w, 5);
		kbr_put_tags(&w);
	}
	if (tiered) {
		kbr_put_tag(&w, KBR_TAG_FETCH_TIER, 4 * sizeof(s64) + 2 * sizeof(s32));
		kbr_put_s64(&w, 4);	/* local start */
		kbr_put_s64(&w, 8);	/* remote end */
		kbr_put_s64(&w, 800);	/* remote bytes */
		kbr_put_s64(&w, 2);	/* log start */
		kbr_put_s32(&w, 1);	/* epoch before the local start */
		kbr_put_s32(&w, 0);	/* checksum of an empty history */
	}
	kbr_put_tags(&w);
	kbr_put_tags(&w);
	save(top, "fetched", number, -1, w.buf, w.len);
	kbr_wire_writer_free(&w);
}

/* One of each kind, with members and partitions */
static void save_shares(const char *top)
{
	struct kbr_devgroup_message message = {
		.group = TEXT("group"), .topic = TEXT("topic"), .topic_id = { 1, 2, 3 },
		.epoch = 4, .sequence = 5, .synced = 6,
	};
	const struct kbr_devgroup_reader readers[] = { { 77, "cat" }, { 78, "fifteen letters" } };
	struct kbr_devgroup_item item = { .grant = 1ull << 32, .offset = -1, .reader = -1 };
	struct kbr_wire_writer w;
	unsigned int i;

	for (message.kind = 0; message.kind < KBR_DEVGROUP_KINDS; message.kind++) {
		message.members = message.kind == KBR_DEVGROUP_STATE ? 2 : 0;
		kbr_wire_writer_init(&w, SIZE_MAX, false);
		kbr_devgroup_put_head(&w, &message);
		kbr_put_count(&w, (s32)message.members);
		for (i = 0; i < message.members; i++)
			kbr_devgroup_put_reader(&w, &readers[i]);
		kbr_put_count(&w, 2);
		for (i = 0; i < 2; i++) {
			item.partition = i;
			item.flags = i * KBR_DEVGROUP_WANTED;
			item.reader = message.members ? (s32)i - 1 : -1;
			kbr_devgroup_put_item(&w, &item);
		}
		save(top, "devgroup", message.kind, -1, w.buf, w.len);
		kbr_wire_writer_free(&w);
	}
}

/* A page of each kind */
static void save_views(const char *top)
{
	static const u32 partitions[] = { 1, 2 };
	struct kbr_group_place next = { .group = TEXT("group"), .topic = TEXT("topic"), .partition = 3 };
	const struct kbr_group_view_entry group = { .name = TEXT("group"), .leader = TEXT("member") };
	struct kbr_group_member_view_entry member = {
		.group = TEXT("group"), .id = TEXT("member"), .instance_id = { .len = -1 },
		.client_id = TEXT("client"), .client_host = TEXT("/192.0.2.1"), .assignment = TEXT("part"),
		.node = 1, .pid = 77, .comm = TEXT("cat"), .topic = TEXT("topic"), .count = 2,
		.partitions = partitions,
	};
	const struct kbr_group_queue_view_entry queue = { .group = TEXT("group"), .topic = TEXT("topic") };
	struct kbr_group_offset_view_entry offset = { .group = TEXT("group"), .topic = TEXT("topic"), .offset = 7 };
	struct kbr_wire_writer w;

	for (next.kind = 0; next.kind < KBR_GROUP_VIEW_KINDS; next.kind++) {
		kbr_wire_writer_init(&w, SIZE_MAX, false);
		kbr_put_bool(&w, true);
		kbr_group_put_place(&w, &next);
		kbr_put_count(&w, 2);
		for (member.device = 0; ; member.device = offset.placed = true) {
			if (next.kind == KBR_GROUP_VIEW_GROUPS)
				kbr_group_put_view_entry(&w, &group);
			else if (next.kind == KBR_GROUP_VIEW_MEMBERS)
				kbr_group_put_member(&w, &member);
			else if (next.kind == KBR_GROUP_VIEW_QUEUES)
				kbr_group_put_queue(&w, &queue);
			else if (next.kind == KBR_GROUP_VIEW_RUNS)
				kbr_share_run_put(&w, &(struct kbr_share_run) { .first = 7, .count = !member.device });
			else
				kbr_group_put_offset(&w, &offset);
			if (member.device)
				break;
		}
		save(top, "groupview", next.kind, -1, w.buf, w.len);
		kbr_wire_writer_free(&w);
	}
}

/* The exchange of RFC 7677, and a name with what must be escaped */
static void save_quota(const char *top)
{
	static const struct {
		int kind;
		const char *text;
	} texts[] = {
		{ 0, "user=alice client-id=a%20b" }, { 0, "user client-id" }, { 0, "ip=::1" },
		{ 1, "producer_byte_rate=1048576 consumer_byte_rate=1 request_percentage=50.500" },
		{ 1, "connection_creation_rate=20" }, { 2, "\x01\x01\x01\x01\x01\x01\x50\x40" },
		{ 5, "\x9a\x99\x99\x99\x99\x99\x29\x40" }, { 0, "cgroup=/a.slice/b%20c" },
		{ 1, "controller_mutation_rate=0.250" },
	};
	size_t i;

	for (i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
		save(top, "quota", (int)i, texts[i].kind, (const u8 *)texts[i].text, strlen(texts[i].text));
}

static void save_scram(const char *top)
{
	static const struct {
		int kind;
		const char *text;
	} messages[] = {
		{ 0, "n,,n=user,r=rOprNGfwEbeRWgbNEkqO" },
		{ 0, "y,a=a=2Cb,n=a=2Cb,r=x,ext=1" },
		{ 1, "c=biws,r=rOprNGfwEbeRWgbNEkqO,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=" },
		{ 1, "c=biws,r=x,e=1,p=AA==" },
		{ 2, "W22ZaJ0SNY7soEsUEjb6gQ==" },
	};
	size_t i;

	for (i = 0; i < sizeof(messages) / sizeof(messages[0]); i++)
		save(top, "scram", (int)i, messages[i].kind, (const u8 *)messages[i].text,
		     strlen(messages[i].text));
	save(top, "scram", (int)i, 3, (const u8 *)"user\0user\0pencil", 16);
}

static void save_regex(const char *top)
{
	/* without the (, which is the first byte */
	static const char text[] = "?i)^(?P<n>orders|pay\\w+)\\b[._-][[:alpha:]\\d]{1,3}\\Qx\\E.*?$\0orders-eux1";

	save(top, "regex", 0, '(', (const u8 *)text, sizeof(text) - 1);
}

static void save_principal(const char *top)
{
	/* without the R, which is the first byte */
	static const char text[] =
		"ULE:^CN=(?<n>.*?),O=(\\w+)\\/$/${n}@$2\\$/L, RULE:(.*?)/$1$7/U,DEFAULT\0CN=Ann,O=Example/";

	save(top, "principal", 0, 'R', (const u8 *)text, sizeof(text) - 1);
}

/* A text in which "{N}" repeats the byte before it until there are N of them, and "|" is a NUL */
static void save_text(const char *top, const char *target, int first, const char *text)
{
	static u8 buf[8192];
	static int number;
	size_t len = 0, count;
	char *end;

	for (; *text; text++) {
		if (*text != '{') {
			buf[len++] = *text == '|' ? 0 : *text;
			continue;
		}
		count = strtoul(text + 1, &end, 10) - 1;
		memset(buf + len, buf[len - 1], count);
		len += count;
		text = end;
	}
	save(top, target, number++, first, buf, len);
}

#define PASSWORD_256	"4096 c2FsdA A{43} B{42}A"
#define PASSWORD_512	"16384 s{43} C{85}A D{85}A"
#define EIGHT_GROUPS	" 4000000001 4000000002 4000000003 4000000004 4000000005 4000000006 4000000007 4000000008"
#define FOUR_TIMES(s)	s s s s

/* Rights and settings as a broker and a node store them, also with texts that are as long as they can be */
static void save_rights(const char *top)
{
	static const struct {
		const char *target;
		int first;
		const char *text;
	} texts[] = {
		{ "acl", 0, "3\t4\t2\t3\t*\tUser:alice\torders" },
		{ "acl", 0, "2\t12\t5\t4\tf{45}\tUser:p{511}\tn{1024}" },
		{ "acl", 0, "2\t12\t5\t4\tf{400}\tUser:p{511}\tn{1024}" },
		{ "acl", 1, "1\n0 0\n" },
		{ "acl", 2, "2\t2\t2\t3\t::1\tUser:*\t*\n2\t3\t2\t4\t192.0.2.1\tUser:CN=a b\tord\n"
			    "3\t3\t3\t3\t*\tUser:bob\tbilling\n3\t7\t4\t3\t*\tUser:admin\tkafka-cluster\n" },
		{ "acl", 2, "2\t12\t5\t4\tf{45}\tUser:p{511}\tn{1024}\n" },
		{ "users", 0, "1\ndecoy k{42}A\nSCRAM-SHA-256 " PASSWORD_256 " alice\nSCRAM-SHA-512 " PASSWORD_512
			      " alice\n\nSCRAM-SHA-256 " PASSWORD_256 " a b\n" },
		{ "users", 1, "SCRAM-SHA-256 alice|" PASSWORD_256 },
		{ "users", 1, "SCRAM-SHA-512 n{249}|4294967295 s{170}A C{85}A D{85}A" },
		{ "users", 1, "SCRAM-SHA-512 alice" },
		{ "entries", 0, "1\nquota user=alice\tproducer_byte_rate=1048576\nmapping User:alice\t1000 1000\n" },
		{ "entries", 0, "2\n00000000\n" },
		{ "entries", 1, "mapping User:CN=a b\t1000 1000 27 44\nquota ip=::1\tconnection_creation_rate=20\n\n"
				"mapping User:bob\t0 0\nmapping User:bob\t1 2 3\n" },
		{ "entries", 1, "user SCRAM-SHA-256 bob\t" PASSWORD_256 "\nacl 3\t4\t2\t3\t*\tUser:bob\tt\n" },
		{ "entries", 1, "user SCRAM-SHA-512 bob\t" PASSWORD_512 "\n" },
		{ "mapping", -1, "User:alice|1000 1000 44 27" },
		{ "mapping", -1, "User:CN=root,O=Example|0 0" },
		{ "mapping", -1, "User:n{511}|4294967294 4294967294" FOUR_TIMES(FOUR_TIMES(EIGHT_GROUPS)) },
		{ "mapping", -1, "User:alice" },
		{ "tlsconf", -1, "# a comment\nmode=required\ncertificate=/a.pem\nkey=/a.key\nca=/ca.pem\n" },
		{ "tlsconf", -1, "\xef\xbb\xbfmode = OPTIONAL\r\n\r\n\tca = /c{1022}\r\n" },
		{ "tlsconf", -1, "mode=required\n# {4158}mode=off\n" },
	};
	size_t i;

	for (i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
		save_text(top, texts[i].target, texts[i].first, texts[i].text);
}

static void save_share(const char *top)
{
	/* The last three runs are those of pages. */
	static const struct kbr_share_run runs[] = {
		{ 130, 0, 2, 1, KBR_JOB_AVAILABLE }, { 135, 1800000009000, 1, 2, KBR_JOB_DELAYED },
		{ 170, 0, 1, 1, KBR_JOB_REJECTED }, { 900, 0, 1, 5, KBR_JOB_EXHAUSTED },
		{ 901, 0, 99, 0, KBR_JOB_UNREAD },
		{ 3, 0, 2, 1, KBR_JOB_AVAILABLE }, { 9, 1800000009000, 1, 0, KBR_JOB_DELAYED }, { 64 },
	};
	struct kbr_share_summary sum = { .origin = { 1, 2 }, .start = 3, .next = 20000 };
	struct kbr_wire_writer w;

	for (size_t count = 0; count <= sizeof(runs) / sizeof(runs[0]); count++) {
		kbr_wire_writer_init(&w, 4096, false);
		sum.boundary = count > 5 ? 2 * KBR_SHARE_PAGE : 0;
		kbr_share_state_put(&w, &sum);
		for (size_t i = 0; i < count; i++)
			kbr_share_run_put(&w, &runs[i]);
		save(top, "share", count, -1, w.buf, w.len);
		kbr_wire_writer_free(&w);
	}
}

/* Journals with ever more rounds, which have ever more entries; see ../journal.c */
static void save_journal(const char *top)
{
	struct kbr_journal_header header = { .id = 7, .block = KBR_JOURNAL_BLOCK_MIN };
	const struct kbr_journal_entry entry = { 7ull << 32 | 1, 100, 200, 8, NULL };
	u8 input[1024] = { 0 }, *block = input, *at;
	unsigned int n, i;

	for (n = 0; n < 8; n++, block = at) {
		header.lap = n % 2;
		header.salt = 1000 + header.lap;
		at = block + 1 + (n < 2 ? KBR_JOURNAL_HEADER_LEN : KBR_JOURNAL_ROUND_LEN);
		for (i = 0; i < n / 2; i++, at += KBR_JOURNAL_ENTRY_LEN + entry.len)
			kbr_journal_entry_encode(&entry, at);
		*block = at - block - 1;
		if (n < 2)
			kbr_journal_header_encode(&header, block + 1);
		else
			kbr_journal_round_seal(block + 1, *block, header.salt, n % 2 * 2 * header.block);
		save(top, "journal", n, n % 2, input, at - input);
	}
}

int main(int argc, char **argv)
{
	static u8 buf[1 << 16];
	size_t i, len;
	int number = 0;

	if (argc != 2)
		return 2;
	mkdir(argv[1], 0777);
	for (i = 0; i < sizeof(kbr_vectors) / sizeof(kbr_vectors[0]); i++, number++) {
		len = kbr_vector_bytes(kbr_vectors[i].batch, buf, sizeof(buf));
		save(argv[1], "header", number, -1, buf, len);
		save(argv[1], "records", number, -1, buf, len);
		save(argv[1], "validate", number, 0x80, buf, len);
		save(argv[1], "validate", 1000 + number, 0x90, buf, len);
		save(argv[1], "reader", number, 1, buf, len);
		save(argv[1], "clean", number, number, buf, len);
		save_fetched(argv[1], number, buf, len);
		save(argv[1], "unpack", number, 0xe0 | kbr_vectors[i].attributes % 8,
		     buf + KBR_BATCH_HEADER_LEN, len - KBR_BATCH_HEADER_LEN);
	}
	for (i = 0; i < sizeof(kbr_packed) / sizeof(kbr_packed[0]); i++, number++)
		if (kbr_packed[i].len < 4096)
			save(argv[1], "unpack", number, 0xf0 | kbr_packed[i].codec,
			     kbr_packed[i].bytes, kbr_packed[i].len);
	for (i = 0; i < sizeof(kbr_proto_vectors) / sizeof(kbr_proto_vectors[0]); i++, number++)
		save_message(argv[1], number, kbr_api_find(kbr_proto_vectors[i].key),
			     kbr_proto_vectors[i].version, kbr_proto_vectors[i].response,
			     kbr_proto_vectors[i].body);
	for (i = 0; i < kbr_apis_count; i++) {
		s16 version;

		for (version = kbr_apis[i].serve_min; version <= kbr_apis[i].max; version++) {
			save_message(argv[1], number++, &kbr_apis[i], version, false, NULL);
			save_message(argv[1], number++, &kbr_apis[i], version, true, NULL);
		}
	}
	save_groups(argv[1]);
	save_txns(argv[1]);
	save_shares(argv[1]);
	save_views(argv[1]);
	save_scram(argv[1]);
	save_regex(argv[1]);
	save_principal(argv[1]);
	save_quota(argv[1]);
	save_share(argv[1]);
	save_share_records(argv[1]);
	save_journal(argv[1]);
	save_rights(argv[1]);
	return status;
}
