// SPDX-License-Identifier: GPL-2.0-or-later
/* Names that cannot match what was meant; see names.h. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "kbroker.h"
#include "kernel/names.h"

/* Attributes of a subject that are looked at */
#define PARTS_MAX 32

void kb_warn_unmatched(const char *what, const char *name, const char *why)
{
	kb_warn_hint("names are compared byte for byte; "
		     "unless you meant exactly this one, remove the entry and add it again",
		     "%s '%s' may not match what you mean: %s", what, name, why);
}

const char *kb_name_doubt(const char *name)
{
	size_t len = strlen(name);

	if (strpbrk(name, "*?") || name[0] == '^')
		return "it is treated as one name, not a pattern";
	if (strpbrk(name, ",;"))
		return "it is treated as one name, not a list";
	if (len && (isspace((unsigned char)name[0]) || isspace((unsigned char)name[len - 1])))
		return "it begins or ends with a space";
	return NULL;
}

void kb_warn_name(const char *what, const char *name)
{
	const char *why = kb_name_doubt(name);

	if (why)
		kb_warn_unmatched(what, name, why);
}

/* without the spaces around it, except one that is escaped */
static char *trim(char *text)
{
	size_t len;

	text += strspn(text, " ");
	for (len = strlen(text); len && text[len - 1] == ' ' && (len < 2 || text[len - 2] != '\\'); len--)
		text[len - 1] = '\0';
	return text;
}

/* The attribute as kbroker-tlsd names it; NULL if it is none of the usual ones */
static const char *attribute(const char *type)
{
	static const char *const known[] = { "CN", "OU", "O", "L", "ST", "C", "DC", "UID", "EMAIL" };
	size_t i;

	for (i = 0; i < ARRAY_SIZE(known); i++)
		if (!strcasecmp(type, known[i]))
			return known[i];
	return !strcasecmp(type, "emailAddress") ? "EMAIL" : NULL;
}

/* Cut @text at each @separator that is not escaped; the number of parts, 0 if there are too many */
static size_t split(char *text, char separator, char *parts[PARTS_MAX])
{
	size_t count = 1;

	for (parts[0] = text; *text; text++) {
		if (*text == '\\' && text[1]) {
			text++;
		} else if (*text == separator) {
			if (count == PARTS_MAX)
				return 0;
			*text = '\0';
			parts[count++] = text + 1;
		}
	}
	return count;
}

/*
 * @name as RFC 4514 writes it, to be freed; NULL if it is no subject. OpenSSL's own forms,
 * "/O=b/CN=a" and "O = b, CN = a", have the opposite order.
 */
static char *subject_of(const char *name)
{
	const char *text = strncmp(name, "subject=", 8) ? name : name + 8;
	bool slashes = text[0] == '/', reverse = slashes || strstr(text, " = "), known = false;
	char *copy = kb_strdup(text + slashes), *parts[PARTS_MAX], *subject = kb_strdup("");
	size_t count = split(copy, slashes ? '/' : ',', parts), i;

	for (i = 0; i < count; i++) {
		char *value = parts[reverse ? count - 1 - i : i], *longer;
		const char *type = trim(strsep(&value, "="));

		if (!value)
			break;
		known = known || attribute(type);
		longer = kb_asprintf("%s%s%s=%s", subject, i ? "," : "", attribute(type) ?: type, trim(value));
		free(subject);
		subject = longer;
	}
	free(copy);
	if (known && i == count)
		return subject;
	free(subject);
	return NULL;
}

void kb_warn_user(const char *what, const char *name)
{
	char *subject = subject_of(name), *why = NULL;

	if (subject && strcmp(subject, name))
		why = kb_asprintf("a certificate's subject is written like '%s', in the order of '%s'", subject,
				  "openssl x509 -noout -subject -nameopt RFC2253");
	else if (!strncasecmp(name, "User:", 5))
		why = kb_asprintf("'%.5s' becomes part of the name; write '%s'", name, name + 5);
	else if (!strcasecmp(name, "ANONYMOUS") && strcmp(name, "ANONYMOUS"))
		why = kb_strdup("unauthenticated clients are ANONYMOUS, in upper case");
	/* CN=*.example.org is a subject as it is, but more often somebody hopes for a pattern. */
	else if (!subject || strchr(name, '*'))
		kb_warn_name(what, name);
	if (why)
		kb_warn_unmatched(what, name, why);
	free(why);
	free(subject);
}

void kb_warn_super_users(const char *value)
{
	char *copy = kb_strdup(value), *rest = copy, *entry;

	while ((entry = strsep(&rest, ";"))) {
		entry = trim(entry);
		if (!strncmp(entry, "User:", 5))
			kb_warn_user("super user", entry + 5);
	}
	free(copy);
}
