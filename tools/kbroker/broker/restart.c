// SPDX-License-Identifier: GPL-2.0-only
/* Starting a broker again as it ran; see restart.h. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "broker/restart.h"
#include "clients/tls.h"
#include "kbroker.h"
#include "mounts.h"
#include "objects.h"

static void take_broker(const struct kb_nl_msg *msg, void *arg)
{
	struct kb_restart *restart = arg;

	snprintf(restart->name, sizeof(restart->name), "%s", kb_attr_text(msg->attrs[KBROKER_A_BROKER_NAME]));
	snprintf(restart->dir, sizeof(restart->dir), "%s", kb_attr_text(msg->attrs[KBROKER_A_BROKER_DIR]));
	restart->uid = kb_attr_u32(msg->attrs[KBROKER_A_BROKER_UID]);
	restart->gid = kb_attr_u32(msg->attrs[KBROKER_A_BROKER_GID]);
}

static void take_listener(const struct kb_nl_msg *msg, void *arg)
{
	static const int params[] = {
		KBROKER_A_LISTENER_ADDRESS, KBROKER_A_LISTENER_PORT, KBROKER_A_LISTENER_ADVERTISED_HOST,
		KBROKER_A_LISTENER_ADVERTISED_PORT, KBROKER_A_LISTENER_UID, KBROKER_A_LISTENER_GID,
		KBROKER_A_LISTENER_CERTIFICATE, KBROKER_A_LISTENER_KEY, KBROKER_A_LISTENER_CLIENT_CA,
		KBROKER_A_LISTENER_CLIENT_AUTH, KBROKER_A_LISTENER_SASL, KBROKER_A_LISTENER_PRINCIPAL_RULES,
		KBROKER_A_LISTENER_DATA_ONLY, KBROKER_A_LISTENER_NAME,
	};
	struct kb_restart *restart = arg;
	/* By default, clients act as the broker's owner, who may differ after the restart. */
	bool owner = kb_attr_u32(msg->attrs[KBROKER_A_LISTENER_UID]) == restart->uid &&
		     kb_attr_u32(msg->attrs[KBROKER_A_LISTENER_GID]) == restart->gid;
	const struct nlattr *attr;
	size_t len = 0, i;
	char *data = NULL;

	for (i = 0; i < ARRAY_SIZE(params); i++) {
		attr = msg->attrs[params[i]];
		if (!attr || (owner && (params[i] == KBROKER_A_LISTENER_UID || params[i] == KBROKER_A_LISTENER_GID)))
			continue;
		data = kb_realloc(data, len + (size_t)nla_total_size(nla_len(attr)));
		memset(data + len, 0, (size_t)nla_total_size(nla_len(attr)));
		memcpy(data + len, attr, attr->nla_len);
		len += (size_t)nla_total_size(nla_len(attr));
	}
	restart->listeners = kb_realloc(restart->listeners,
					(restart->listener_count + 1) * sizeof(*restart->listeners));
	restart->listeners[restart->listener_count].id = kb_attr_u32(msg->attrs[KBROKER_A_LISTENER_ID]);
	restart->listeners[restart->listener_count].data = data;
	restart->listeners[restart->listener_count++].len = len;
}

static int take_mount(const char *source, const char *target, void *arg)
{
	struct kb_restart *restart = arg;
	struct stat st;

	/* inode 1 is the root: a bind mount of less must not become one of all topics */
	if (!strcmp(source, restart->name) && !stat(target, &st) && st.st_ino == 1) {
		restart->mounts = kb_realloc(restart->mounts, (restart->mount_count + 1) * sizeof(*restart->mounts));
		restart->mounts[restart->mount_count++] = kb_strdup(target);
	}
	return 0;
}

/**
 * kb_restart_prepare() - remember how the broker of this network namespace runs
 * @restart: result; free it with kb_restart_free(), also after an error
 *
 * Return: KB_OK, also if no broker is running, or KB_REFUSED (reported).
 */
int kb_restart_prepare(struct kb_restart *restart)
{
	struct kb_nl nl;
	int ret;

	memset(restart, 0, sizeof(*restart));
	if (kb_nl_open(&nl))
		return KB_REFUSED;
	ret = kb_nl_call(&nl, kb_nl_request(&nl, KBROKER_CMD_BROKER_GET, NLM_F_DUMP), take_broker, restart);
	if (!ret && restart->name[0])
		ret = kb_nl_call(&nl, kb_nl_request(&nl, KBROKER_CMD_LISTENER_GET, NLM_F_DUMP), take_listener, restart);
	if (ret)
		ret = kb_nl_refused(&nl, ret, NULL, "cannot read the state of the broker");
	kb_nl_close(&nl);
	if (ret == KB_OK)
		kb_mounts_each(take_mount, restart);
	return ret;
}

/**
 * kb_restart_start() - start the broker as it ran
 * @restart: from kb_restart_prepare()
 *
 * Return: KB_OK, also if no broker was running, or KB_REFUSED (reported).
 */
int kb_restart_start(const struct kb_restart *restart)
{
	struct nl_msg *msg;
	struct nlattr *nest;
	uint32_t op = 0;
	struct kb_nl nl;
	char *what;
	size_t i;
	int ret;

	if (!restart->name[0])
		return KB_OK;
	if (kb_nl_open(&nl))
		return KB_REFUSED;
	what = kb_asprintf("cannot start broker %s again", restart->name);
	msg = kb_nl_request(&nl, KBROKER_CMD_BROKER_NEW, 0);
	kb_put_text(msg, KBROKER_A_BROKER_NAME, restart->name);
	kb_put_text(msg, KBROKER_A_BROKER_DIR, restart->dir);
	for (i = 0; i < restart->listener_count; i++) {
		nest = kb_put_nest(msg, KBROKER_A_BROKER_LISTENER);
		kb_put_attrs(msg, restart->listeners[i].data, restart->listeners[i].len);
		nla_nest_end(msg, nest);
	}
	ret = kb_nl_call(&nl, msg, kb_op_take_id, &op);
	ret = ret ? kb_nl_refused(&nl, ret, NULL, "%s", what) : kb_op_finish(&nl, op, what);
	if (ret == KB_OK)
		kb_tls_settle(&nl);
	for (i = 0; i < restart->mount_count && ret == KB_OK; i++)
		ret = kb_mount(restart->name, restart->mounts[i]);
	free(what);
	kb_nl_close(&nl);
	return ret;
}

void kb_restart_free(struct kb_restart *restart)
{
	size_t i;

	for (i = 0; i < restart->listener_count; i++)
		free(restart->listeners[i].data);
	for (i = 0; i < restart->mount_count; i++)
		free(restart->mounts[i]);
	free(restart->listeners);
	free(restart->mounts);
	memset(restart, 0, sizeof(*restart));
}
