/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Made by tools/configs/generate from the module's tables of configs: do not edit. */
#ifndef _KBROKERD_STATE_CONFIG_LEVELS_GEN_H
#define _KBROKERD_STATE_CONFIG_LEVELS_GEN_H

#define KBD_CLUSTER_COMPACTS 2
#define KBD_NO_POLICY_LEVEL 5
#define KBD_THROTTLED_LEVEL 8
#define KBD_THROTTLED_MAX 16
#define KBD_TIER_LEVEL 9

static const struct {
	const char *name;
	unsigned char level;
} config_levels[] = {
	{ "controller.absence.max.ms", 8 },
	{ "dead.letter.source", 8 },
	{ "delete.records.compacted.enable", 9 },
	{ "group.consumer.assignors", 5 },
	{ "group.consumer.heartbeat.interval.ms", 5 },
	{ "group.consumer.max.heartbeat.interval.ms", 8 },
	{ "group.consumer.max.session.timeout.ms", 8 },
	{ "group.consumer.max.size", 5 },
	{ "group.consumer.min.heartbeat.interval.ms", 8 },
	{ "group.consumer.min.session.timeout.ms", 8 },
	{ "group.consumer.session.timeout.ms", 5 },
	{ "group.share.delivery.count.limit", 6 },
	{ "group.share.drain.timeout.ms", 7 },
	{ "group.share.heartbeat.interval.ms", 6 },
	{ "group.share.max.delivery.count.limit", 6 },
	{ "group.share.max.heartbeat.interval.ms", 6 },
	{ "group.share.max.partition.max.record.locks", 6 },
	{ "group.share.max.record.lock.duration.ms", 6 },
	{ "group.share.max.session.timeout.ms", 6 },
	{ "group.share.max.share.sessions", 6 },
	{ "group.share.max.size", 6 },
	{ "group.share.min.delivery.count.limit", 6 },
	{ "group.share.min.heartbeat.interval.ms", 6 },
	{ "group.share.min.partition.max.record.locks", 6 },
	{ "group.share.min.record.lock.duration.ms", 6 },
	{ "group.share.min.session.timeout.ms", 6 },
	{ "group.share.partition.max.record.locks", 6 },
	{ "group.share.record.lock.duration.ms", 6 },
	{ "group.share.session.timeout.ms", 6 },
	{ "max.decompressed.message.bytes", 8 },
	{ "mirror.source", 6 },
	{ "num.replica.fetchers", 7 },
	{ "remote.log.storage.location", 9 },
	{ "remote.log.storage.owner", 9 },
	{ "remote.storage.id", 9 },
	{ "replica.alter.log.dirs.io.max.bytes.per.second", 8 },
	{ "retention.hold.groups", 7 },
	{ "retention.hold.max.ms", 7 },
	{ "sasl.oauthbearer.clock.skew.seconds", 8 },
	{ "sasl.oauthbearer.expected.audience", 8 },
	{ "sasl.oauthbearer.expected.issuer", 8 },
	{ "sasl.oauthbearer.jwks.endpoint.ca.file", 8 },
	{ "sasl.oauthbearer.jwks.endpoint.refresh.ms", 8 },
	{ "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", 8 },
	{ "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", 8 },
	{ "sasl.oauthbearer.jwks.endpoint.url", 8 },
	{ "sasl.oauthbearer.jwks.max.age.ms", 8 },
	{ "sasl.oauthbearer.principal.prefix", 8 },
	{ "sasl.oauthbearer.sub.claim.name", 8 },
	{ "transaction.strict.end.enable", 9 },
};

#endif /* _KBROKERD_STATE_CONFIG_LEVELS_GEN_H */
