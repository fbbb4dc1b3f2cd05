/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * "kbroker cluster init" on a standalone broker that has topics, users or the like: the new cluster
 * adopts them. tools/kbrokerd/README.rst has the steps.
 *
 * Functions that return an int return KB_OK, or the exit status of the failed step (reported).
 */
#ifndef KBROKER_TOOL_CLUSTER_ADOPT_H
#define KBROKER_TOOL_CLUSTER_ADOPT_H

#include "broker/restart.h"
#include "cluster/setup.h"

#define KB_ADOPT_FAILS		"cannot create the cluster"
/* Number of broker defaults with values that a cluster member cannot have; see kb_adoption.policy. */
#define KB_ADOPT_POLICIES	2

/**
 * struct kb_adoption - an adoption in progress; the file KB_ADOPT_JOURNAL stores all members except @lock
 * @broker: the parameters for restarting the standalone broker
 * @id: id of its directory, which its clients know as the cluster id
 * @policy: its log.cleanup.policy and log.flush.policy; "" if a cluster member can keep the value
 * @lock: the journal, locked; or NULL
 */
struct kb_adoption {
	struct kb_restart broker;
	char id[24];
	char policy[KB_ADOPT_POLICIES][32];
	FILE *lock;
};

/* adopt.c */
bool kb_adopt_is_needed(const struct kb_running *running);
int kb_adopt(struct kb_setup *setup, bool missing);
int kb_adopt_resume(struct kb_setup *setup, bool *complete);

/* adopt_configs.c */
bool kb_adopt_file_asks_for_certificates(const char *broker);
int kb_adopt_check_configs(struct kb_nl *nl, struct kb_adoption *adoption);
int kb_adopt_move_policies(struct kb_nl *nl, const struct kb_adoption *adoption);
int kb_adopt_restore_policies(struct kb_nl *nl, const struct kb_adoption *adoption);
int kb_adopt_read_configs(struct kb_nl *nl, const struct kb_adoption *adoption, struct kbd_buf *defaults,
			  struct kbd_buf *adopt);

/* adopt_dir.c */
bool kb_adopt_dir_has_users(const char *dir);
bool kb_adopt_dir_has_more(const char *dir);
int kb_adopt_dir_hand_over(const struct kb_adoption *adoption, int64_t node, struct kbd_buf *defaults,
			   struct kbd_buf *adopt);
int kb_adopt_dir_tidy(const char *path);

/* adopt_journal.c */
int kb_adopt_journal_write(const char *daemon, struct kb_adoption *adoption);
int kb_adopt_journal_read(const char *daemon, struct kb_adoption *adoption);
void kb_adoption_free(struct kb_adoption *adoption);

#endif /* KBROKER_TOOL_CLUSTER_ADOPT_H */
