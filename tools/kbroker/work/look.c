// SPDX-License-Identifier: GPL-2.0-or-later
/* The thread that asks the broker about the queues of "kbroker work"; see look.h. It prints nothing. */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "groups/group_configs.h"
#include "groups/queue.h"
#include "work/look.h"

/* The module refuses a user's requests with EBUSY while too many wait, as when hundreds of workers start at once. */
#define BUSY_TRIES	50
#define BUSY_PAUSE_MS	100

static int load(struct kb_look *look, struct kb_nl *nl)
{
	int err = kb_groups_load(nl, look->name, false, &look->groups), i;

	/* The worker has no use for the holders of the jobs. */
	look->groups.hidden = true;
	err = err ?: kb_queues_load(nl, look->name, &look->groups);
	if (err)
		return err;
	look->paused = kb_group_config_number(nl, look->name, KBROKER_A_GROUP_CONFIG_QUEUE, "share.paused") > 0;
	for (i = 0; i < look->count; i++)
		kb_retention_load(nl, look->topics[i], &look->retention[i]);
	return 0;
}

static int load_patiently(struct kb_look *look, struct kb_nl *nl)
{
	int err, tries = 0;

	while ((err = load(look, nl)) == -EBUSY && ++tries < BUSY_TRIES) {
		kb_groups_free(&look->groups);
		poll(NULL, 0, BUSY_PAUSE_MS);
	}
	return err;
}

static void *ask(void *arg)
{
	struct kb_look *look = arg;
	struct kb_nl nl;

	look->err = kb_nl_connect(&nl);
	look->blind = look->err;
	if (!look->blind) {
		look->err = load_patiently(look, &nl);
		look->blind = look->err == -ENODEV || look->err == -ENONET || look->err == -EPERM;
		kb_nl_close(&nl);
	}
	eventfd_write(look->done, 1);
	return NULL;
}

struct kb_look *kb_look_start(const struct kb_work_queues *queues)
{
	struct kb_look *look = kb_alloc(sizeof(*look));
	sigset_t all, before;
	int err;

	look->name = queues->group;
	for (; look->count < queues->count; look->count++)
		look->topics[look->count] = queues->list[look->count].dev.topic;
	look->done = eventfd(0, EFD_CLOEXEC);
	/* Signals are for the main thread. */
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	err = look->done < 0 ? errno : pthread_create(&look->thread, NULL, ask, look);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (!err)
		return look;
	kb_look_free(look);
	errno = err;
	return NULL;
}

bool kb_look_wait(struct kb_look *look, int timeout_ms)
{
	struct pollfd fd = { look->done, POLLIN };

	return poll(&fd, 1, timeout_ms) > 0 && !pthread_join(look->thread, NULL);
}

void kb_look_free(struct kb_look *look)
{
	int i;

	for (i = 0; i < look->count; i++)
		free(look->retention[i].groups);
	kb_groups_free(&look->groups);
	if (look->done >= 0)
		close(look->done);
	free(look);
}
