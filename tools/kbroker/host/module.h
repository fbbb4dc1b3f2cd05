/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The loaded module's attributes in /sys, and whether the command can work with its version. */
#ifndef KBROKER_TOOL_HOST_MODULE_H
#define KBROKER_TOOL_HOST_MODULE_H

#include <stdbool.h>
#include <stddef.h>

#define KB_MODULE_OLDEST	"0.7.0"

bool kb_module_loaded(void);
/** kb_module_value() - the first line of the file @name in /sys/module/kbroker, or "" */
void kb_module_value(const char *name, char *buf, size_t size);
/** kb_module_is_old() - is a module before KB_MODULE_OLDEST loaded? False if /sys does not tell */
bool kb_module_is_old(void);
/** kb_module_check() - KB_OK, also without a module; KB_REFUSED (reported) if it is old */
int kb_module_check(void);

#endif /* KBROKER_TOOL_HOST_MODULE_H */
