/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Loading the module, and reading its attributes in /sys. */
#ifndef KBROKER_TOOL_MODPROBE_H
#define KBROKER_TOOL_MODPROBE_H

#include <stdbool.h>
#include <stddef.h>

int kb_module_accepted(void);
int kb_modprobe(void);
bool kb_module_loaded(void);
int kb_module_installed(char *source, size_t size);
void kb_module_value(const char *name, char *buf, size_t size);

#endif /* KBROKER_TOOL_MODPROBE_H */
