// SPDX-License-Identifier: GPL-2.0-or-later
/* Copies of the host's files; see copies.h. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "control.h"
#include "copies.h"
#include "kbroker.h"

#define FILE_MAX (KS_BODY_MAX / 2)

static struct copy {
	const char *path;
	const char *inside;
	struct stat sent;
} *copies;
static size_t count;

char *ks_read_file(const char *path, size_t max, size_t *size)
{
	FILE *file = fopen(path, "re");
	char *data;
	int err;

	if (!file)
		return NULL;
	data = kb_alloc(max + 1);
	*size = fread(data, 1, max + 1, file);
	err = ferror(file) ? errno : *size > max ? EFBIG : 0;
	fclose(file);
	if (!err)
		return data;
	free(data);
	errno = err;
	return NULL;
}

static void queue_file(const char *inside, const char *data, size_t size)
{
	struct ks_frame frame = { KS_FILE };

	ks_word(&frame, "%s", inside);
	frame.body = kb_realloc(frame.body, frame.len + size);
	memcpy(frame.body + frame.len, data, size);
	frame.len += size;
	ks_control_queue(&frame);
}

static bool send_if_changed(struct copy *copy)
{
	struct stat st;
	size_t size;
	char *data;

	if (stat(copy->path, &st))
		return false;
	if (st.st_ino == copy->sent.st_ino && st.st_size == copy->sent.st_size &&
	    !memcmp(&st.st_ctim, &copy->sent.st_ctim, sizeof(st.st_ctim)))
		return true;
	data = ks_read_file(copy->path, FILE_MAX, &size);
	if (!data)
		return false;
	queue_file(copy->inside, data, size);
	free(data);
	copy->sent = st;
	return true;
}

static bool add(const char *path, const char *inside)
{
	struct copy copy = { path, inside };

	for (size_t i = 0; i < count; i++)
		if (!strcmp(copies[i].inside, inside))
			return true;
	if (!send_if_changed(&copy))
		return false;
	copies = kb_realloc(copies, (count + 1) * sizeof(*copies));
	copies[count++] = copy;
	return true;
}

int ks_copies_add(const char *path, bool secret, const char **inside)
{
	/* A renewal may lead a link elsewhere, so the path is not resolved. */
	char *full = kb_full_path(path);

	*inside = kb_asprintf("%s%s", secret ? KS_COPIES : "/run/public", full);
	if (!add(full, *inside))
		return kb_fail(errno, NULL, "cannot read %s: %s", path, strerror(errno));
	return KB_OK;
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

void ks_copies_add_names(bool outbound)
{
	size_t size;
	char *theirs = outbound ? ks_read_file("/etc/hosts", FILE_MAX, &size) : NULL;
	char *hosts = kb_asprintf("127.0.0.1 localhost kbroker-serve\n%s%d host.internal\n%s",
				  KS_NET, KS_HOST, theirs ?: "");
	/* Without a name server, a lookup fails at once. */
	char *resolver = kb_asprintf(outbound ? "nameserver " KS_NET "%d\n" : "\n", KS_NAME_SERVER);

	queue_file("/etc/hosts", hosts, strlen(hosts));
	queue_file("/etc/resolv.conf", resolver, strlen(resolver));
	add("/etc/localtime", "/etc/localtime");
	if (outbound)
		add_authorities();
	free(resolver);
	free(hosts);
	free(theirs);
}

void ks_copies_refresh(void)
{
	/* A pipe can be read only once. */
	for (size_t i = 0; i < count; i++)
		if (S_ISREG(copies[i].sent.st_mode))
			send_if_changed(&copies[i]);
}
