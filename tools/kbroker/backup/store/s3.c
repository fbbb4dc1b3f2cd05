// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The store in a bucket of S3: its operations, their retries, and the causes of their failures.
 *
 * Each request can be repeated: a PUT writes the same bytes again, and a page of a listing is
 * visited only after all of it has arrived.
 *
 * An attempt that misses its deadline does not count against max_attempts, so a line that works
 * is never too slow. The deadline doubles until the request succeeds, or stall_seconds ends it.
 */
#include <errno.h>
#include <inttypes.h>
#include <nettle/base64.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

#include "backup/store/digest.h"
#include "backup/store/s3_credentials.h"
#include "backup/store/s3_http.h"
#include "backup/store/s3_text.h"
#include "backup/store/store.h"
#include "backup/store/waits.h"
#include "kbroker.h"

/* 1,000 objects with the longest keys, each byte of which is escaped */
#define PAGE_BYTES_MAX		(8u << 20)
#define PAUSE_MS_FIRST		200
#define PAUSE_MS_MAX		20000
/* A mistake in the endpoint should not take a minute to show. */
#define FIRST_CONTACT_ATTEMPTS	3
/* The keys that one attempt may try */
#define KEYS_MAX		4
/* The difference of clocks that S3 tolerates */
#define SKEW_S_MAX		900
/* A bucket that seems to demand digests gets them for this long. It may only have been down. */
#define DIGESTS_MS		(3600 * 1000)

/**
 * struct s3 - a store in a bucket
 * @store: its common part
 * @conf: its settings
 * @http: its connections
 * @credentials: its keys
 * @reached: the server has sent a listing; constant after the store was opened
 * @digests_ms: until this time, each upload has both digests
 * @versioned: a response has shown that the bucket keeps versions
 * @expiry: the lifetimes that the responses have announced
 */
struct s3 {
	struct kb_store store;
	struct kb_s3_config conf;
	struct kb_s3_http *http;
	struct kb_s3_credentials *credentials;
	bool reached;
	atomic_int_least64_t digests_ms;
	atomic_bool versioned;
	struct kb_expiry expiry;
};

/**
 * struct call - a request with its attempts
 * @s3: the store
 * @request: the request
 * @token: for a page of a listing, the result of kb_s3_page_check(); else NULL
 * @response: the result of the last attempt
 * @attempts: how often it may be tried; a failure that would recur sets this to 0
 * @refusal: how the server has refused the key in the last attempt
 * @size: for a range, the size of the whole object, or 0
 */
struct call {
	struct s3 *s3;
	struct kb_s3_request request;
	char *token;
	struct kb_s3_response response;
	unsigned int attempts;
	enum { KEY_ACCEPTED, KEY_DENIED, KEY_INVALID } refusal;
	uint64_t size;
};

static bool has_credentials(const struct kb_s3_key *key, const char *text)
{
	return strstr(text, key->id) || strstr(text, key->secret) ||
	       (key->token && strstr(text, key->token));
}

static bool is_one_of(const char *code, const char *const *codes)
{
	for (; *codes; codes++)
		if (!strcmp(code, *codes))
			return true;
	return false;
}

#define CODE_IS(e, ...) is_one_of((e)->code, (const char *const []){ __VA_ARGS__, NULL })

static int fail_clock(const struct kb_s3_config *conf, int64_t ahead_s)
{
	char span[24];

	if (!ahead_s)
		return kb_store_fail(-ETIME,
				     "%s rejects this machine's time; set this machine's clock",
				     conf->endpoint);
	return kb_store_fail(-ETIME, "the clock of this machine is %s %s that of %s; set the one that is wrong",
			     kb_human_span(llabs(ahead_s) * 1000, span), ahead_s > 0 ? "ahead of" : "behind",
			     conf->endpoint);
}

static int fail_denied(const struct call *c, const char *said)
{
	const struct kb_s3_config *conf = &c->s3->conf;
	bool writes = c->request.method[0] == 'P';
	const char *action = c->token ? "ListBucket" : writes ? "PutObject" :
			     c->request.method[0] == 'G' ? "GetObject" : "DeleteObject";

	kb_store_fail(-EACCES, "%s refuses the request (%s)", conf->endpoint, said);
	return kb_store_fail(-EACCES,
			     "%s; check the key in %s, and its permission s3:%s for bucket %s%s",
			     kb_store_error(), c->request.key.origin, action, conf->bucket,
			     writes ? "; its policy may also demand server_side_encryption" : "");
}

/* The cause of a response that has an error's status */
static int fail_refused(struct call *c, const struct kb_s3_error *e)
{
	const struct kb_s3_config *conf = &c->s3->conf;
	const struct kb_s3_response *r = &c->response;
	const struct kb_s3_key *key = &c->request.key;
	const char *region = r->region[0] ? r->region : e->region;
	int64_t ahead_s = r->date ? kb_now_ms() / 1000 - r->date : 0;
	char said[sizeof(*e) + 32];

	snprintf(said, sizeof(said), "HTTP %ld%s%s%s%s", r->status, e->code[0] ? " " : "", e->code,
		 e->message[0] ? ": " : "", e->message);
	if (r->status == 507 || (r->status <= 403 && strcasestr(said, "quota"))) {
		c->attempts = 0;
		return kb_store_fail(-EDQUOT, "bucket %s at %s is full (%s)", conf->bucket, conf->endpoint, said);
	}
	if ((r->status >= 500 && r->status != 501) || r->status == 408 || r->status == 429 ||
	    CODE_IS(e, "RequestTimeout", "SlowDown", "OperationAborted", "IncompleteBody", "BadDigest",
		    "XAmzContentSHA256Mismatch", "InternalError"))
		return kb_store_fail(-EIO, "%s has failed (%s)", conf->endpoint, said);
	c->attempts = 0;
	if (CODE_IS(e, "NoSuchBucket"))
		return kb_store_fail(-ENXIO, "%s has no bucket %s; create it, or correct its name", conf->endpoint,
				     conf->bucket);
	if (CODE_IS(e, "NoSuchKey") && !c->token && strcmp(c->request.method, "PUT"))
		return kb_store_fail(-ENOENT, "there is no such object");
	if (CODE_IS(e, "InvalidObjectState"))
		return kb_store_fail(-ENOMEDIUM, "s3://%s%s is archived; restore it in S3 first",
				     conf->bucket, c->request.target);
	if (CODE_IS(e, "RequestTimeTooSkewed") || (r->status == 403 && llabs(ahead_s) > SKEW_S_MAX))
		return fail_clock(conf, ahead_s);
	if (region[0] && strcmp(region, conf->region) && r->status != 403)
		return kb_store_fail(-EREMOTE, "bucket %s is in region %s, not in %s; set region = %s", conf->bucket,
				     region, conf->region, region);
	if (CODE_IS(e, "InvalidAccessKeyId", "SignatureDoesNotMatch", "ExpiredToken",
		    "InvalidToken", "InvalidTokenId", "TokenRefreshRequired"))
		c->refusal = KEY_INVALID;
	else if (r->status == 401 || r->status == 403)
		c->refusal = KEY_DENIED;
	if (c->refusal == KEY_INVALID && key->issued)
		return kb_store_fail(-EACCES, "%s refuses the key from %s (%s); %s", conf->endpoint,
				     key->origin, e->code,
				     "check that its issuer is the right one for this server");
	if (CODE_IS(e, "InvalidAccessKeyId"))
		return kb_store_fail(-EACCES,
				     "%s does not recognize the access_key_id in %s; "
				     "check it, and endpoint_url",
				     conf->endpoint, key->origin);
	if (CODE_IS(e, "SignatureDoesNotMatch"))
		return kb_store_fail(-EACCES, "%s refuses the signature; check the secret_access_key in %s",
				     conf->endpoint, key->origin);
	if (c->refusal == KEY_INVALID)
		return kb_store_fail(-EKEYEXPIRED,
				     "the session_token in %s has expired or is wrong; %s",
				     key->origin, strcmp(key->origin, KB_S3_ENVIRONMENT) ?
				     "put a new key and token there, or use a role" :
				     "start again with new variables, or use a file or a role");
	if (CODE_IS(e, "AccessDenied"))
		return fail_denied(c, said);
	if (r->status / 100 == 3 || !e->code[0])
		return kb_store_fail(-EPROTO,
				     "%s does not serve bucket %s (%s); check endpoint_url, region and addressing_style",
				     conf->endpoint, conf->bucket, said);
	return kb_store_fail(r->status == 403 ? -EACCES : -EIO, "%s refuses the request (%s)", conf->endpoint, said);
}

/* The response to a request for a range has that range, or the whole object, or the status 416. */
static int check_range(struct call *c)
{
	const struct kb_s3_response *r = &c->response;
	uint64_t first = 0, last = 0, size = 0, end = c->request.offset + c->request.room;

	/* rclone sends a range with the status 200. */
	if (r->status == 200 && !r->range[0]) {
		size = r->len;
	} else if (r->status == 416) {
		if (sscanf(r->range, "bytes */%" SCNu64, &size) != 1 || size >= end)
			size = 0;
	} else if (sscanf(r->range, "bytes %" SCNu64 "-%" SCNu64 "/%" SCNu64, &first, &last,
			  &size) != 3 || first != c->request.offset ||
		   last + 1 != (size < end ? size : end) || r->len != last + 1 - first) {
		return kb_store_fail(-EPROTO, "%s sent a different byte range than was requested",
				     c->s3->conf.endpoint);
	}
	c->size = size;
	if (size >= end)
		return 0;
	c->attempts = 0;
	return kb_store_fail(-ERANGE, "s3://%s%s is shorter than expected", c->s3->conf.bucket,
			     c->request.target);
}

static int check_response(struct call *c)
{
	const struct kb_s3_config *conf = &c->s3->conf;
	const struct kb_s3_response *r = &c->response;
	struct kb_s3_error error;
	const char *why;

	if (r->versioned)
		c->s3->versioned = true;
	if (c->request.ranged && (r->status == 200 || r->status == 206 || r->status == 416))
		return check_range(c);
	kb_s3_error_parse(r->error, r->error_len, &error);
	if (has_credentials(&c->request.key, error.message))
		error.message[0] = '\0';
	if (error.code[0] || (r->status != 200 && (r->status != 204 || c->request.method[0] == 'G')))
		return fail_refused(c, &error);
	why = c->token ? kb_s3_page_check(c->request.buf, r->len, c->token) : NULL;
	if (!why)
		return 0;
	if (!c->s3->reached && c->attempts > FIRST_CONTACT_ATTEMPTS)
		c->attempts = FIRST_CONTACT_ATTEMPTS;
	return kb_store_fail(-EPROTO, "the listing from %s cannot be used: %s%s", conf->endpoint, why,
			     c->s3->reached ? "" : "; check that endpoint_url names the port of S3");
}

static int send_once(struct call *c)
{
	const char *endpoint = c->s3->conf.endpoint, *cause = c->response.cause;

	switch (kb_s3_http_send(c->s3->http, &c->request, &c->response)) {
	case KB_S3_ANSWERED:
		return check_response(c);
	case KB_S3_TOO_LARGE:
		c->attempts = 0;
		return kb_store_fail(c->token ? -EPROTO : -EFBIG,
				     "%s has %" PRIu64 " bytes, more than the %zu expected",
				     c->token ? "a page of the listing" : "the object", c->response.len,
				     c->request.room);
	case KB_S3_UNREACHABLE:
		if (!c->s3->reached && c->attempts > FIRST_CONTACT_ATTEMPTS)
			c->attempts = FIRST_CONTACT_ATTEMPTS;
		return kb_store_fail(-EHOSTUNREACH, "cannot connect to %s (%s)%s", endpoint, cause,
				     c->s3->reached ? "" : "; check endpoint_url, also its http:// or https://");
	case KB_S3_BROKEN:
		return kb_store_fail(-ECONNRESET, "the connection to %s broke or stalled (%s)", endpoint, cause);
	case KB_S3_LATE:
		c->request.lates++;
		return -EINPROGRESS;
	case KB_S3_UNTRUSTED:
		c->attempts = 0;
		return kb_store_fail(-EKEYREJECTED,
				     "the certificate of %s is not trusted (%s); ca_bundle names the PEM file of a private CA",
				     endpoint, cause);
	default:
		c->attempts = 0;
		return kb_store_fail(-EIO, "the request to %s failed (%s)", endpoint, cause);
	}
}

static int s3_list(struct kb_store *store, const char *prefix, kb_store_visit visit, void *arg);

static int stop_at_key(void *key, const char *listed, uint64_t, struct kb_listed)
{
	return strcmp(listed, key) ? 0 : -EEXIST;
}

/*
 * S3 admits that an object is missing only to a caller who may list it. Ceph does not count a
 * permission that is limited to a prefix for this, but a listing of the key shows the same.
 * A listed object may be newer than the refusal, so it is requested once more.
 */
static int check_refused_read(struct call *c, unsigned int attempts)
{
	char *key = kb_strdup(c->request.target + 1 + strlen(c->s3->conf.prefix));
	int ret = s3_list(&c->s3->store, key, stop_at_key, key);

	free(key);
	c->refusal = KEY_ACCEPTED;
	if (ret != -EEXIST)
		return ret ?: kb_store_fail(-ENOENT, "there is no such object");
	c->attempts = attempts;
	return send_once(c);
}

/* A key that the server refuses may have a successor already. */
static int attempt(struct call *c)
{
	struct kb_s3_credentials *credentials = c->s3->credentials;
	struct kb_s3_key *key = &c->request.key;
	unsigned int attempts = c->attempts, keys = 0;
	int ret;

	do {
		c->attempts = attempts;
		c->refusal = KEY_ACCEPTED;
		ret = kb_s3_credentials_get(credentials, key);
		if (ret && !c->s3->reached && c->attempts > FIRST_CONTACT_ATTEMPTS)
			c->attempts = FIRST_CONTACT_ATTEMPTS;
		if (ret && !c->s3->reached && ret != -EHOSTUNREACH)
			c->attempts = 0;
		ret = ret ?: send_once(c);
		if (c->refusal == KEY_DENIED && !c->token && c->request.method[0] == 'G')
			ret = check_refused_read(c, attempts);
	} while (c->refusal != KEY_ACCEPTED && ++keys < KEYS_MAX &&
		 kb_s3_credentials_refused(credentials, key, c->refusal == KEY_INVALID));
	if (!ret)
		kb_s3_credentials_accepted(credentials, key);
	kb_s3_key_release(key);
	return ret;
}

/* Wait twice as long after each failure. The random half keeps clients from coming back together. */
static void pause_after(const struct call *c, unsigned int failures)
{
	int64_t ms = failures < 16 ? PAUSE_MS_FIRST << (failures - 1) : PAUSE_MS_MAX, end;

	if (ms > PAUSE_MS_MAX)
		ms = PAUSE_MS_MAX;
	ms = ms / 2 + kb_mono_ns() % (ms / 2);
	if (c->response.retry_after_s > ms / 1000)
		ms = c->response.retry_after_s < PAUSE_MS_MAX / 1000 ? c->response.retry_after_s * 1000 : PAUSE_MS_MAX;
	/* The signal may go to another thread. */
	for (end = kb_mono_ms() + ms; !kb_interrupted() && kb_mono_ms() < end;)
		poll(NULL, 0, 50);
}

static void add_sha256(struct kb_s3_request *request)
{
	uint8_t digest[KB_DIGEST_LEN];

	kb_digest(request->len ? request->data : "", request->len, digest);
	kb_hex_print(digest, sizeof(digest), request->sha256);
}

static void add_md5(struct kb_s3_request *request)
{
	uint8_t digest[KB_MD5_LEN];

	kb_digest_md5(request->len ? request->data : "", request->len, digest);
	base64_encode_raw(request->md5, sizeof(digest), digest);
}

static int repeat(struct call *c)
{
	unsigned int made = 0;
	int ret;

	if (!c->request.sha256[0])
		add_sha256(&c->request);
	c->attempts = c->s3->conf.attempts;
	while (!kb_interrupted() || c->request.parting) {
		ret = attempt(c);
		if (ret && kb_interrupted())
			break;
		if (ret == -EINPROGRESS)
			continue;
		if (!ret || !c->attempts || c->attempts == 1)
			return ret;
		if (++made >= c->attempts)
			return kb_store_fail(ret, "after %u attempts: %s", made, kb_store_error());
		pause_after(c, made);
	}
	return kb_store_fail(-EINTR, "the command was interrupted");
}

static int call(struct call *c)
{
	int ret;

	/* The pages of a listing share @c. */
	c->request.lates = 0;
	kb_wait_begin();
	ret = repeat(c);
	kb_wait_end();
	return ret;
}

/* libcurl would resolve "." and "..", and so leave the prefix. */
static bool is_key(const char *key)
{
	const char *part;
	size_t len;

	for (part = key;; part += len + 1) {
		len = strcspn(part, "/");
		if (len <= 2 && strspn(part, ".") == len)
			return false;
		if (!part[len])
			return !key[strspn(key, KB_S3_KEY_CHARACTERS)];
	}
}

/* Locks, receipts and caches may expire. */
static void note_lifetime(struct kb_expiry *expiry, const char *key, int64_t ms)
{
	atomic_int_least64_t *least = &expiry->backups_ms;
	int_least64_t old = 0;

	if (!strncmp(key, KB_KEY_HISTORY, strlen(KB_KEY_HISTORY)))
		least = &expiry->history_ms;
	else if (strncmp(key, KB_KEY_RECORDS, strlen(KB_KEY_RECORDS)) &&
		 strncmp(key, KB_KEY_TIER, strlen(KB_KEY_TIER)) &&
		 strncmp(key, KB_KEY_MANIFESTS, strlen(KB_KEY_MANIFESTS)))
		return;
	while (ms && (!old || ms < old) && !atomic_compare_exchange_weak(least, &old, ms))
		;
}

static int call_object(struct call *c, struct kb_store *store, const char *key)
{
	char *target;
	int ret;

	if (!is_key(key))
		return kb_store_fail(-EINVAL, "an object cannot have such a key");
	c->s3 = (struct s3 *)store;
	target = kb_asprintf("/%s%s", c->s3->conf.prefix, key);
	c->request.target = target;
	ret = call(c);
	note_lifetime(&c->s3->expiry, key, c->response.lifetime_s * 1000);
	free(target);
	return ret;
}

static int s3_put(struct kb_store *store, const char *key, const void *data, size_t len)
{
	struct call c = { .request = { .method = "PUT", .data = data, .len = len } };

	/* Not each server checks SHA-256. */
	add_md5(&c.request);
	return call_object(&c, store, key);
}

/*
 * A bucket with Object Lock demands MD5, and a policy can demand a signed body. Servers word these
 * refusals differently, and some hang up on the body, so the test is whether the digests help.
 */
static int s3_put_checked(struct kb_store *store, const char *key, const void *data, size_t len)
{
	struct call c = { .request = { .method = "PUT", .data = data, .len = len } };
	struct s3 *s3 = (struct s3 *)store;
	int ret;

	if (kb_mono_ms() < s3->digests_ms)
		return s3_put(store, key, data, len);
	if (!strncasecmp(s3->conf.url, "https:", 6))
		strcpy(c.request.sha256, "UNSIGNED-PAYLOAD");
	ret = call_object(&c, store, key);
	if (ret != -ECONNRESET && (c.attempts || (ret != -EIO && ret != -EACCES && ret != -EPROTO)))
		return ret;
	ret = s3_put(store, key, data, len);
	if (!ret)
		s3->digests_ms = kb_mono_ms() + DIGESTS_MS;
	return ret;
}

static int s3_copy(struct kb_store *store, const char *from, const char *to)
{
	const struct kb_s3_config *conf = &((struct s3 *)store)->conf;
	char *source = kb_asprintf("/%s/%s%s", conf->bucket, conf->prefix, from);
	struct call c = { .request = { .method = "PUT", .data = "", .source = source } };
	int ret = call_object(&c, store, to);

	free(source);
	return ret;
}

static int s3_get(struct kb_store *store, const char *key, void *buf, size_t room, size_t *len)
{
	struct call c = { .request = { .method = "GET", .buf = buf, .room = room } };
	int ret = call_object(&c, store, key);

	*len = c.response.len;
	return ret;
}

static int s3_get_range(struct kb_store *store, const char *key, uint64_t offset, size_t len,
			void *buf, uint64_t *size)
{
	struct call c = { .request = { .method = "GET", .buf = buf, .room = len, .ranged = true,
				       .offset = offset } };
	int ret = call_object(&c, store, key);

	*size = c.size;
	return ret;
}

static int s3_remove(struct kb_store *store, const char *key)
{
	/* An interrupted command still removes its lock. */
	struct call c = { .request = { .method = "DELETE", .parting = kb_interrupted() } };
	int ret = call_object(&c, store, key);

	return ret == -ENOENT ? 0 : ret;
}

/*
 * Get the page that c->token names, or the first one, and replace the token. The keys are
 * URL-encoded, because those of other programs can have characters that XML forbids.
 */
static int get_page(struct call *c, const char *prefix, unsigned int keys)
{
	char *token = kb_s3_encode(c->token), *encoded = kb_s3_encode(prefix);
	char *target = kb_asprintf("/?%s%s%sencoding-type=url&list-type=2&max-keys=%u%s%s",
				   *token ? "continuation-token=" : "", token, *token ? "&" : "",
				   keys, *encoded ? "&prefix=" : "", encoded);
	int ret;

	c->request.method = "GET";
	c->request.room = PAGE_BYTES_MAX;
	c->request.target = target;
	ret = call(c);
	free(target);
	free(encoded);
	free(token);
	return ret;
}

/**
 * struct listing - a listing in progress
 * @prefix: the prefix of its keys in the bucket
 * @hidden: the length of the store's own prefix
 * @visit: the caller's function
 * @arg: its argument
 */
struct listing {
	char *prefix;
	size_t hidden;
	kb_store_visit visit;
	void *arg;
};

static int visit_object(void *arg, const char *key, uint64_t size, struct kb_listed about)
{
	const struct listing *l = arg;

	if (strncmp(key, l->prefix, strlen(l->prefix)))
		return kb_store_fail(-EPROTO, "the server lists objects that are not under %s", l->prefix);
	/* Other programs may have left objects here, such as the marks of folders. */
	return is_key(key + l->hidden) ? l->visit(l->arg, key + l->hidden, size, about) : 0;
}

static int s3_list(struct kb_store *store, const char *prefix, kb_store_visit visit, void *arg)
{
	struct s3 *s3 = (struct s3 *)store;
	struct listing l = { kb_asprintf("%s%s", s3->conf.prefix, prefix), strlen(s3->conf.prefix), visit, arg };
	char token[KB_S3_TEXT_SIZE] = "", earlier[KB_S3_TEXT_SIZE] = "";
	struct call c = { .s3 = s3, .request.buf = kb_alloc(PAGE_BYTES_MAX), .token = token };
	uint64_t pages = 0;
	int ret;

	do {
		ret = get_page(&c, l.prefix, 1000);
		if (!ret && token[0] && !strcmp(token, earlier))
			ret = kb_store_fail(-EPROTO, "the listing from %s repeats its pages", s3->conf.endpoint);
		/* Remembering the tokens of pages 1, 2, 4 and so on finds a circle of any length. */
		pages++;
		if (!(pages & (pages - 1)))
			strcpy(earlier, token);
		if (!ret)
			ret = kb_s3_page_visit(c.request.buf, c.response.len, visit_object, &l);
	} while (!ret && token[0]);
	free(c.request.buf);
	free(l.prefix);
	return ret;
}

static void s3_close(struct kb_store *store)
{
	struct s3 *s3 = (struct s3 *)store;

	kb_s3_credentials_close(s3->credentials);
	kb_s3_http_close(s3->http);
	kb_s3_config_release(&s3->conf);
	free(store->location);
	free(s3);
}

static const struct kb_store_ops s3_ops = {
	s3_put, s3_get, s3_list, s3_remove, s3_close, .copy = s3_copy,
	.get_range = s3_get_range, .put_checked = s3_put_checked,
};

/* One small listing shows wrong settings before any work begins. */
static int make_contact(struct s3 *s3)
{
	char token[KB_S3_TEXT_SIZE] = "";
	struct call c = { .s3 = s3, .request.buf = kb_alloc(PAGE_BYTES_MAX), .token = token };
	int ret = get_page(&c, s3->conf.prefix, 1);

	free(c.request.buf);
	s3->reached = !ret;
	return ret ? kb_fail(ret, NULL, "cannot use %s: %s", s3->store.location, kb_store_error()) : KB_OK;
}

int kb_store_open_s3(const char *url, struct kb_store **store)
{
	struct s3 *s3 = kb_alloc(sizeof(*s3));
	const struct kb_s3_config *conf = &s3->conf;
	int ret = kb_s3_config_read(url, kb_opt_known("s3-config") ? kb_opt_get("s3-config") : NULL, &s3->conf);

	if (ret == KB_OK)
		ret = kb_s3_http_open(conf, &s3->http);
	s3->credentials = ret == KB_OK ? kb_s3_credentials_open(conf) : NULL;
	if (ret == KB_OK && !s3->credentials)
		ret = KB_REFUSED;
	if (ret == KB_OK) {
		s3->store.ops = &s3_ops;
		s3->store.remote = true;
		s3->store.versioned = &s3->versioned;
		s3->store.expiry = &s3->expiry;
		s3->store.location = kb_asprintf("s3://%s/%s", conf->bucket, conf->prefix);
		s3->store.location[strlen(s3->store.location) - 1] = '\0';
		ret = make_contact(s3);
	}
	if (ret == KB_OK)
		*store = &s3->store;
	else
		s3_close(&s3->store);
	return ret;
}
