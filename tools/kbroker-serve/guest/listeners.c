// SPDX-License-Identifier: GPL-2.0-or-later
/* The listeners that the launcher has described. */
#include <err.h>
#include <stdlib.h>
#include <string.h>

#include "guest.h"

/* The address that "advertise" has given to the node's first listener */
#define ADVERTISED(node) TEXT("/run/node%d.advertised", node)

static char **nth_listener(int node, size_t n)
{
	const struct ks_frame *frame;

	for (size_t i = 0; (frame = settings_nth(KS_LISTENER, i)); i++)
		if (atoi(frame->body) == node && !n--)
			return ks_words(frame);
	return NULL;
}

static void add_listener(int node, char **listener, const char *advertised)
{
	write_text("/sys/module/kbroker/parameters/plain_without_tls", "Y");
	must_run(joined(AT(node, "listener", "add", "--advertised-listener", advertised),
			listener + KS_LISTENER_ARGUMENTS));
}

void listeners_add(int node)
{
	char **listener, given[TEXT_SIZE];

	read_line(ADVERTISED(node), given, sizeof(given));
	for (size_t i = 0; (listener = nth_listener(node, i)); i++)
		add_listener(node, listener,
			     !i && *given ? given : listener[KS_LISTENER_ADVERTISED]);
}

/* Counts the fields @name in @json that have the string @value, or any value if that is NULL. */
static int count_fields(const char *json, const char *name, const char *value)
{
	const char *key = TEXT("\"%s\":", name), *quoted = TEXT("\"%s\"", value ?: "");
	int count = 0;

	while ((json = strstr(json, key))) {
		json += strlen(key);
		count += !value || !strncmp(json + strspn(json, " "), quoted, strlen(quoted));
	}
	return count;
}

void listeners_check(int node)
{
	char *list, **listener;

	if (run_captured(AT(node, "listener", "list", "--json"), &list))
		errx(1, "the broker of node %d is not running", node);
	for (size_t i = 0; (listener = nth_listener(node, i)); i++)
		if (!count_fields(list, "name", listener[KS_LISTENER_NAME]))
			errx(1, "node %d lacks its listener %s", node, listener[KS_LISTENER_NAME]);
	if (count_fields(list, "state", "open") != count_fields(list, "state", NULL))
		errx(1, "a listener of node %d is closed; 'kbroker listener list' says why", node);
}

void listeners_advertise(char **addresses)
{
	char **listener;
	int count = 0;

	while (addresses[count])
		count++;
	if (count != nodes)
		errx(2, "give one address for each node, %d in total", nodes);
	for (int node = 1; node <= nodes; node++) {
		listener = nth_listener(node, 0);
		if (!listener)
			errx(1, "there is no listener");
		/* The newline ends what a longer address has left in the file. */
		write_text(ADVERTISED(node), TEXT("%s\n", addresses[node - 1]));
		if (failover_is_stopped(node))
			continue;
		network_enter(node);
		run_captured(AT(node, "listener", "delete", listener[KS_LISTENER_NAME]), NULL);
		add_listener(node, listener, addresses[node - 1]);
	}
}
