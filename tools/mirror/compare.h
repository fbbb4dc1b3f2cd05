/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Comparing the topics of a following mirror with the source's, for --check and "promote". It changes nothing.
 * compare.c has the topics and the ends of their logs, compare_records.c the records, and estimate.c the size of what
 * is not copied yet.
 */
#ifndef KBROKER_MIRROR_COMPARE_H
#define KBROKER_MIRROR_COMPARE_H

#include "fetcher.h"
#include "findings.h"
#include "notes.h"
#include "source.h"

/**
 * struct kb_pair - a topic of the source, and the local one of that name
 * @comparison: its comparison
 * @source: the source's
 * @local: the local one with its configs, or NULL
 * @followed: that is this mirror's
 * @promoted: it was, and a promotion on this machine has compared it
 * @unverified: it has records that the mirror could not compare
 * @here: for each partition of @source, the local offsets that stand for the source's; -1 if there are none
 * @compared: the records that were found equal
 * @missing: the offsets that are not copied yet
 * @bytes: an estimate of the room that they take without compression
 * @packed: and with the codec of kb_pair_codec(), or else with zstd
 */
struct kb_pair {
	struct kb_comparison *comparison;
	const struct kb_source_topic *source;
	struct kb_topic *local;
	bool followed;
	bool promoted;
	bool unverified;
	struct kb_range *here;
	int64_t compared;
	int64_t missing;
	double bytes;
	double packed;
};

/**
 * struct kb_comparison - a comparison; the caller sets the members up to @asked
 * @nl: connection
 * @mirror: the definition
 * @source: a client whose partitions end behind open transactions
 * @survey: from that client, with configs
 * @stable: a later survey whose partitions end before open transactions, or NULL
 * @groups: the source's
 * @asked: patterns that choose among the mirror's topics; none chooses all
 * @root: directory of the devices
 * @catalog: the local topics
 * @notes: the mirror's
 * @pairs: the topics
 * @count: how many
 * @findings: the result
 */
struct kb_comparison {
	struct kb_nl *nl;
	const struct kb_mirror *mirror;
	struct kb_source *source;
	const struct kb_source_survey *survey;
	const struct kb_source_survey *stable;
	const struct kb_source_groups *groups;
	struct kb_patterns asked;
	char *root;
	struct kb_catalog catalog;
	struct kb_notes notes;
	struct kb_pair *pairs;
	size_t count;
	struct kb_findings findings;
};

#define kb_pair_finding(pair, kind, ...) ({						\
	const struct kb_pair *__pair = (pair);						\
	kb_finding_add(&__pair->comparison->findings, kind, __pair->source->name, __VA_ARGS__);	\
})

/* Those that return an int give KB_OK, or KB_REFUSED (reported) if they could not do their work. */

/** kb_compare_topics() - find the pairs, and compare which topics there are and where their logs begin and end */
int kb_compare_topics(struct kb_comparison *c);
/** kb_compare_records() - compare the offsets that both sides have: so many samples of each partition, or 0 for all */
int kb_compare_records(struct kb_comparison *c, struct kb_fetcher *fetcher, int64_t samples);
/** kb_compare_configs() - compare the configs, and see whether the source's would remove records here */
void kb_compare_configs(struct kb_comparison *c);
/** kb_compare_groups() - compare the groups' offsets; without @all, name only those that the mirror leaves behind */
int kb_compare_groups(struct kb_comparison *c, bool all);
/** kb_compare_note_names() - add the note "@what: @names", unless there are none */
void kb_compare_note_names(struct kb_comparison *c, const char *what, const struct kb_patterns *names);
/** kb_estimate() - set @bytes and @packed of the pairs */
int kb_estimate(struct kb_comparison *c, struct kb_fetcher *fetcher);
/** kb_pair_codec() - the enum kbroker_codec with which the mirror stores the topic */
int kb_pair_codec(const struct kb_pair *pair);
/** kb_is_of_brokers() - do brokers or forwarders keep their own state in this topic? */
bool kb_is_of_brokers(const char *topic);
void kb_comparison_free(struct kb_comparison *c);

#endif /* KBROKER_MIRROR_COMPARE_H */
