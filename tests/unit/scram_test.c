// SPDX-License-Identifier: GPL-2.0-only
/* The messages of SCRAM and PLAIN: what is accepted, what is not, and names as clients escape them. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "codec/auth/plain.h"
#include "codec/auth/scram.h"
#include "tap.h"
#include "unit.h"

/* in memory of its own, so that the sanitizer sees each byte beyond */
static int first_of(const char *text, struct kbr_scram_first *first)
{
	struct kbr_str copy = { .at = (char *)unit_exact(text, strlen(text)), .len = (s32)strlen(text) };
	int ret = kbr_scram_parse_first(&copy, first);

	free((void *)(uintptr_t)copy.at);
	return ret;
}

static int final_of(const char *text, struct kbr_scram_final *final)
{
	struct kbr_str copy = { .at = (char *)unit_exact(text, strlen(text)), .len = (s32)strlen(text) };
	int ret = kbr_scram_parse_final(&copy, final);

	free((void *)(uintptr_t)copy.at);
	return ret;
}

static void scram_first(void)
{
	static const struct {
		const char *text;
		int ret;
		const char *user;
	} cases[] = {
		{ "n,,n=user,r=abc", 0, "user" },
		{ "y,,n=user,r=abc", 0, "user" },
		{ "n,a=user,n=user,r=abc", 0, "user" },
		{ "n,a=root,n=user,r=abc", -EOPNOTSUPP, NULL },
		{ "p=tls-unique,,n=user,r=abc", -EOPNOTSUPP, NULL },
		{ "n,,n=a=2Cb=3Dc,r=abc,ext=1", 0, "a,b=c" },
		{ "n,,n=\xed\x95\x9c,r=abc", 0, "\xed\x95\x9c" },
		{ "n,,n=a=2cb,r=abc", -EPROTO, NULL },
		{ "n,,n=a=,r=abc", -EPROTO, NULL },
		{ "n,,n=,r=abc", -EPROTO, NULL },
		{ "n,,n=a\nb,r=abc", -EPROTO, NULL },
		{ "n,,n=a\xc0\x80,r=abc", -EPROTO, NULL },
		{ "n,,n=a\xed\xa0\x80,r=abc", -EPROTO, NULL },
		{ "n,,n=user,r=", -EPROTO, NULL },
		{ "n,,n=user,r=a c", -EPROTO, NULL },
		{ "n,,n=user", -EPROTO, NULL },
		{ "n,,m=1,n=user,r=abc", -EPROTO, NULL },
		{ "n,n=user,r=abc", -EPROTO, NULL },
		{ "n,,", -EPROTO, NULL },
		{ "n,", -EPROTO, NULL },
		{ "", -EPROTO, NULL },
	};
	struct kbr_scram_first first;
	size_t i;

	for (i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		expect_eq(first_of(cases[i].text, &first), cases[i].ret);
		if (cases[i].user)
			expect(!strcmp(first.user, cases[i].user));
	}
}

static void scram_final(void)
{
	static const char *const bad[] = {
		"", "c=biws", "c=biws,r=abc", "c=biws,r=abc,p=", "c=biws,r=abc,p=AAA", "c=biws,r=abc,p=AA==,x=1",
		"r=abc,c=biws,p=AA==", "c=biws,r=abc,,p=AA==", "c=biws,r=abc,p=A-==", "c=biws,r=abc,p=====",
	};
	struct kbr_scram_final final;
	size_t i;

	expect_eq(final_of("c=biws,r=abc,x=1,p=AQI=", &final), 0);
	expect_eq(final.proof_len, 2);
	expect_eq(final.proof[1], 2);
	expect_eq(final.bare.len, strlen("c=biws,r=abc,x=1"));
	for (i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		expect_eq(final_of(bad[i], &final), -EPROTO);
}

static void scram_salts(void)
{
	u8 random[KBR_SCRAM_RANDOM_LEN] = { 0 };
	char salt[KBR_SCRAM_SALT_LEN + 1];

	expect_eq(kbr_scram_salt(random, salt), 1);
	expect(!strcmp(salt, "0"));
	random[16] = 36;
	kbr_scram_salt(random, salt);
	expect(!strcmp(salt, "10"));
	/* as Java's BigInteger writes the largest number of 130 bits */
	memset(random, 0xff, sizeof(random));
	expect_eq(kbr_scram_salt(random, salt), 26);
	expect(!strcmp(salt, "1omfro7zwmumr3umxudzyj6scf"));
}

/* @text has "|" for NUL; "user password", or NULL if it is refused */
static const char *plain_of(const char *text)
{
	static char found[2 * KBR_PLAIN_PASSWORD_MAX];
	size_t i, len = strlen(text);
	char *copy = (char *)unit_exact(text, len);
	struct kbr_str message = { .at = copy, .len = (s32)len }, user, password;
	int ret;

	for (i = 0; i < len; i++)
		copy[i] = copy[i] == '|' ? '\0' : copy[i];
	ret = kbr_plain_parse(&message, &user, &password);
	if (!ret)
		snprintf(found, sizeof(found), "%.*s %.*s", user.len, user.at, password.len, password.at);
	free(copy);
	return ret ? NULL : found;
}

static void plain_message(void)
{
	static const char *const refused[] = {
		"", "|", "||", "user", "|user", "|user|", "||pencil", "root|user|pencil", "use|user|pencil",
		"|user|pencil|", "|user|pen|cil", "|us\ner|pencil", "|\xff|pencil",
	};
	char text[KBR_PLAIN_PASSWORD_MAX + 5] = "|u|";
	size_t i;

	expect(!strcmp(plain_of("|user|pencil") ?: "", "user pencil"));
	expect(!strcmp(plain_of("a,b|a,b| \xff") ?: "", "a,b  \xff"));
	for (i = 0; i < sizeof(refused) / sizeof(refused[0]); i++) {
		tap_context("%s", refused[i]);
		expect(!plain_of(refused[i]));
	}
	tap_context("the longest password");
	memset(text + 3, 'p', KBR_PLAIN_PASSWORD_MAX);
	expect(plain_of(text));
	strcat(text, "p");
	expect(!plain_of(text));
}

const struct tap_case scram_cases[] = {
	{ "plain: the message", plain_message },
	{ "scram: the first message", scram_first },
	{ "scram: the last message", scram_final },
	{ "scram: salts", scram_salts },
	{ NULL, NULL }
};
