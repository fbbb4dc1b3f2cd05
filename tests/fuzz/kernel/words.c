// SPDX-License-Identifier: GPL-2.0-only
/*
 * What a key has if the step does not name it, and which other values are worth trying. A key without a row is
 * zero, empty or left out, or has the default of the code that asks for it.
 */
#include <fnmatch.h>
#include <string.h>

#include "machine.h"
#include "tables.h"

#define TOPICS	"t u n n% t% __consumer_offsets __transaction_state __cluster_metadata a.b a_b .. x*249"
#define IDS	"id:t id:u id:n id:n% id:__consumer_offsets id:__transaction_state id: null"
#define GROUPS	"g h g% g# x*249"
#define QUEUES	"t/+q t/+q t/+g t/+s u/+q n/+q t/+q% t/+x*252 dlq.t.q/all dlq.t.q/+q __consumer_offsets/+q"
#define TXNS	"x y x# x% null x*1024 x*1025"
#define MEMBERS	"$member_id $member_id@0 $member_id@1 $member_id@2 $member_id% $leader m# m% m"
#define USERS	"alice bob u% ANONYMOUS a=3Db a,b"
#define PRINCIPALS "User:alice User:bob User:* User:ANONYMOUS User:unix:1000 User:u% Group:x alice"
#define TIMES	"0 1 100 1000 6000 10000 45000 60000 300000 1800000"
#define NODES	"1 2 3 -1 %"
#define LISTS	"ints:1 ints:2 ints:1,2 ints:2,1 ints:1,2,3 ints:1,1 ints:3 ints:"
#define VALUES	"0 1 2 -1 100 1000 1024 16384 65536 1048576 true false compact delete " \
		"compact,delete async sync LogAppendTime gzip producer 0.01 null User:alice " \
		"org.apache.kafka.metadata.authorizer.StandardAuthorizer range uniform * " \
		"org.apache.kafka.common.replica.RackAwareReplicaSelector 0:1,1:2 " \
		"earliest by_duration:P1DT2H3M4.5S read_committed u q q,g"
#define PATTERNS "t.* .* [tu] (t|u)+ n\\d{1,3} ( [ .*.*.*x (a{50}){50} ^t$ (?i)T \\w+ x.* null"
#define AT	"__kbroker.deliver.at"
#define NEAR(name) "$" name " $" name "+1 $" name "-1 $" name "@0 $" name "@1 -1 0"

/* The first row that matches "OPERATION:KEY" counts. Patterns are those of the shell, with alternatives. */
static const struct {
	const char *pattern, *preset, *words;
} rows[] = {
	{ "*:times", NULL, "2 3 5 20 100 600" },
	{ "*:wait", NULL, "0" },
	{ "*:version", NULL, "0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 100 120" },
	{ "*:*tags", NULL, "1 2 3 7 8" },
	{ "*:client_id", NULL, "c d c% null" },

	/* the fuzzer's verbs */
	{ "sleep:ms", NULL, "10 100 1000 3100 7000 11000 31000 46000 61000 310000" },
	{ "clock:seconds", NULL, "-700000 -10 10 4000 90000 700000" },
	{ "fail:skip", NULL, "0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 17 20 24 30 40" },
	{ "fail:count", NULL, "1 1 2 3 10 1000" },
	{ "@(open|look):node", NULL,
	  "t/0 t/1 t/all u/0 u/all t/@g t/@h u/@g n/0 n/all n/@g t/7 __consumer_offsets/0 t t/@x*260 " QUEUES },
	{ "TXN_REWIND:@(partition|offset)", NULL, "-1 0 1 2 3 % 300 9223372036854775807" },
	{ "SET_WORKER:jobs", NULL, "1 2 100 1024 1025" },
	{ "SET_WORKER:flags", NULL, "0 1 2 3" },
	{ "@(ACK|ANSWER):type", NULL, "1 2 3 4 5 6 7 8 9 10" },
	{ "@(ACK|ANSWER):@(partition|offset)", NULL, "-1 0 1 2 % 127 128 300" },
	{ "@(ACK|ANSWER):delay_ms", NULL, TIMES " 604800000" },
	{ "*:@(last|call.last)", NULL, "-1 0 1 5 % 127 128 300 9223372036854775807" },
	{ "@(ANSWER|say|ShareCalls):?(call.)reason", NULL,
	  "why -- --\\x205 a\\x0ab \\x00 r*256 r*257 \\xc3\\xa4*301 r*70000" },
	{ "say:verb", NULL, "accept retry later reject renew ACCEPT \\xef\\xbb\\xbfaccept acc null" },
	{ "say:job", NULL, "0:0 0:1 1:0 0:% 0: 2147483648:0 0:9223372036854775808" },
	{ "say:time", NULL, "0s 100ms 2s 1h30m 1.5\\x20hours 7d 8d 5 9*30" },
	{ "say:end", NULL, "\\x0d\\x0a \\x0aaccept\\x0a null" },
	{ "write:text", NULL,
	  "a a\\x0ab a\\x0ab\\x0a \\x0a a\\x0a*1000 a*5000 a*70000 abcdefg\\x0a*2000000 a*2000000" },
	{ "read:bytes", NULL, "1 3 48 61 100 65536" },
	{ "lead:topic", NULL, TOPICS },
	{ "@(login|password):@(user|as)", NULL, USERS },
	{ "tls:subject", NULL, "CN=alice CN=bob,O=x" },
	{ "tls-record:type", NULL, "20 22 23 24" },
	{ "tls-record:bytes", NULL, "\\x02\\x28 \\x18\\x00\\x00\\x01\\x00 \\x18\\x00\\x00\\x01\\x01" },
	{ "login:nonce", NULL, "n,x=y n,tokenauth=true n*300" },
	{ "tier-history:topic", NULL, TOPICS },
	{ "tier-report:topic", NULL, TOPICS },
	{ "tier-report:@(*start|*end|expired|overdue)", NULL,
	  "-1 0 1 5 30 100 $stable-1 $stable+1 4294967296 4611686018427387903" },
	{ "tier-*:time", NULL, "-1 0 $now $now-700000000 9223372036854775807" },
	{ "tier-answer:error", NULL, "11 74 5 -11" },
	{ "*:record.delay", NULL, "0 100 3000 %00 100%000 86400000 700000000 9223372036854775807" },
	{ "*:record.delay_from", NULL, "0 $now-700000000" },
	{ "*:record.header", NULL, "k k% null v*200 v*5000 v*100000 v*1100000 " AT " " AT },
	{ "*:record.header_value", NULL, "k null v*200 v*5000 v*100000 v*1100000 $now+3000 $now+3000 -1 9*19 9*40" },
	{ "*:@(record.key|record.value|record.headers)", NULL, "k k% null v*200 v*5000 v*100000 v*1100000" },
	{ "*:@(batch.time|record.time)", NULL, "-1 0 $now-700000000 $now+7200000" },
	{ "*:batch.sequence", NULL, "$sequence-2 $sequence+1 0 2147483647" },
	{ "*:batch.base_offset", NULL, "-1 1 4294967296 9223372036854775807" },
	{ "*:@(batch.spare|batch.first_delta|batch.stride|batch.gap)", NULL,
	  "-1 0 1 2 10 1000 1073741824 2147483646 2147483647 2147483648" },
	{ "*:batch.attributes", NULL, "8 16 32 48 64 5" },
	{ "*:@(batch.*_@(id|epoch)|record.partition|consumer.partitions)", NULL,
	  "-1 0 1 7 $producer_id@0 $producer_epoch-1 $producer_epoch+1" },
	{ "*:consumer.topic", NULL, TOPICS },
	{ "*:consumer.topics", NULL, "0 2 3 100 4000" },

	/* netlink */
	{ "*:broker", "null", "a b c" },
	{ "broker-@(new|set|get|del):name", "null", "a b" },
	{ "broker-new:dir", ROOT "/disk-a", ROOT "/disk-b " ROOT "/none relative" },
	{ "@(broker|topic|group-config)-set:config", "1", NULL },
	{ "group-config-*:group", "g", GROUPS },
	{ "group-config-set:config.name", "share.retry.backoff.ms", CONFIG_NAMES },
	{ "broker-set:@(config|default).name", "log.retention.ms", CONFIG_NAMES },
	{ "*-*:@(config|default).name", "retention.ms", CONFIG_NAMES },
	{ "*-*:@(config|default).value", "1000", VALUES },
	{ "topic-new:name", "n", TOPICS },
	{ "topic-new:mode", "0666", "0 0600 0644 0622" },
	{ "@(topic|deleted)-*:name", "t", TOPICS },
	{ "topic-undel:as", NULL, TOPICS },
	{ "topic-*:id", NULL, IDS },
	{ "*-*:partitions", NULL, "1 2 3 8 40" },
	{ "*-*-all:@(topic|group|partition)", "null", "t u g 0" },
	{ "*-*:*(*.)topic", "t", TOPICS },
	{ "*-*:*(*.)topic-id", "id:t", IDS },
	{ "entry-set:index", "100", NULL },
	{ "group-offset-del:entry.offset", "null", NULL },
	{ "*-*:@(index|partition|*.partition|entry.offset)", "0", NULL },
	{ "partition-set:log-start", "1", NULL },
	{ "*-*:*@(uid|gid)", NULL, "0 1000 65534" },
	{ "@(listener|peer)-new:address", "10.99.0.1", "0.0.0.0 127.0.0.1 :: ::1 10.99.0.2 x" },
	{ "@(listener|peer)-new:port", "9095", "0 9092 9093" },
	{ "listener-new:name", "null", "OUTSIDE A*63 a" },
	{ "peer-new:route.id", "1", "1 2 3 4" },
	{ "peer-new:route.advertised-host", "h", "h*255 ::1" },
	{ "peer-new:route.advertised-port", "9095", NULL },
	{ "listener-set:state", "0", NULL },
	{ "transaction-*:id", "x", TXNS },
	{ "link-set:id", "$link@4", NULL },
	{ "@(op|listener|connection|peer|request)-*:id", "1", "1 2 3 4 $nl.id $nl.op-id" },
	{ "@(group-get|group-del):name", "g", GROUPS },
	{ "group-offset-*:group", "g", GROUPS },
	{ "group-offset-*:entry", "1", NULL },
	{ "replica-set:replica", "1", NULL },
	{ "replica-set:replica.leader", "1", NODES },
	{ "replica-set:replica.@(leader|partition)-epoch", "5", NULL },
	{ "replica-set:replica.@(replicas|isr)", "ints:1,2", LISTS },
	{ "*:@(replica.elr|voters)", NULL, LISTS },
	{ "cluster-set:cluster-id", NULL, CLUSTER_ID },
	{ "cluster-set:secret", NULL, CLUSTER_SECRET " s*32" },
	{ "user-*:name", "alice", USERS },
	{ "user-set:credential", "1", NULL },
	{ "user-set:credential.mechanism", "1", NULL },
	{ "user-set:credential.iterations", "4096", NULL },
	{ "user-set:credential.@(salt|*-key)", "s*32", "s*64" },
	{ "quota-set:@(user|client-id)", NULL, USERS " c" },
	{ "quota-set:ip", NULL, "10.99.0.1 ::1" },
	{ "quota-set:cgroup", NULL, "/ /a /a/b" },
	{ "quota-set:*-@(rate|percentage)", NULL, "0 1 10 1024" },
	{ "acl-set:@(resource|operation)", "2", NULL },
	{ "acl-set:@(pattern|permission)", "3", NULL },
	{ "acl-set:name", "t", "* g x kafka-cluster " TOPICS },
	{ "@(acl-set|mapping-*):principal", "User:alice", PRINCIPALS },
	{ "acl-set:host", "*", "10.99.0.1 ::1 10.0.0.0/8" },
	{ "+([a-z])-*:*", NULL, NULL },

	/* Kafka: records */
	{ "Produce:transactional_id", "null", TXNS },
	{ "*:acks", "-1", "0 1" },
	{ "*:partitions.records", "batches", "null x*100" },
	{ "*:replica_id", "-1", "1 2 3 -2" },
	{ "Fetch:max_wait_ms", "0", TIMES },
	{ "*:*max_bytes", "1048576", "0 1 100" },
	{ "*:session_id", "0", NEAR("session_id") },
	{ "*:session_epoch", "-1", "0 1 2 3 %" },
	{ "SyncGroup:assignments", "1", NULL },
	{ "*:@(forgotten|*assignments|topics.configs|deletions|*_filter?(s))", "0", NULL },
	{ "*:*@(current_leader_epoch|last_fetched_epoch)", "-1", "0 1 2" },
	{ "*:*timestamp", NULL, "-1 -2 -3 -4 -5 -6 $now" },
	{ "*:*@(fetch_offset|.offset)", NULL, "1 2 -1 $high_watermark $base_offset" },
	{ "*:rack_id", NULL, "r1 r2" },
	{ "*:@(partitions.@(index|partition|item))", "&", "0 1 2 %" },

	/* share sessions */
	{ "Share@(Fetch|Acknowledge):member_id", "m#", MEMBERS },
	{ "ShareFetch:share_session_epoch", "0", "-1 1 2 3 %" },
	{ "ShareAcknowledge:share_session_epoch", "1", "-1 0 2 3 %" },
	{ "ShareFetch:max_wait_ms", "0", TIMES },
	{ "ShareFetch:max_records", "500", "0 1 2 5" },
	{ "ShareFetch:partitions.acknowledgements", "0", "1 2" },
	{ "*:acknowledgements.first_offset", "$first_offset", NEAR("first_offset") " %" },
	{ "*:acknowledgements.last_offset", "$last_offset", NEAR("last_offset") " %" },
	{ "*:ack_types.item", "1", "0 2 3 4 5 %" },

	/* groups */
	{ "*:@(group|group_id|groups.group|groups.item)", "g", GROUPS },
	{ "FindCoordinator:@(key|keys.item)", "g", "x " GROUPS },
	{ "SyncGroup:assignments.member_id", "$member_id%", MEMBERS },
	{ "SyncGroup:assignments.assignment", "assignment", "x*100000" },
	{ "*GroupHeartbeat:member_id", "m#", MEMBERS },
	{ "OffsetFetch:groups.member_id", "null", MEMBERS },
	{ "*:*member_id", "$member_id", MEMBERS },
	{ "*:*instance_id", "null", "i i# i%" },
	{ "*:generation", "$generation", NEAR("generation") " $member_epoch" },
	{ "OffsetFetch:groups.member_epoch", "-1", NEAR("member_epoch") },
	{ "*:*member_epoch", "$member_epoch+0", NEAR("member_epoch") " -2" },
	{ "*:@(session_timeout_ms|rebalance_timeout_ms)", "10000", TIMES },
	{ "*:protocol_type", "consumer", "connect null" },
	{ "*:@(protocols.name|protocol_name)", "range", "roundrobin p% null" },
	{ "*:protocols.metadata", "subscription", "x*100000" },
	{ "*:retention_ms", "-1", TIMES },
	{ "*:subscribed_topic_names", "1", "null 0 2 5" },
	{ "*:@(subscribed_topic_regex|*_pattern)", NULL, PATTERNS },
	{ "*:server_assignor", NULL, "range uniform" },
	{ "ConsumerGroupHeartbeat:topic_partitions", "assigned", "null 0 1 2" },
	{ "*:state?(s)_filter?(s).item", NULL, "Stable Empty PreparingRebalance Ongoing CompleteCommit" },
	{ "*:types_filter.item", NULL, "classic consumer share" },

	/* transactions */
	{ "*:@(*transactional_id|transactional_ids.item)", "x", TXNS },
	{ "*:transaction_timeout_ms", "10000", TIMES },
	{ "*:@(*producer_id|producer_id_filters.item)", "$producer_id", NEAR("producer_id") },
	{ "*:*producer_epoch", "$producer_epoch", NEAR("producer_epoch") " 32766" },
	{ "*:committed", "1", NULL },

	/* administration */
	{ "*:timeout_ms", "1000", TIMES },
	{ "DeleteTopics:topics.name", "null", TOPICS },
	{ "CreateTopics:topics.name", "n", TOPICS },
	{ "*:topics.@(num_partitions|replication_factor)", "-1", "1 2 3 8 40" },
	{ "*:topics.count", "3", "2 4 8 40" },
	{ "*:@(broker_ids|replicas).item", "1", NODES },
	{ "*:resources.type", "2", "4 8 16 32" },
	{ "*:resources.name", "t", "1 2 g " TOPICS },
	{ "*:resource_types.item", "2", "4 8 16 32" },
	{ "*:@(configs.name|keys.item)", "retention.ms", CONFIG_NAMES },
	{ "*:configs.value", "1000", VALUES },
	{ "CreateAcls:*.@(resource_type|operation)", "2", "3 4 5 6 7 8 9 10 11 12" },
	{ "CreateAcls:*.@(pattern_type|permission_type)", "3", "2 4" },
	{ "CreateAcls:*.resource_name", "t", "* g x kafka-cluster " TOPICS },
	{ "CreateAcls:*.principal", "User:alice", PRINCIPALS },
	{ "CreateAcls:*.host", "*", "10.99.0.1 ::1" },
	{ "*Acls:*@(_type|operation)", "1", "2 3 4 5" },
	{ "*Acls:*@(name|principal|host)", NULL, "t * User:alice 10.99.0.1" },
	{ "*:*entity_type", "user", "client-id ip" },
	{ "*:@(entity.entity_name|components.match)", "alice", "c 10.99.0.1 null " USERS },
	{ "*:ops.key", "producer_byte_rate",
	  "consumer_byte_rate request_percentage connection_creation_rate controller_mutation_rate" },
	{ "*:ops.value", NULL, "0 1 -1 0.5 1e300 nan inf" },
	{ "*:@(users|deletions|upsertions).name", "alice", USERS },
	{ "*:@(deletions|upsertions).mechanism", "1", "2" },
	{ "*:upsertions.iterations", "4096", "16384 16385" },
	{ "*:upsertions.salt*", "s*32", "s*64" },
	{ "*:updates.feature", "transaction.version", "metadata.version group.version share.version" },
	{ "*:@(partition_limit|endpoint_type)", "1", NULL },
	{ "*:dirs.path", ROOT "/disk-a", NULL },
	{ "DescribeQuorum:topics.name", "__cluster_metadata", TOPICS },
	{ "*:mechanism", "SCRAM-SHA-256",
	  "SCRAM-SHA-512 PLAIN OAUTHBEARER KBROKER-CLUSTER GSSAPI" },
	{ "*:auth_bytes", NULL, "n,,n=alice,r=n \\x00alice\\x00secret $token" },
	{ "ApiVersions:cluster_id", "null", "$cluster_id x" },
	{ "ApiVersions:node_id", "-1", "1 2" },
	{ "*:client_software_*", "a-1.0", NULL },

	/* between brokers */
	{ "DeviceGroup:@(sequence|members|partitions.grant)", "1", NULL },
	{ "DeviceGroup:readers.comm", "cat", NULL },
	{ "DeviceOffsets:@(partitions.grant|partitions.to)", "1", NULL },
	{ "DeviceOffsets:guard", "4611686018427387904", "0 1 2" },
	{ "ShareCalls:calls.call", "call", NULL },
	{ "ShareCalls:call.queue", NULL, "q q% " GROUPS },
	{ "GroupView:partition", "-1", NULL },

	{ "*:*topic_id", "id:t", IDS },
	{ "*:@(topic|*.name|names.item|*_names.item)", "t", TOPICS },
};

void words_find(const char *op, const char *key, const char **preset, const char **words)
{
	char name[200];

	strcpy(stpcpy(stpcpy(name, op), ":"), key);
	for (unsigned int i = 0; i < COUNT_OF(rows); i++) {
		if (fnmatch(rows[i].pattern, name, FNM_EXTMATCH))
			continue;
		*preset = rows[i].preset;
		*words = rows[i].words;
		return;
	}
}
