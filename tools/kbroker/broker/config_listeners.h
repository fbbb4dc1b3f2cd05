/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Functions shared by the files config_*.c, which read a broker's configuration file. */
#ifndef KBROKER_TOOL_CONFIG_LISTENERS_H
#define KBROKER_TOOL_CONFIG_LISTENERS_H

#include "broker/config_file.h"

#define KB_BY_DAEMON	"kbrokerd controls clusters, see kbroker-cluster(8)"

int kb_file_check_text(const char *value);
bool kb_file_has_placeholder(const char *value);
bool kb_file_has_type(const char *name, const char *value);
bool kb_file_is_config(const char *name);
bool kb_file_is_kafkas(const char *name);
const char *kb_file_fit(const char *name, const char *value);
void kb_file_ignore(struct kb_server_file *file, const struct kb_property *prop, const char *why);
void kb_file_ignore_as(struct kb_server_file *file, const struct kb_property *prop, const char *name);
bool kb_file_is_of_listeners(const char *name);
char *kb_file_item(const char *text, const char **next);
bool kb_file_matches(const char *pattern, const char *name);
void kb_file_where(struct kb_server_file *file, unsigned int line);

bool kb_file_is_controllers(const struct kb_server_file *file, const char *name);
char *kb_file_protocol_of(const struct kb_server_file *file, const char *name);
int kb_file_take_listeners(struct kb_server_file *file, const struct kb_property *prop);
int kb_file_finish_listeners(struct kb_server_file *file);

const char *kb_file_token_config(const char *name);
const char *kb_file_token_flaw(const struct kb_server_file *file, const char *name);
unsigned int kb_file_mechanisms(const char *list);
int kb_file_judge_tokens(struct kb_server_file *file);

#endif /* KBROKER_TOOL_CONFIG_LISTENERS_H */
