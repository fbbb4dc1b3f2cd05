// SPDX-License-Identifier: GPL-2.0-or-later
/* The hidden files of a broker's directory; see hidden_files.h. */
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "broker/hidden_files.h"
#include "kbroker.h"

/* @format makes the file's name of @name */
static bool lacks(const char *dir, const char *format, const char *name)
{
	char *file = kb_asprintf(format, name), *path = kb_asprintf("%s/%s", dir, file);
	bool missing = access(path, F_OK) && errno == ENOENT;

	free(path);
	free(file);
	return missing;
}

bool kb_hidden_warn(const char *dir)
{
	if (lacks(dir, "%s", "__cluster_metadata-0") || !lacks(dir, ".%s", "lock") || !lacks(dir, ".%s", "reserve"))
		return false;
	kb_warn("%s was copied without its hidden files, which contain the users, ACLs, quotas and mappings; "
		"stop the broker and copy all files with 'cp -a OLD/. NEW'",
		dir);
	return true;
}
