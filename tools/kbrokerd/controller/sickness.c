// SPDX-License-Identifier: GPL-2.0-or-later
/* The words for a sick broker; see sickness.h. */
#include <stdio.h>
#include <string.h>

#include "finding.h"
#include "sickness.h"

#define DISK		"The disk of node %d "
#define WRITE		"a synced write in %s "
#define WAS_SICK \
	"Node %d was unhealthy. It can lead again after it has been healthy for %llu seconds."
#define UNHEARD		"Node %d was unhealthy, and the results of its probes no longer arrive."
#define MOST_SICK	"Most brokers are unhealthy, so nothing moves%s. They may share a cause."
#define HAD_FAILED \
	DISK "did not work when its broker was last seen. Check it before a restart."
#define DELAYED		"Replication %s node %d is slow: commits on node %d waited for node %d " \
			"during %u of the last %u seconds. Check packet loss, bandwidth and load."

/* Tokens and keys have no entry, because each node reports that finding itself (certs.c). */
static const struct {
	enum kbd_finding_kind kind;
	const char *error;
	const char *advice;
	const char *command;
} words[KBD_SYMPTOMS] = {
	[KBD_DISK_FAILS] = { KBD_FOUND_DISK_FAILED, NULL,
			     " Stop the node, repair or replace the disk, and start it again." },
	[KBD_DISK_HANGS] = { KBD_FOUND_DISK_FAILED, "a synced write does not complete",
			     " Check the device, and whether the file system is frozen." },
	[KBD_DISK_LAGS] = { KBD_FOUND_DISK_SLOW, "synced writes are slow",
			    " Check the device, and what else uses it." },
	[KBD_LINK_FAILS] = { KBD_FOUND_LINK_FAILED, NULL,
			     " Check its link: firewalls, MTU, packet loss and bandwidth." },
	[KBD_LISTENER_FAILS] = { KBD_FOUND_LISTENER_FAILED, NULL,
				 " If a daemon has exited, start it.", "kbroker cluster start" },
};

static void describe(const struct kbd_chart *chart, enum kbd_symptom symptom,
		     const struct kbd_probe *probe, char *text, size_t size)
{
	u32 delay_ms = kbd_probe_delay_ms(probe);

	switch (symptom) {
	case KBD_DISK_FAILS:
		snprintf(text, size, DISK "fails in %s: %s.", chart->id, probe->name, probe->error);
		break;
	case KBD_DISK_HANGS:
		snprintf(text, size, DISK "hangs: " WRITE "has waited for %u seconds.", chart->id,
			 probe->name, delay_ms / 1000);
		break;
	case KBD_DISK_LAGS:
		snprintf(text, size, DISK "is slow: " WRITE "takes %u ms, and %u ms on the others.",
			 chart->id, probe->name, delay_ms, chart->signs.usual_ms ?: 1);
		break;
	case KBD_LINK_FAILS:
		snprintf(text, size,
			 "Large messages fail between node %d and the others, such as to %s: %s.",
			 chart->id, probe->name, probe->error);
		break;
	case KBD_TOKENS_FAIL:
	case KBD_KEYS_MISSING:
		snprintf(text, size, "Node %d cannot check tokens: %s.", chart->id, probe->error);
		break;
	default:
		snprintf(text, size, "The listener of node %d at %s fails: %s.", chart->id,
			 probe->name, probe->error);
	}
}

void kbd_sickness_describe(const struct kbd_chart *chart, char *text, size_t size)
{
	const struct kbd_probe *probe;
	int i;

	for (i = 0; i < KBD_SYMPTOMS; i++) {
		probe = kbd_chart_evidence(chart, i, false);
		if (probe)
			return describe(chart, i, probe, text, size);
	}
}

static void put_symptom(struct kbd_buf *buf, const struct kbd_chart *chart,
			enum kbd_symptom symptom, const struct kbd_probe *probe)
{
	const struct kbd_finding finding = {
		.kind = words[symptom].kind,
		.node = chart->id,
		.command = words[symptom].command,
		.probe = kbd_probe_kind_name(probe->kind),
		.error = words[symptom].error ?: probe->error,
	};
	char text[KBD_FINDING_TEXT_MAX + 1];

	describe(chart, symptom, probe, text, sizeof(text));
	kbd_finding_put(buf, &finding, "%s%s", text, words[symptom].advice);
}

static void put_unprobed(struct kbd_buf *buf, const struct kbd_chart *chart)
{
	const struct kbd_probe *disk = &chart->disk;
	const struct kbd_finding finding = {
		.kind = KBD_FOUND_DISK_UNPROBED, .node = chart->id,
		.command = "kbroker broker status --check",
		.probe = kbd_probe_kind_name(KBD_PROBE_DISK), .error = disk->error,
	};

	if (chart->signs.known && disk->result == KBD_PROBE_OK && *disk->error)
		kbd_finding_put(buf, &finding, "The daemon of node %d cannot probe %s: %s.",
				chart->id, disk->name, disk->error);
}

static void put_delay(struct kbd_buf *buf, const struct kbd_chart *chart)
{
	const struct kbd_finding finding = { KBD_FOUND_REPLICATION_SLOW, chart->id };
	const struct kbd_signs *signs = &chart->signs;

	/* A node that was relieved for its disk or link has a finding that explains the delay. */
	if (!signs->delay.ms || (chart->flags & (KBD_NODE_IS_FAILED | KBD_NODE_IS_SLOW)))
		return;
	kbd_finding_put(buf, &finding, DELAYED, signs->delay.leader == chart->id ? "from" : "to",
			chart->id, signs->delay.leader, signs->delay.follower,
			signs->delay.ms / 1000, KBD_DELAY_SECONDS);
}

/* A disk can take the broker or the daemon with it, and is still the thing to look at. */
static void put_past(struct kbd_buf *buf, const struct kbd_chart *chart)
{
	struct kbd_finding finding = { KBD_FOUND_WAS_SICK, chart->id };

	if (chart->signs.known) {
		if (chart->flags)
			kbd_finding_put(buf, &finding, WAS_SICK, chart->id,
					kbd_chart_hold_ms(chart) / 1000);
	} else if (chart->disk.result == KBD_PROBE_FAILED) {
		put_symptom(buf, chart, KBD_DISK_FAILS, &chart->disk);
	} else if (chart->flags & KBD_NODE_IS_FAILED) {
		finding.kind = KBD_FOUND_DISK_FAILED;
		finding.probe = kbd_probe_kind_name(KBD_PROBE_DISK);
		kbd_finding_put(buf, &finding, HAD_FAILED, chart->id);
	} else if (chart->flags) {
		kbd_finding_put(buf, &finding, UNHEARD, chart->id);
	}
}

/* Return: whether the broker has a symptom now. */
static bool put_chart(struct kbd_buf *buf, const struct kbd_chart *chart, bool thorough)
{
	const struct kbd_probe *probe;
	bool sick = false;
	int i;

	for (i = 0; i < KBD_SYMPTOMS; i++) {
		probe = kbd_chart_evidence(chart, i, thorough);
		if (!probe)
			continue;
		if (words[i].kind)
			put_symptom(buf, chart, i, probe);
		sick = true;
	}
	if (!sick)
		put_past(buf, chart);
	put_unprobed(buf, chart);
	put_delay(buf, chart);
	return sick;
}

void kbd_sickness_put(struct kbd_buf *buf, const struct kbd_verdicts *verdicts, bool thorough)
{
	const struct kbd_finding most = { KBD_FOUND_MOST_SICK, KBD_NO_BROKER };
	unsigned int sick = 0, i;

	for (i = 0; i < verdicts->count; i++)
		sick += put_chart(buf, &verdicts->chart[i], thorough);
	if (sick > 1 && 2 * sick > verdicts->running)
		kbd_finding_put(buf, &most, MOST_SICK,
				verdicts->disks.on ? "" : " unless a disk fails");
}
