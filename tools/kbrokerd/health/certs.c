// SPDX-License-Identifier: GPL-2.0-or-later
/* Findings about certificates and the keys for tokens; see certs.h. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/bulletin.h"
#include "common/token_health.h"
#include "kbrokerd/controller/access.h"
#include "kbrokerd/controller/finding.h"
#include "kbrokerd/daemon.h"
#include "kbrokerd/health/certs.h"
#include "kbrokerd/net/tls_files.h"
#include "kbrokerd/state/state.h"

/* Limit of the findings about one node */
#define FINDINGS_MAX	8

/**
 * struct heard - the findings in the last heartbeat of a node that had some
 * @next: next in the list
 * @id: node.id
 * @at_ms: time of the heartbeat
 * @findings: the attributes
 *
 * They stay when the node falls silent, because they may tell why.
 */
struct heard {
	struct heard *next;
	s32 id;
	u64 at_ms;
	struct kbd_buf findings;
};

/**
 * struct kbd_certs - the state of this file
 * @daemon: the daemon
 * @bulletin: descriptor of KT_BULLETIN_NODE; negative on a witness
 * @posted: its contents
 * @heard: the other nodes' findings
 */
struct kbd_certs {
	struct kbd_daemon *daemon;
	int bulletin;
	struct kt_expiries posted;
	struct heard *heard;
};

struct kbd_certs *kbd_certs_new(struct kbd_daemon *daemon)
{
	struct kbd_certs *certs = calloc(1, sizeof(*certs));

	if (!certs)
		abort();
	certs->daemon = daemon;
	/* A witness may share its network namespace with the broker of another node. */
	certs->bulletin = *daemon->conf.broker ? kt_bulletin_open(KT_BULLETIN_NODE) : -1;
	kbd_certs_post(certs);
	return certs;
}

static void list_own(const struct kbd_tls *tls, struct kt_expiries *all)
{
	if (tls->creds)
		kt_trust_list(&tls->creds->trust, false, KT_HOLDER_NODE, all);
	if (tls->conf.mode && *tls->said)
		kt_expiries_add_failure(all, KT_HOLDER_NODE, tls->creds, tls->said);
}

static bool are_equal(const struct kt_expiries *a, const struct kt_expiries *b)
{
	return a->count == b->count &&
	       (!a->count || !memcmp(a->list, b->list, a->count * sizeof(*a->list)));
}

void kbd_certs_post(struct kbd_certs *certs)
{
	struct kt_expiries own = { 0 };

	list_own(&certs->daemon->tls, &own);
	if (are_equal(&own, &certs->posted) || kt_expiries_post(&own, certs->bulletin)) {
		kt_expiries_free(&own);
		return;
	}
	kt_expiries_free(&certs->posted);
	certs->posted = own;
}

static void put_finding(struct kbd_buf *buf, s32 id, enum kt_expiry_state state, const char *text)
{
	static const u8 kinds[] = {
		[KT_EXPIRING] = KBD_FOUND_EXPIRING,
		[KT_RENEWAL_REFUSED] = KBD_FOUND_RENEWAL_REFUSED,
		[KT_EXPIRED] = KBD_FOUND_EXPIRED,
		[KT_UNUSABLE] = KBD_FOUND_TLS_UNUSABLE,
	};

	kbd_finding_put(buf, &(struct kbd_finding){ .kind = kinds[state], .node = id }, "%s", text);
}

static void put_tokens(struct kbd_buf *buf, const struct kbd_state *state, s32 id)
{
	struct kbd_finding finding = { .kind = KBD_FOUND_TOKENS_UNUSABLE, .node = id };
	struct kt_token_health health;
	bool unguarded;

	if (!kbd_access_offers_tokens(state, id, &unguarded))
		return;
	kt_token_health_read(&health, unguarded ? KT_TOKENS_NEED_RIGHTS : NULL);
	if (health.trouble == KT_TOKENS_STALE)
		finding.kind = KBD_FOUND_TOKEN_KEYS_STALE;
	if (health.trouble)
		kbd_finding_put(buf, &finding, "%s at broker %d: %s.",
				kt_token_health_effect(&health), id, health.why);
}

void kbd_certs_put_own(struct kbd_certs *certs, struct kbd_buf *buf)
{
	const struct kbd_conf *conf = &certs->daemon->conf;
	struct kt_expiries all = { 0 };
	char text[KT_EXPIRY_TEXT_SIZE];
	enum kt_expiry_state state;
	size_t count = 0, i;

	put_tokens(buf, kbd_controller_state(certs->daemon->ctl), conf->self.id);
	list_own(&certs->daemon->tls, &all);
	if (*conf->broker)
		kt_expiries_collect(&all, conf->broker);
	for (state = KT_UNUSABLE; state > KT_VALID; state--)
		for (i = 0; i < all.count; i++)
			if (kt_expiries_judge(&all, i, conf->self.id, text) == state &&
			    count++ < FINDINGS_MAX)
				put_finding(buf, conf->self.id, state, text);
	kt_expiries_free(&all);
}

/* Drop the findings of node @id, and those of former members. */
static void forget(struct kbd_certs *certs, s32 id)
{
	struct heard **at = &certs->heard, *heard;
	struct kbd_raft_member member;

	while ((heard = *at)) {
		if (heard->id != id && kbd_members_find(certs->daemon, heard->id, &member)) {
			at = &heard->next;
			continue;
		}
		*at = heard->next;
		kbd_buf_free(&heard->findings);
		free(heard);
	}
}

void kbd_certs_heard(struct kbd_certs *certs, s32 id, const struct kbd_message *msg)
{
	struct heard **at = &certs->heard, *heard;
	size_t pos = 0, count = 0, nest;
	struct kbd_attr attr;

	forget(certs, id);
	if (!msg->attr[KBD_A_FINDING].data)
		return;
	while (*at && (*at)->id < id)
		at = &(*at)->next;
	heard = malloc(sizeof(*heard));
	if (!heard)
		abort();
	*heard = (struct heard){ .next = *at, .id = id, .at_ms = uv_now(&certs->daemon->loop) };
	*at = heard;
	while (kbd_each(msg->body, msg->len, &pos, &attr)) {
		if (attr.type != KBD_A_FINDING || count++ >= FINDINGS_MAX)
			continue;
		nest = kbd_nest(&heard->findings, KBD_A_FINDING);
		kbd_put_raw(&heard->findings, attr.data, attr.len);
		kbd_nest_end(&heard->findings, nest);
	}
}

void kbd_certs_put_all(struct kbd_certs *certs, struct kbd_buf *buf)
{
	const struct heard *heard;

	forget(certs, certs->daemon->conf.self.id);
	kbd_certs_put_own(certs, buf);
	/* Findings from this daemon's earlier terms as the controller may be long outdated. */
	for (heard = certs->heard; heard; heard = heard->next)
		if (heard->at_ms >= certs->daemon->leads_ms)
			kbd_put_raw(buf, heard->findings.data, heard->findings.len);
}

bool kbd_certs_cut_off(const struct kbd_certs *certs, char text[256])
{
	const struct kbd_tls *tls = &certs->daemon->tls;
	const struct kt_expiry *first;
	char date[KT_DATE_SIZE];

	if (tls->conf.mode == KBROKER_CLUSTER_TLS_OFF)
		return false;
	if (!tls->creds) {
		snprintf(text, 256, KBD_TLS_CUT_OFF "%.200s", tls->said);
		return true;
	}
	first = kt_expiries_first(&tls->creds->trust.own, "");
	if (!first || first->until >= time(NULL))
		return false;
	snprintf(text, 256, KBD_TLS_CUT_OFF "the %.165s expired on %.20s", first->name,
		 kt_date(first->until, date));
	return true;
}
