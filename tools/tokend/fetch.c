// SPDX-License-Identifier: GPL-2.0-or-later
/* Gets a key set; see fetch.h. */
#include <curl/curl.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <string.h>
#include <unistd.h>

#include "common/text.h"
#include "fetch.h"
#include "jwks.h"

#define TIMEOUT_SECONDS	20L
#define TOO_LARGE	"the key set is larger than 1 MiB"

/**
 * struct fetch - a running fetch
 * @origin: where the keys come from
 * @problem: gets the reason for a failure
 * @text: the bytes so far, with room for KT_JWKS_MAX + 1 bytes
 * @len: its length
 */
struct fetch {
	const struct kt_origin *origin;
	char *problem;
	char *text;
	size_t len;
};

static __attribute__((format(printf, 2, 3))) bool fail(struct fetch *fetch, const char *fmt, ...)
{
	int len = snprintf(fetch->problem, KT_PROBLEM_SIZE, "cannot get the keys from %.200s: ",
			   fetch->origin->url);
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(fetch->problem + len, (size_t)(KT_PROBLEM_SIZE - len), fmt, ap);
	va_end(ap);
	/* The server has a say in this text, which goes to logs and terminals. */
	for (char *at = fetch->problem; *at; at++)
		if (*at < ' ' || *at > '~')
			*at = '?';
	return false;
}

static const char *file_error(int err)
{
	return err == EACCES ? "all users must be able to read the file and to reach it" :
	       strerror(err);
}

static bool read_file(struct fetch *fetch, const char *escaped)
{
	char path[KT_VALUE_SIZE];
	int fd, err;
	ssize_t n;

	snprintf(path, sizeof(path), "%s", escaped);
	fd = open(kt_text_unescape(path), O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
	if (fd < 0)
		return fail(fetch, "%s", file_error(errno));
	while ((n = read(fd, fetch->text + fetch->len, KT_JWKS_MAX + 1 - fetch->len)) > 0)
		fetch->len += (size_t)n;
	err = errno;
	close(fd);
	if (n < 0)
		return fail(fetch, "%s", strerror(err));
	return fetch->len <= KT_JWKS_MAX || fail(fetch, TOO_LARGE);
}

/* access() would answer for root. */
static bool is_readable(const char *path)
{
	int fd = open(path, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);

	return fd >= 0 && !close(fd);
}

static size_t take_data(char *data, size_t one, size_t len, void *arg)
{
	struct fetch *fetch = arg;

	(void)one;
	if (len > KT_JWKS_MAX - fetch->len)
		return 0;
	memcpy(fetch->text + fetch->len, data, len);
	fetch->len += len;
	return len;
}

static int is_cancelled(void *cancelled, curl_off_t in, curl_off_t received, curl_off_t out,
			curl_off_t sent)
{
	(void)in, (void)received, (void)out, (void)sent;
	return *(atomic_bool *)cancelled;
}

static CURLcode set_options(CURL *curl, struct fetch *fetch, atomic_bool *cancelled)
{
	const struct kt_origin *origin = fetch->origin;

	curl_easy_setopt(curl, CURLOPT_USERAGENT, "kbroker");
	curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
	curl_easy_setopt(curl, CURLOPT_TIMEOUT, TIMEOUT_SECONDS);
	curl_easy_setopt(curl, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
	curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, take_data);
	curl_easy_setopt(curl, CURLOPT_WRITEDATA, fetch);
	curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, is_cancelled);
	curl_easy_setopt(curl, CURLOPT_XFERINFODATA, (void *)cancelled);
	curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
	curl_easy_setopt(curl, CURLOPT_URL, origin->url);
	if (!origin->ca_file[0])
		return CURLE_OK;
	curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
	return curl_easy_setopt(curl, CURLOPT_CAINFO, origin->ca_file);
}

static bool download(struct fetch *fetch, atomic_bool *cancelled)
{
	const char *ca_file = fetch->origin->ca_file;
	char error[CURL_ERROR_SIZE] = "";
	long status = 0;
	CURLcode code;
	CURL *curl;

	if (*ca_file && !is_readable(ca_file))
		return fail(fetch, "cannot read %s: %s", ca_file, file_error(errno));
	curl = curl_easy_init();
	if (!curl)
		return fail(fetch, "%s", strerror(ENOMEM));
	curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, error);
	code = set_options(curl, fetch, cancelled) ?: curl_easy_perform(curl);
	curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
	curl_easy_cleanup(curl);
	if (code == CURLE_WRITE_ERROR)
		return fail(fetch, TOO_LARGE);
	if (code == CURLE_SSL_CACERT_BADFILE && *ca_file)
		return fail(fetch, "%s has no certificates in PEM format and UTF-8", ca_file);
	if (code == CURLE_PEER_FAILED_VERIFICATION && !*ca_file)
		return fail(fetch, "%s; specify a private CA in %s", error,
			    KT_CONFIG "jwks.endpoint.ca.file");
	if (code)
		return fail(fetch, "%s", *error ? error : curl_easy_strerror(code));
	return status == 200 || fail(fetch, "the server answers with status %ld%s", status,
				     status / 100 == 3 ? ", and redirects are not followed" : "");
}

static json_t *parse(struct fetch *fetch)
{
	size_t len = kt_bom_remove(fetch->text, fetch->len);
	json_auto_t *set = json_loadb(fetch->text, len, JSON_DECODE_INT_AS_REAL, NULL);
	json_t *keys = kt_jwks_keys(set);

	if (!keys && *kt_json_text(set, "jwks_uri"))
		fail(fetch, "this is the provider's discovery document; its keys are at %s",
		     kt_json_text(set, "jwks_uri"));
	else if (!keys && memchr(fetch->text, 0, len))
		fail(fetch, "it " KT_NOT_UTF8);
	else if (!keys)
		fail(fetch, "this is not a key set, which is JSON with the array 'keys'");
	return keys;
}

json_t *kt_fetch(const struct kt_origin *origin, atomic_bool *cancelled,
		 char problem[KT_PROBLEM_SIZE])
{
	struct fetch fetch = { origin, problem, malloc(KT_JWKS_MAX + 1) };
	const char *path = kt_origin_path(origin);
	json_t *keys = NULL;

	problem[0] = '\0';
	if (!fetch.text)
		fail(&fetch, "%s", strerror(ENOMEM));
	else if (path ? read_file(&fetch, path) : download(&fetch, cancelled))
		keys = parse(&fetch);
	free(fetch.text);
	return keys;
}

bool kt_fetch_init(void)
{
	return !curl_global_init(CURL_GLOBAL_DEFAULT);
}
