// SPDX-License-Identifier: GPL-2.0-or-later
/* The store, the log and the buffers of the service; see service.h. */
#include <errno.h>
#include <poll.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/stat.h>

#include "backup/save/lasting.h"
#include "backup/store/waits.h"
#include "cli/first_error.h"
#include "kbroker.h"
#include "tier/service.h"

#define WATCH_MS	1000
#define RETRY_MS_FIRST	500
#define RETRY_MS_MAX	8000
#define SPARE_MS	10000

void kb_tier_service_end(struct kb_tier_service *service)
{
	eventfd_write(service->ended, 1);
}

int kb_tier_service_term(struct kb_tier_service *service, enum kb_tier_intent intent)
{
	char name[KB_TIER_TERM_SIZE];
	int term = kb_tier_owner_term(service->owner, intent, name);

	pthread_mutex_lock(&service->lock);
	if (term > 0 && strcmp(name, service->term_name)) {
		strcpy(service->term_name, name);
		service->terms++;
	}
	if (term > 0)
		term = service->terms;
	service->denied = !term;
	if (term == KB_TIER_WATCHING)
		term = 0;
	service->term = term;
	pthread_mutex_unlock(&service->lock);
	return term;
}

void kb_tier_service_note(struct kb_tier_service *service, int *trouble, int err, const char *fmt,
			  ...)
{
	bool is_news, is_over;
	char what[512];
	va_list ap;

	if (err == *trouble || kb_interrupted())
		return;
	pthread_mutex_lock(&service->lock);
	is_news = err && (!service->troubles || err != service->logged);
	if (is_news)
		service->logged = err;
	service->troubles += !!err - !!*trouble;
	is_over = !service->troubles;
	pthread_mutex_unlock(&service->lock);
	*trouble = err;
	va_start(ap, fmt);
	vsnprintf(what, sizeof(what), fmt, ap);
	va_end(ap);
	if (is_news)
		kb_warn("cannot %s, and will try again: %s", what, kb_store_error());
	else if (is_over)
		kb_remark("the remote storage works again");
}

void kb_tier_service_forget(struct kb_tier_service *service, int *trouble)
{
	pthread_mutex_lock(&service->lock);
	service->troubles -= !!*trouble;
	pthread_mutex_unlock(&service->lock);
	*trouble = 0;
}

int64_t kb_tier_retry_ms(int64_t last_ms)
{
	return !last_ms ? RETRY_MS_FIRST : last_ms < RETRY_MS_MAX ? 2 * last_ms : RETRY_MS_MAX;
}

static int open_store(struct kb_tier_service *service)
{
	int ret;

	kb_errors_mute(true);
	kb_wait_begin();
	ret = kb_check_lasting(service->location) ?:
	      kb_tier_open(service->location, true, &service->store);
	kb_wait_end();
	kb_errors_mute(false);
	if (ret != KB_OK)
		return kb_store_fail(-(kb_first_errno() ?: EINVAL), "%s", kb_first_error());
	service->owner = kb_tier_owner_new(service->store);
	service->keep = kb_tier_keep_new(service->store);
	service->janitor = kb_janitor_start(service->store, service->owner);
	if (!service->janitor) {
		kb_warn("cannot start a thread: %s; raise the service's limit on tasks or memory",
			strerror(errno));
		poll(NULL, 0, RETRY_MS_MAX);
		kb_tier_service_end(service);
		return kb_store_fail(-EAGAIN, "the service starts again");
	}
	service->opened = true;
	kb_remark("using the remote storage %s", service->store->location);
	return 0;
}

/* An open directory stays the same when a disk is mounted over it. */
static bool is_replaced(const struct kb_tier_service *service, struct stat *opened)
{
	struct stat now;
	bool unknown;

	kb_wait_begin();
	unknown = service->store->remote || stat(service->location, &now);
	kb_wait_end();
	if (unknown)
		return false;
	if (!opened->st_ino)
		*opened = now;
	return now.st_dev != opened->st_dev || now.st_ino != opened->st_ino;
}

void *kb_tier_service_watch(void *arg)
{
	struct kb_tier_service *service = arg;
	struct stat directory = { 0 };
	bool warned = false;
	int64_t pause_ms = 0;
	int trouble = 0;

	while (!kb_interrupted()) {
		int ret = service->opened ? 0 : open_store(service);

		if (ret)
			service->term = ret;
		else if (is_replaced(service, &directory))
			kb_tier_service_end(service);
		else
			ret = kb_tier_service_term(service, KB_TIER_TO_LOOK);
		kb_tier_service_note(service, &trouble, ret < 0 ? ret : 0,
				     "use the remote storage");
		if (!warned && service->opened && service->store->expiry &&
		    service->store->expiry->backups_ms) {
			kb_store_warn_expiry(service->store);
			warned = true;
		}
		pause_ms = ret < 0 ? kb_tier_retry_ms(pause_ms) : 0;
		poll(NULL, 0, (int)pause_ms ?: WATCH_MS);
	}
	return NULL;
}

struct kb_buffer kb_tier_buffer_borrow(struct kb_tier_service *service)
{
	struct kb_buffer buffer = { 0 };

	pthread_mutex_lock(&service->lock);
	if (service->spare_count)
		buffer = service->spares[--service->spare_count];
	pthread_mutex_unlock(&service->lock);
	return buffer;
}

void kb_tier_buffer_return(struct kb_tier_service *service, struct kb_buffer buffer)
{
	if (!buffer.data || buffer.room > KB_OBJECT_BYTES) {
		free(buffer.data);
		return;
	}
	pthread_mutex_lock(&service->lock);
	service->spares[service->spare_count++] = buffer;
	service->spared_ms = kb_mono_ms();
	pthread_mutex_unlock(&service->lock);
}

/* While there is work, one spare buffer stays, and the others go one at a time. */
void kb_tier_buffers_shrink(struct kb_tier_service *service)
{
	struct kb_buffer unused = { 0 };

	pthread_mutex_lock(&service->lock);
	if (service->spare_count > (kb_mono_ms() - service->spared_ms < SPARE_MS ? 1U : 0U))
		unused = service->spares[--service->spare_count];
	pthread_mutex_unlock(&service->lock);
	free(unused.data);
}
