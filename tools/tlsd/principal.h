/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Maps a certificate's subject to a principal name, with the rules of Kafka's
 * ssl.principal.mapping.rules:
 *
 *	RULE:^CN=(.*?),O=Example$/$1/L, RULE:^CN=(.*?),OU=(.*?)$/$1@$2/, DEFAULT
 *
 * The first rule whose pattern matches the whole subject decides. L and U change the case of its result.
 */
#ifndef KBROKER_TLSD_PRINCIPAL_H
#define KBROKER_TLSD_PRINCIPAL_H

#include "common/log.h"

struct kt_rules;

/**
 * kt_rules_parse() - compile rules
 * @why: receives an error message if the rules are invalid
 *
 * Return: the rules, or NULL.
 */
struct kt_rules *kt_rules_parse(const char *text, char why[KT_WHY_SIZE]);
/** kt_rules_free() - free the rules; @rules may be NULL */
void kt_rules_free(struct kt_rules *rules);
/**
 * kt_rules_apply() - map a certificate's subject to a principal name
 * @name: out; empty only if @subject is
 *
 * Return: NULL, or why the client has no name.
 */
const char *kt_rules_apply(const struct kt_rules *rules, const char *subject, char name[KBROKER_SUBJECT_MAX + 1]);

#endif /* KBROKER_TLSD_PRINCIPAL_H */
