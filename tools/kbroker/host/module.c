// SPDX-License-Identifier: GPL-2.0-or-later
/* The loaded module as /sys shows it; see module.h. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "host/module.h"
#include "kbroker.h"

bool kb_module_loaded(void)
{
	return access("/sys/module/kbroker", F_OK) == 0;
}

void kb_module_value(const char *name, char *buf, size_t size)
{
	char path[128];
	FILE *file;

	buf[0] = '\0';
	snprintf(path, sizeof(path), "/sys/module/kbroker/%s", name);
	file = fopen(path, "re");
	if (!file)
		return;
	if (!fgets(buf, (int)size, file))
		buf[0] = '\0';
	buf[strcspn(buf, "\n")] = '\0';
	fclose(file);
}

bool kb_module_is_old(void)
{
	char version[64];

	kb_module_value("version", version, sizeof(version));
	return version[0] && strverscmp(version, KB_MODULE_OLDEST) < 0;
}

/* The message leaves out the module's version, because 0.2.0 calls itself 0.1.0. */
int kb_module_check(void)
{
	if (!kb_module_is_old())
		return KB_OK;
	return kb_fail(ENOPKG, "'kbroker upgrade' replaces it with the installed one",
		       "the loaded module is older than " KB_MODULE_OLDEST);
}
