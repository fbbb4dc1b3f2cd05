// SPDX-License-Identifier: GPL-2.0-or-later
/* The steps that "kbroker restore" and "kbroker tier attach" have in common; see restoring.h. */
#include <errno.h>
#include <stdlib.h>

#include "backup/restore/restoring.h"
#include "host/mounts.h"
#include "host/unit.h"
#include "kernel/device.h"

const char *kb_target_state_word(const struct kb_restore_target *target)
{
	static const char *const words[] = {
		[KB_TARGET_NEW] = "new", [KB_TARGET_BEGUN] = "unfinished",
		[KB_TARGET_THERE] = "present", [KB_TARGET_RESTORED] = "restored",
	};

	return words[target->state];
}

static int check_devices(struct kb_restoring *r)
{
	r->root = kb_device_root();
	if (kb_mounted(kb_broker_name(), NULL))
		return KB_OK;
	return kb_fail(ENOENT, kb_start_hint(KB_HINT_START),
		       "the devices of broker %s are not mounted on %s", kb_broker_name(), r->root);
}

int kb_restore_open_broker(struct kb_restoring *r)
{
	return kb_nl_open(&r->nl) ?: kb_broker_info_load(&r->nl, &r->broker_info) ?:
	       check_devices(r);
}

int kb_restore_load_catalog(struct kb_restoring *r)
{
	size_t i;

	if (kb_catalog_load(&r->nl, &r->catalog))
		return KB_REFUSED;
	for (i = 0; i < r->catalog.count; i++)
		if (kb_topic_load_configs(&r->nl, &r->catalog.list[i]))
			return KB_REFUSED;
	return KB_OK;
}

int kb_restore_create_topics(struct kb_restoring *r)
{
	size_t i;

	for (i = 0; i < r->count; i++) {
		if (r->targets[i].state != KB_TARGET_NEW)
			continue;
		if (kb_interrupted())
			return kb_archive_refuse(-EINTR);
		if (kb_restore_create(r, &r->targets[i]))
			return KB_REFUSED;
		r->targets[i].state = KB_TARGET_BEGUN;
	}
	return KB_OK;
}

void kb_restore_release(struct kb_restoring *r)
{
	while (r->count--) {
		free(r->targets[r->count].name);
		free(r->targets[r->count].source);
		free(r->targets[r->count].ends);
		free(r->targets[r->count].attaches);
		kb_config_list_free(&r->targets[r->count].configs);
	}
	free(r->targets);
	free(r->choice.patterns);
	free(r->root);
	kb_config_list_free(&r->configs);
	kb_manifest_free(&r->manifest);
	kb_listings_clear(&r->listings);
	kb_catalog_free(&r->catalog);
	kb_broker_info_free(&r->broker_info);
	kb_nl_close(&r->nl);
}
