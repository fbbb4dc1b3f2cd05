/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The facts about a machine that explain its measurements. Strangers get to see them, so
 * none may have a host's name, an address, a path, a label or a serial number.
 */
#ifndef KBROKER_TOOL_BENCH_FACTS_H
#define KBROKER_TOOL_BENCH_FACTS_H

#include "kbroker.h"

/** struct kb_fact - a line of the description, with a @name and a @text */
struct kb_fact {
	const char *name;
	char text[400];
};

/** struct kb_facts - a @list of @count facts, which the caller frees; all zeros at first */
struct kb_facts {
	struct kb_fact *list;
	size_t count;
};

/** kb_facts_add() - add a fact, or continue the last one after a comma if that has this @name */
void kb_facts_add(struct kb_facts *facts, const char *name, const char *fmt, ...) kb_printf(3, 4);
/** kb_facts_of_machine() - add the versions, the hardware, and the storage of @dir */
void kb_facts_of_machine(struct kb_facts *facts, const char *dir);

#endif /* KBROKER_TOOL_BENCH_FACTS_H */
