/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Loading the module. */
#ifndef KBROKER_TOOL_MODPROBE_H
#define KBROKER_TOOL_MODPROBE_H

#include "host/module.h"

int kb_module_accepted(void);
int kb_modprobe(void);
int kb_module_installed(char *source, size_t size);

#endif /* KBROKER_TOOL_MODPROBE_H */
