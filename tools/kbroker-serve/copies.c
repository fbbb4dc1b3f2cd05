// SPDX-License-Identifier: GPL-2.0-or-later
/* Copies of the host's files; see copies.h. */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "common/file.h"
#include "control.h"
#include "copies.h"
#include "kbroker.h"

#define FILE_MAX (KS_BODY_MAX / 2)

static struct copy {
	const char *path;
	const char *inside;
	void (*convert)(FILE *to, char *text);
	struct stat sent;
} *copies;
static size_t count;

struct ks_frame ks_copies_frame(const char *inside, const char *data, size_t size)
{
	struct ks_frame frame = { KS_FILE };

	ks_word(&frame, "%s", inside);
	frame.body = kb_realloc(frame.body, frame.len + size);
	memcpy(frame.body + frame.len, data, size);
	frame.len += size;
	return frame;
}

void ks_copies_queue(const char *inside, const char *data, size_t size)
{
	struct ks_frame frame = ks_copies_frame(inside, data, size);

	ks_control_queue(&frame);
}

/* Takes over @text, and returns the result. A text that would grow too large counts as empty. */
static char *converted(const struct copy *copy, char *text, size_t *size)
{
	char *result;
	FILE *to = open_memstream(&result, size);

	if (!to)
		abort();
	copy->convert(to, text ?: (char[]){ "" });
	fclose(to);
	free(text);
	if (*size < KS_BODY_MAX - PATH_MAX)
		return result;
	free(result);
	return converted(copy, NULL, size);
}

static bool send_if_changed(struct copy *copy)
{
	struct stat st = { 0 };
	size_t size;
	char *data;

	if (stat(copy->path, &st) && !copy->convert)
		return false;
	if (st.st_ino == copy->sent.st_ino && st.st_size == copy->sent.st_size &&
	    !memcmp(&st.st_ctim, &copy->sent.st_ctim, sizeof(st.st_ctim)))
		return true;
	data = kt_file_read(copy->path, FILE_MAX, &size);
	if (copy->convert)
		data = converted(copy, data, &size);
	if (!data)
		return false;
	ks_copies_queue(copy->inside, data, size);
	free(data);
	copy->sent = st;
	return true;
}

static void remember(const struct copy *copy)
{
	copies = kb_realloc(copies, (count + 1) * sizeof(*copies));
	copies[count++] = *copy;
}

static bool add(const char *path, const char *inside)
{
	struct copy copy = { path, inside };

	for (size_t i = 0; i < count; i++)
		if (!strcmp(copies[i].inside, inside))
			return true;
	if (!send_if_changed(&copy))
		return false;
	remember(&copy);
	return true;
}

int ks_copies_add_at(const char *path, const char *inside)
{
	if (!add(kb_full_path(path), inside))
		return kb_fail(errno, NULL, "cannot read %s: %s", path, strerror(errno));
	return KB_OK;
}

int ks_copies_add(const char *path, bool secret, const char **inside)
{
	/* A renewal may lead a link elsewhere, so the path is not resolved. */
	*inside = kb_asprintf("%s%s", secret ? KS_COPIES : "/run/public", kb_full_path(path));
	return ks_copies_add_at(path, *inside);
}

/* Distributions keep their authorities at these paths, and the guest's libraries at one of them. */
static void add_authorities(void)
{
	static const char *const paths[] = {
		"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
		"/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem",
	};
	const char *chosen = getenv("SSL_CERT_FILE");

	if (chosen)
		add(chosen, paths[0]);
	for (size_t i = 0; i < ARRAY_SIZE(paths); i++)
		add(paths[i], paths[0]);
}

void ks_copies_add_system(bool outbound)
{
	add("/etc/localtime", "/etc/localtime");
	if (outbound)
		add_authorities();
}

void ks_copies_convert(const char *path, const char *inside, void (*convert)(FILE *to, char *text))
{
	/* No file has this size, so even a missing one counts as changed. */
	struct copy copy = { path, inside, convert, { .st_size = -1 } };

	send_if_changed(&copy);
	remember(&copy);
}

void ks_copies_refresh(void)
{
	/* A pipe can be read only once. */
	for (size_t i = 0; i < count; i++)
		if (copies[i].convert || S_ISREG(copies[i].sent.st_mode))
			send_if_changed(&copies[i]);
}
