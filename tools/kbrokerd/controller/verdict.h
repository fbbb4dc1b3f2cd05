/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The controller's verdicts on the brokers. It finds symptoms in their conditions, and
 * turns those that last into the flags of KBD_NODE_VERDICT. reconcile.c commits the flags,
 * election.c obeys them, and health.c names the symptoms. Documentation/operate/health.rst has the rules.
 */
#ifndef _KBROKERD_CONTROLLER_VERDICT_H
#define _KBROKERD_CONTROLLER_VERDICT_H

#include "controller.h"
#include "kbrokerd/state/condition.h"
#include "kbrokerd/state/state.h"

/** enum kbd_symptom - the ways in which a broker can look sick, the gravest first */
enum kbd_symptom {
	KBD_DISK_FAILS,
	KBD_DISK_HANGS,
	KBD_DISK_LAGS,
	KBD_LINK_FAILS,
	KBD_LISTENER_FAILS,
	KBD_TOKENS_FAIL,
	KBD_KEYS_MISSING,
	KBD_SYMPTOMS
};

/**
 * struct kbd_signs - the findings in the latest conditions about one broker
 * @known: its node reports on its disk
 * @untried: one of its probes has no result yet
 * @overdue: a try of its disk or of a listener is late, but has not failed yet
 * @late_peers: number of its large messages that are late
 * @has: its symptoms
 * @usual_ms: the median of the other brokers' &kbd_chart.peak_ms
 * @busy_ms: the second highest of them, or the highest of two
 * @listener: a probe of a listener that fails; its kind is 0 if there is none
 * @peer: its own probe of an active broker that fails; its kind is 0 if there is none
 * @inbound: another broker's probe of it that fails; its kind is 0 if there is none
 * @tokens: its probe of tokens or keys that fails; its kind is 0 if there is none
 * @delay: the longest delay of commits that is charged to it, which is no symptom
 * @delay.leader: the node that has waited
 * @delay.follower: the node that was late
 * @delay.ms: the sum of the waits; 0 if there is no such delay
 */
struct kbd_signs {
	bool known;
	bool untried;
	bool overdue;
	unsigned int late_peers;
	bool has[KBD_SYMPTOMS];
	u32 usual_ms;
	u32 busy_ms;
	struct kbd_probe listener;
	struct kbd_probe peer;
	struct kbd_probe inbound;
	struct kbd_probe tokens;
	struct {
		s32 leader;
		s32 follower;
		u32 ms;
	} delay;
};

/**
 * struct kbd_chart - a broker's health over time. Every daemon keeps the members up to @eased_ms,
 *	so that a new controller knows of relapses
 * @id: node.id
 * @flags: its committed verdict
 * @relapses: how often the verdict has grown again after it was eased
 * @eased: the last change of the verdict has only taken flags away
 * @epoch: its broker epoch when it was last found sick
 * @eased_ms: when the verdict was last eased
 * @signs: its present signs
 * @disk: the last report on its disk, which outlasts a node that falls silent
 * @peak_ms: the disk's highest latency, which fades within seconds
 * @score_ms: for each symptom, the time with it, up to its patience; it falls without
 * @sick_ms: when it last had a failure or a lasting lag, or nothing was known
 * @failed_ms: when its disk last failed or hung, or nothing was known
 */
struct kbd_chart {
	s32 id;
	u32 flags;
	unsigned int relapses;
	bool eased;
	s64 epoch;
	u64 eased_ms;
	struct kbd_signs signs;
	struct kbd_probe disk;
	u32 peak_ms;
	u32 score_ms[KBD_SYMPTOMS];
	u64 sick_ms;
	u64 failed_ms;
};

/**
 * struct kbd_standstill - most running brokers look sick, or have not reported
 * @on: that is so, or was so just now
 * @until_ms: when it ends, if no further signs prolong it
 */
struct kbd_standstill {
	bool on;
	u64 until_ms;
};

/**
 * struct kbd_verdicts - the health of all brokers; all zero at first
 * @count: number of brokers
 * @observed_ms: when the conditions were last read; 0 on a new controller
 * @running: number of brokers that are active, or whose nodes report on them
 * @disks: most of their disks look sick, so no verdict grows, and no failed disk is healed
 * @nodes: most of them look sick in some way, so only a failed disk gets a verdict
 * @chart: the brokers, in the order of kbd_state.brokers
 */
struct kbd_verdicts {
	unsigned int count;
	u64 observed_ms;
	unsigned int running;
	struct kbd_standstill disks;
	struct kbd_standstill nodes;
	struct kbd_chart chart[KBD_BROKERS_MAX];
};

/** kbd_verdicts_follow() - take note of the brokers and their flags; call this on every daemon */
void kbd_verdicts_follow(struct kbd_verdicts *verdicts, const struct kbd_state *state, u64 now_ms);
/** kbd_verdicts_observe() - read the conditions; the controller does so several times a second */
void kbd_verdicts_observe(struct kbd_verdicts *verdicts, const struct kbd_state *state,
			  const struct kbd_controller_ops *ops, void *arg, u64 now_ms);
/** kbd_verdicts_decide() - the flags of KBD_NODE_VERDICT that the broker at index @at deserves */
u32 kbd_verdicts_decide(const struct kbd_verdicts *verdicts, const struct kbd_state *state,
			unsigned int at);
/** kbd_verdicts_are_open() - whether the next few seconds will confirm or dispel a suspicion */
bool kbd_verdicts_are_open(const struct kbd_verdicts *verdicts);

/** kbd_chart_hold_ms() - for how long a sick broker has to be well before it leads again */
u64 kbd_chart_hold_ms(const struct kbd_chart *chart);
/**
 * kbd_chart_evidence() - the probe that shows @symptom, if that is worth a report; otherwise NULL
 * @thorough: the operator waits for fresh results, so a few slow seconds are enough
 */
const struct kbd_probe *kbd_chart_evidence(const struct kbd_chart *chart, enum kbd_symptom symptom,
					   bool thorough);

/** kbd_probe_keeps_failing() - whether a probe has failed more than once, or for seconds */
bool kbd_probe_keeps_failing(const struct kbd_probe *probe);
/** kbd_probe_delay_ms() - the duration of the last try, or of the running one if that is longer */
u32 kbd_probe_delay_ms(const struct kbd_probe *probe);

#endif /* _KBROKERD_CONTROLLER_VERDICT_H */
