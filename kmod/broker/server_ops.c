// SPDX-License-Identifier: GPL-2.0-only
/*
 * Connects the broker and the server: the server registers its functions here,
 * and the listeners of a start wait here for the server.
 */
#include <linux/in.h>
#include <linux/slab.h>
#include <net/ipv6.h>

#include "broker/broker.h"
#include "broker/server_ops.h"

static const struct kbr_server_ops *kbr_server_ops;

void kbr_server_register(const struct kbr_server_ops *ops)
{
	kbr_server_ops = ops;
}

const struct kbr_server_ops *kbr_server(void)
{
	return kbr_server_ops;
}

struct kbr_listener_tls *kbr_listener_tls_create(const char *certificate, const char *key,
						 const char *client_ca, u8 client_auth,
						 const char *principal_rules)
{
	size_t certificate_size = strlen(certificate) + 1, key_size = strlen(key) + 1;
	size_t ca_size = strlen(client_ca) + 1, rules_size = strlen(principal_rules) + 1;
	struct kbr_listener_tls *tls;

	tls = kmalloc(struct_size(tls, text, certificate_size + key_size + ca_size + rules_size),
		      GFP_KERNEL);
	if (!tls)
		return NULL;
	kref_init(&tls->ref);
	tls->client_auth = client_auth;
	tls->certificate = memcpy(tls->text, certificate, certificate_size);
	tls->key = memcpy(tls->text + certificate_size, key, key_size);
	tls->client_ca = memcpy(tls->text + certificate_size + key_size, client_ca, ca_size);
	tls->principal_rules = memcpy(tls->text + certificate_size + key_size + ca_size, principal_rules,
				      rules_size);
	return tls;
}

static void kbr_listener_tls_release(struct kref *ref)
{
	kfree(container_of(ref, struct kbr_listener_tls, ref));
}

bool kbr_listener_is_exposed(const struct kbr_listener_params *params)
{
	const struct sockaddr_storage *address = &params->address;

	if (params->sasl || (params->tls && params->tls->client_auth == KBROKER_CLIENT_AUTH_REQUIRED))
		return false;
	if (address->ss_family == AF_INET)
		return !ipv4_is_loopback(((const struct sockaddr_in *)address)->sin_addr.s_addr);
	return !ipv6_addr_loopback(&((const struct sockaddr_in6 *)address)->sin6_addr);
}

void kbr_listener_params_hold(const struct kbr_listener_params *params)
{
	if (params->tls)
		kref_get(&params->tls->ref);
}

void kbr_listener_params_drop(struct kbr_listener_params *params)
{
	if (params->tls)
		kref_put(&params->tls->ref, kbr_listener_tls_release);
	params->tls = NULL;
}

void kbr_listener_params_free(struct kbr_listener_params *params, unsigned int count)
{
	unsigned int i;

	for (i = 0; i < count; i++)
		kbr_listener_params_drop(&params[i]);
	kvfree(params);
}

int kbr_broker_keep_listeners(struct kbr_broker *broker, const struct kbr_listener_params *params,
			      unsigned int count, struct kbr_refusal *why)
{
	unsigned int i;

	if (!count)
		return 0;
	if (count > KBR_LISTENERS_MAX)
		return kbr_refuse(why, -E2BIG, 0, "a broker can have at most %u listeners",
				  KBR_LISTENERS_MAX);
	broker->listeners = kvmalloc_array(count, sizeof(*params), GFP_KERNEL);
	if (!broker->listeners)
		return -ENOMEM;
	memcpy(broker->listeners, params, count * sizeof(*params));
	for (i = 0; i < count; i++)
		kbr_listener_params_hold(&params[i]);
	broker->listeners_count = count;
	return 0;
}

int kbr_broker_check_exposure(struct kbr_broker *broker, struct kbr_refusal *why)
{
	struct kbr_listener_info info = {};
	bool exposed = false;

	while (!exposed && kbr_server()->listener_next(broker, info.id, &info)) {
		exposed = kbr_listener_is_exposed(&info.params);
		kbr_listener_info_drop(&info);
	}
	if (!exposed)
		return 0;
	return kbr_refuse(why, -EBUSY, 0,
			  "listeners.require.authentication forbids listener %u on %pISpc: delete it first",
			  info.id, &info.params.address);
}

int kbr_broker_check_unix_users(struct kbr_broker *broker, struct kbr_refusal *why)
{
	struct kbr_listener_info info = {};

	while (kbr_server()->listener_next(broker, info.id, &info)) {
		kbr_listener_info_drop(&info);
		if (info.params.unix_users)
			return kbr_refuse(why, -EOPNOTSUPP, KBROKER_A_CLUSTER_CLUSTER_ID,
					  "listener %u has unix-users, which a cluster cannot use: delete it first",
					  info.id);
	}
	return 0;
}

int kbr_broker_add_listeners(struct kbr_broker *broker, struct kbr_refusal *why)
{
	unsigned int i;
	int err = 0;
	u32 id;

	for (i = 0; i < broker->listeners_count && !err; i++)
		err = kbr_server()->listener_add(broker, &broker->listeners[i], &id, why);
	kbr_listener_params_free(broker->listeners, broker->listeners_count);
	broker->listeners = NULL;
	broker->listeners_count = 0;
	return err;
}
