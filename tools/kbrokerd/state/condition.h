/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A node's condition: the results of its probes. A daemon's own heartbeat carries
 * it, every second and whenever a result changes. A condition has only measurements, and the
 * controller judges them. It is never replicated.
 */
#ifndef _KBROKERD_STATE_CONDITION_H
#define _KBROKERD_STATE_CONDITION_H

#include "encode.h"

#define KBD_PROBES_MAX		16
#define KBD_PROBE_NAME_MAX	127
#define KBD_PROBE_ERROR_MAX	191
/* A KBD_PROBE_FOLLOWER covers this many seconds. */
#define KBD_DELAY_SECONDS	30

/** enum kbd_probe_kind - the kinds of probes */
enum kbd_probe_kind {
	KBD_PROBE_DISK = 1,	/* a synced write to a new file in the directory of the logs */
	KBD_PROBE_LISTENER,	/* a new connection and a request at a listener of this node */
	KBD_PROBE_PEER,		/* a large message to another node, and one back */
	KBD_PROBE_TOKENS,	/* tokens can be checked; left out if only the keys are missing */
	KBD_PROBE_KEYS,		/* the provider's keys are fresh, or missing; left out if stale */
	KBD_PROBE_FOLLOWER,	/* commits keep waiting for a follower; only sent as failed */
};

/** enum kbd_probe_result - the outcome of a probe's last try that has ended */
enum kbd_probe_result {
	KBD_PROBE_UNKNOWN,	/* no try has ended yet */
	KBD_PROBE_OK,
	KBD_PROBE_FAILED,
};

/**
 * struct kbd_probe - the state of a probe
 * @kind: enum kbd_probe_kind
 * @result: enum kbd_probe_result
 * @id: the listener's id, or the peer's node.id; 0 for the disk
 * @tries: number of tries in a row with @result
 * @for_ms: time since the first of these tries began. For keys, it is their age, or the time
 *	since their fetches began to fail. For a follower, it is the sum of the waits
 * @waiting_ms: age of the running try, or 0. A try of the disk has no timeout, so this number alone
 *	shows a disk that hangs. The other tries fail at their timeout
 * @latency_us: duration of the last try that has ended
 * @name: the directory, or the address and port that were tried
 * @error: why the last try has failed or, with KBD_PROBE_OK, was left out; or ""
 */
struct kbd_probe {
	u8 kind;
	u8 result;
	s32 id;
	u32 tries;
	u32 for_ms;
	u32 waiting_ms;
	u32 latency_us;
	char name[KBD_PROBE_NAME_MAX + 1];
	char error[KBD_PROBE_ERROR_MAX + 1];
};

/**
 * struct kbd_condition - a node's condition
 * @count: number of probes; 0 on a witness, and while the broker does not run
 * @probe: the probes. If a node has more, it leaves out some that succeed
 */
struct kbd_condition {
	unsigned int count;
	struct kbd_probe probe[KBD_PROBES_MAX];
};

/** enum kbd_condition_attr - attributes of KBD_A_CONDITION */
enum kbd_condition_attr {
	KBD_CONDITION_PROBE = 1,	/* nest of enum kbd_probe_attr, for each probe */
	KBD_CONDITION_END
};

/** enum kbd_probe_attr - the members of struct kbd_probe as attributes */
enum kbd_probe_attr {
	KBD_PROBE_A_KIND = 1,
	KBD_PROBE_A_RESULT,
	KBD_PROBE_A_ID,
	KBD_PROBE_A_TRIES,
	KBD_PROBE_A_FOR,
	KBD_PROBE_A_WAITING,
	KBD_PROBE_A_LATENCY,
	KBD_PROBE_A_NAME,
	KBD_PROBE_A_ERROR,
	KBD_PROBE_A_END
};

/** kbd_probe_kind_name() - a word such as "disk"; NULL for an unknown @kind */
const char *kbd_probe_kind_name(enum kbd_probe_kind kind);
/** kbd_condition_add() - add a probe; in a full list, one that fails displaces one that does not */
void kbd_condition_add(struct kbd_condition *condition, const struct kbd_probe *probe);
/** kbd_condition_find() - the probe of that @kind and @id, or NULL */
const struct kbd_probe *kbd_condition_find(const struct kbd_condition *condition,
					   enum kbd_probe_kind kind, s32 id);
/** kbd_condition_put() - append a KBD_A_CONDITION */
void kbd_condition_put(struct kbd_buf *buf, const struct kbd_condition *condition);
/** kbd_condition_read() - read the KBD_A_CONDITION of a decoded message, which may lack it */
void kbd_condition_read(struct kbd_condition *condition, const struct kbd_attr *nest);

#endif /* _KBROKERD_STATE_CONDITION_H */
