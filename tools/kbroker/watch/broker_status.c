// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker broker status": the results of the probes, and the list of findings. */
#include <unistd.h>

#include "broker/status.h"
#include "kernel/device.h"
#include "watch/watch.h"

const struct kb_opt kb_broker_status_opts[] = {
	{ "check", 0, NULL, "exit with status 1 if the broker is unhealthy" },
	{ 0 }
};

static const char *const results[] = {
	[KT_TRY_OK] = "ok", [KT_TRY_FAILED] = "failed", [KT_TRY_FULL] = "full",
	[KT_TRY_HIDDEN] = "failed", [KT_TRY_SKIPPED] = "skipped",
};

typedef void (*row_printer)(void *out, const char *probe, const char *target,
			    const struct kt_try *try);

static void print_partitions(const struct kb_snap *now, row_printer print, void *out)
{
	struct kt_try try = { .latency_us = now->took_us };
	size_t failed = 0, lost = 0, i;

	for (i = 0; i < now->parts_count; i++) {
		failed += kb_snap_has_failed(&now->parts[i]);
		lost += !!now->parts[i].remote.lost_end;
	}
	if (!kb_snap_is_running(now))
		kt_try_end(&try, KT_TRY_FAILED, "the broker is not running");
	else if (failed)
		kt_try_end(&try, KT_TRY_FAILED,
			   "%zu %s failed; 'kbroker partition list' shows which", failed,
			   failed == 1 ? "has" : "have");
	else if (lost)
		kt_try_end(&try, KT_TRY_FAILED, "%zu %s lost records in the remote storage", lost,
			   lost == 1 ? "has" : "have");
	print(out, "partitions", "all", &try);
}

static void print_tokens(const struct kb_snap *now, row_printer print, void *out)
{
	const struct kt_token_health *health = &now->tokens;
	struct kt_try try = { .latency_us = now->took_us };

	if (health->trouble == KT_TOKENS_STALE)
		kt_try_end(&try, KT_TRY_OK, "old keys are in use: %s", health->why);
	else if (health->trouble)
		kt_try_end(&try, KT_TRY_FAILED, "%s", health->why);
	else if (!health->daemon.keys)
		kt_try_end(&try, KT_TRY_SKIPPED, "kbroker-tokend is fetching its first keys");
	print(out, "tokens", "all", &try);
}

static void print_rows(const struct kb_watch *watch, row_printer print, void *out)
{
	enum kb_probe_kind kind;
	const struct kt_try *try;

	for (kind = 0; kind < KB_PROBE_KINDS; kind++) {
		const char *whole = kind == KB_PROBE_DISK ? watch->now.broker.dir : "all";
		const struct kb_tries *done = &watch->probes.of[kind].done;

		for (try = done->list; try < done->list + done->count; try++)
			print(out, kb_probe_name(kind), *try->name ? try->name : whole, try);
	}
	print_partitions(&watch->now, print, out);
	if (watch->now.offers_tokens)
		print_tokens(&watch->now, print, out);
}

static bool is_healthy(const struct kb_watch *watch)
{
	return kb_snap_is_running(&watch->now) &&
	       !kb_notices_problems(&watch->notices, watch->now.broker.id);
}

static void table_row(void *tab, const char *probe, const char *target, const struct kt_try *try)
{
	kb_table_cell(tab, "%s", probe);
	kb_table_cell(tab, "%s", target);
	kb_table_cell(tab, "%s", results[try->outcome]);
	kb_table_cell(tab, "%.1f", try->latency_us / 1000.0);
	kb_table_cell(tab, "%s", *try->why ? try->why : "-");
}

static bool is_own_certificate(const struct kb_watch *watch, const struct kb_notice *notice)
{
	return kb_notice_is_of_certificate(notice) && notice->node == watch->now.broker.id;
}

static enum kb_piped piped(const struct kb_notice *notice, const void *arg)
{
	return is_own_certificate(arg, notice) ? KB_PIPED_TEXT : KB_PIPED_NOTHING;
}

static int print_text(const struct kb_watch *watch)
{
	static const char *const heads[] = { "PROBE", "TARGET", "RESULT", ">MS", "REASON" };
	struct kb_table *tab = kb_table_new(heads, ARRAY_SIZE(heads));
	int ret;

	print_rows(watch, table_row, tab);
	ret = kb_table_print(tab);
	if (ret == KB_OK)
		kb_notices_print(&watch->notices, piped, watch);
	return ret ?: kb_out_check();
}

static void json_row(void *js, const char *probe, const char *target, const struct kt_try *try)
{
	kb_json_object(js, NULL);
	kb_json_string(js, "probe", probe);
	kb_json_string(js, "target", target);
	kb_json_string(js, "result", results[try->outcome]);
	kb_json_u64(js, "latency_us", try->latency_us);
	kb_json_string(js, "reason", *try->why ? try->why : NULL);
	kb_json_object_end(js);
}

static void json_certificates(struct kb_json *js, const struct kb_watch *watch)
{
	size_t i;

	kb_json_array(js, "certificates");
	for (i = 0; i < watch->notices.count; i++) {
		const struct kb_notice *notice = &watch->notices.list[i];

		if (!is_own_certificate(watch, notice))
			continue;
		kb_json_object(js, NULL);
		kb_json_string(js, "kind", notice->kind);
		kb_json_bool(js, "problem", notice->level == KB_NOTICE_PROBLEM);
		kb_json_string(js, "text", notice->text);
		kb_json_object_end(js);
	}
	kb_json_array_end(js);
}

static int print_json(const struct kb_watch *watch)
{
	struct kb_json js;

	kb_json_init(&js, stdout, true);
	kb_json_object(&js, NULL);
	kb_json_string(&js, "broker", watch->now.broker.name ?: kb_broker_name());
	kb_json_bool(&js, "healthy", is_healthy(watch));
	kb_json_array(&js, "probes");
	print_rows(watch, json_row, &js);
	kb_json_array_end(&js);
	json_certificates(&js, watch);
	kb_notices_json(&js, &watch->notices);
	kb_json_object_end(&js);
	kb_json_finish(&js);
	return kb_out_check();
}

static int show(struct kb_watch *watch)
{
	const struct kb_tries *disk = &watch->probes.of[KB_PROBE_DISK].done;
	struct kb_nl *nl = &watch->nl;
	int ret = kb_nl_call(nl, kb_request(nl, KBROKER_CMD_BROKER_GET, 0), NULL, NULL);

	if (ret)
		return kb_nl_refused(nl, ret, NULL, "cannot check the broker");
	kb_watch_look(watch);
	ret = kb.json ? print_json(watch) : print_text(watch);
	if (geteuid() && disk->list[0].outcome == KT_TRY_FAILED)
		kb_remark("the disk check needs write permission there: run this as root");
	return ret == KB_OK && kb_opt_has("check") && !is_healthy(watch) ? KB_REFUSED : ret;
}

int kb_broker_status(int argc, char **argv)
{
	struct kb_watch watch = { .probes.mode = KB_PROBING_FORCED };
	int ret;

	(void)argc;
	(void)argv;
	if (kb_nl_open(&watch.nl))
		return KB_REFUSED;
	ret = show(&watch);
	kb_watch_free(&watch);
	return ret;
}
