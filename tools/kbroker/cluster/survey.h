/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The surviving nodes and partitions of a cluster, as "kbrokerd --survey" finds them before a rescue. */
#ifndef KBROKER_TOOL_CLUSTER_SURVEY_H
#define KBROKER_TOOL_CLUSTER_SURVEY_H

#include "kbroker.h"

/**
 * struct kb_survey_node - a cluster member that this node's Raft log lists
 * @id: node.id
 * @address: address of its daemon
 * @found: the state of its daemon; kbrokerd(8) lists the possible values
 * @voter: it votes
 * @broker: it has a broker
 * @survives: it stays in the rescued cluster
 */
struct kb_survey_node {
	int id;
	const char *address;
	const char *found;
	bool voter;
	bool broker;
	bool survives;
};

/**
 * struct kb_survey_risk - partitions of a topic that may lose records
 * @topic: its name
 * @partitions: their numbers, such as "0-2,5"
 * @count: number of these partitions
 * @gone: no survivor has a replica; otherwise none has one that is in sync
 */
struct kb_survey_risk {
	const char *topic;
	const char *partitions;
	unsigned int count;
	bool gone;
};

/**
 * struct kb_survey - the nodes and endangered partitions that "kbrokerd --survey" found before a rescue
 * @text: holds the strings
 * @last: index of the last entry of this node's Raft log
 * @level: the cluster's feature level
 * @partitions: number of all partitions
 * @recovering: the Raft log has no partitions, because it ends within a recovery
 * @rescuing: that recovery belongs to a rescue
 * @nodes: number of nodes
 * @node: the nodes
 * @risks: number of elements of @risk
 * @risk: the partitions that may lose records
 */
struct kb_survey {
	char *text;
	uint64_t last;
	unsigned int level;
	unsigned int partitions;
	bool recovering;
	bool rescuing;
	size_t nodes;
	struct kb_survey_node *node;
	size_t risks;
	struct kb_survey_risk *risk;
};

/**
 * kb_survey_take() - read the log of the daemon in @dir, and ask the other daemons
 * @survivors: their ids; NULL: the nodes whose daemons answer
 *
 * Return: KB_OK, or KB_USAGE or KB_REFUSED (reported). Free @survey in any case.
 */
int kb_survey_take(const char *dir, const char *survivors, struct kb_survey *survey);
void kb_survey_free(struct kb_survey *survey);
/** kb_survey_find() - the first node whose daemon is in the state @found, or NULL */
const struct kb_survey_node *kb_survey_find(const struct kb_survey *survey, const char *found);
/** kb_survey_has_majority() - whether a majority of the voters respond and still have their Raft logs */
bool kb_survey_has_majority(const struct kb_survey *survey);
/**
 * kb_survey_names_majority() - would the voters have a majority if the named survivors that do not respond were
 *     running?
 *
 * Those survivors are assumed to still have their Raft logs.
 */
bool kb_survey_names_majority(const struct kb_survey *survey);
/** kb_survey_ids() - the ids of the survivors, or of the others, with commas; to be freed */
char *kb_survey_ids(const struct kb_survey *survey, bool survives);
/** kb_survey_print() - print the nodes and the partitions, as text or JSON */
void kb_survey_print(const struct kb_survey *survey);

#endif /* KBROKER_TOOL_CLUSTER_SURVEY_H */
