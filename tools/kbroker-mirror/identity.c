// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The identity of a mirror's source; see identity.h. The file NAME.source has its cluster id, and
 * the notes have a hash of that, so either file may be lost.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "identity.h"
#include "kbroker.h"
#include "local.h"
#include "notes.h"

/* The result is empty if no id is noted. False if the file cannot be read. */
static bool load(const char *path, char id[KB_CLUSTER_ID_SIZE])
{
	FILE *file = fopen(path, "re");
	bool good = file ? fgets(id, KB_CLUSTER_ID_SIZE, file) || !ferror(file) : errno == ENOENT;

	id[strcspn(id, "\n")] = '\0';
	if (file)
		fclose(file);
	return good;
}

static bool save(const char *path, const char *id)
{
	FILE *file = kb_notes_begin_file(path);

	if (file)
		fprintf(file, "%s\n", id);
	return kb_notes_end_file(file, path);
}

/* A broker that does not answer may have some. */
static bool has_topics(struct kb_nl *nl, const char *mirror)
{
	struct kb_catalog catalog;
	bool found = kb_catalog_load(nl, &catalog);
	size_t i;

	for (i = 0; !found && i < catalog.count; i++)
		found = kb_topic_load_configs(nl, &catalog.list[i]) ||
			!strcmp(kb_topic_mirror_source(&catalog.list[i]) ?: "", mirror);
	kb_catalog_free(&catalog);
	return found || kb_local_cluster_id(nl, (char[KB_CLUSTER_ID_SIZE]) { 0 });
}

int64_t kb_identity_hash(const char *id)
{
	return kb_hash(KB_HASH_INIT, id, strlen(id)) >> 1;
}

/* Returns -1 if there is none. */
static int64_t load_hash(const char *mirror)
{
	struct kb_notes notes;
	int64_t hash;

	kb_notes_load(&notes, mirror, KB_NOTES_TOPICS);
	hash = kb_notes_get(&notes, KB_IDENTITY_KEY);
	kb_notes_free(&notes);
	return hash;
}

char *kb_identity_check(const struct kb_mirror *mirror, const char *id, bool bind)
{
	char *path = kb_mirror_state_path(mirror->name, "source"), *why = NULL, *ends;
	char noted[KB_CLUSTER_ID_SIZE] = "", own[KB_CLUSTER_ID_SIZE] = "";
	int err = load(path, noted) ? 0 : errno;
	int64_t hash = strcmp(noted, id) ? load_hash(mirror->name) : kb_identity_hash(id);
	bool other = hash != kb_identity_hash(id) && (noted[0] || hash >= 0), connected;
	struct kb_nl nl;

	if (err && hash < 0) {
		why = kb_asprintf("the mirror cannot read the source's cluster id in %s: %s", path,
				  strerror(err));
		free(path);
		return kb_disarm(why);
	}
	connected = !kb_local_connect(&nl);
	if (connected && !kb_local_cluster_id(&nl, own) && !strcmp(own, id)) {
		why = kb_asprintf("%s is this broker itself; "
				  "give the mirror an address of the source", mirror->servers);
	} else if (other && (!own[0] || has_topics(&nl, mirror->name))) {
		why = kb_asprintf("%s belongs to the cluster %s, but the topics were copied from %s; %s",
				  mirror->servers, id, noted[0] ? noted : "another one",
				  "correct the address, or forget that source with 'kbroker mirror delete'");
	} else if (bind && own[0] && strcmp(noted, id)) {
		/* The ends at earlier promotions are those of another cluster. */
		ends = kb_mirror_state_path(mirror->name, KB_NOTES_PROMOTED);
		if (other)
			unlink(ends);
		free(ends);
		if (!save(path, id))
			why = kb_asprintf("the mirror copies nothing until it can save the source's cluster id in %s",
					  path);
	}
	if (connected)
		kb_nl_close(&nl);
	free(path);
	return why ? kb_disarm(why) : NULL;
}
