/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The places that may still have a record after it was erased from its topic. */
#ifndef KBROKER_TOOL_TOPICS_REMNANTS_H
#define KBROKER_TOOL_TOPICS_REMNANTS_H

#include "cli/json.h"
#include "transfer/catalog.h"

/**
 * struct kb_remnants - a list of such places
 * @nl: connection
 * @catalog: the broker's topics
 * @notes: the notes of notes.h
 * @topic: the topic of the record
 * @js: an open array that gets the places; NULL prints them as text
 * @replicas_are_clean: the replicas that are in sync are known to have lost the record
 */
struct kb_remnants {
	struct kb_nl *nl;
	const struct kb_catalog *catalog;
	const struct kb_config_list *notes;
	const struct kb_topic *topic;
	struct kb_json *js;
	bool replicas_are_clean;
};

/** kb_remnants_print() - find and print the places; KB_OK or KB_REFUSED (reported) */
int kb_remnants_print(const struct kb_remnants *list);

#endif /* KBROKER_TOOL_TOPICS_REMNANTS_H */
