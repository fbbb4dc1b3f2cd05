// SPDX-License-Identifier: GPL-2.0-only
/*
 * A node's tls.conf. It is refused with a reason. What is accepted is complete, and has the same meaning
 * without its comments, and after it was written again.
 */
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "tests/fuzz/fuzz.h"
#include "tools/kbrokerd/conf.h"
#include "tools/kbrokerd/net/tls_files.h"

/* conf.c needs these four for daemon.conf alone. */
int kbd_address(const char *text, struct sockaddr_storage *address)
{
	abort();
}

bool kbd_is_address(const char *text)
{
	abort();
}

int kbd_secret_read(const char *path, unsigned char secret[KBD_SECRET_SIZE], char *why, size_t size)
{
	abort();
}

int kbd_link_key(const void *secret, size_t len, u8 key[32])
{
	abort();
}

static bool read_text(const void *text, size_t len, struct kbd_tls_conf *conf)
{
	char path[32], why[KBD_WHY_CONF] = "";
	int fd = memfd_create("tls.conf", 0), err;

	FUZZ_HOLDS(fd >= 0 && write(fd, text, len) == len);
	snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	err = kbd_conf_read_tls(conf, path, why);
	close(fd);
	FUZZ_HOLDS(!err == !why[0]);
	return !err;
}

static bool means(const char *text, size_t len, const struct kbd_tls_conf *conf)
{
	struct kbd_tls_conf again;

	return read_text(text, len, &again) && again.mode == conf->mode && !strcmp(again.key, conf->key) &&
	       !strcmp(again.certificate, conf->certificate) && !strcmp(again.ca, conf->ca);
}

/* Leave only the "#" of each line that begins with one. Return: the bytes at @to */
static size_t strip_comments(const uint8_t *data, size_t size, char *to)
{
	bool comment = false;
	size_t i, len = 0;

	for (i = 0; i < size; i++) {
		if (!comment || data[i] == '\n')
			to[len++] = data[i];
		comment = data[i] != '\n' && (comment || (data[i] == '#' && (!i || data[i - 1] == '\n')));
	}
	return len;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const char *const modes[] = KBD_TLS_MODES;
	struct kbd_tls_conf conf;
	char *text;
	int len;

	if (!read_text(data, size, &conf))
		return 0;
	FUZZ_HOLDS(conf.mode <= KBROKER_CLUSTER_TLS_REQUIRED && (*conf.certificate ? *conf.ca : !*conf.key));
	text = malloc(size);
	FUZZ_HOLDS(means(text, strip_comments(data, size, text), &conf));
	free(text);
	len = asprintf(&text, "mode=%s\ncertificate=%s\nkey=%s\nca=%s\n", modes[conf.mode], conf.certificate,
		       conf.key, conf.ca);
	FUZZ_HOLDS(len > 0 && means(text, len, &conf));
	free(text);
	return 0;
}
