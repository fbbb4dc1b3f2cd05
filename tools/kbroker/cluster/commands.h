/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The commands of "kbroker cluster" that have files of their own, for the table in cmd_cluster.c. */
#ifndef KBROKER_TOOL_CLUSTER_COMMANDS_H
#define KBROKER_TOOL_CLUSTER_COMMANDS_H

#include "kbroker.h"

extern const struct kb_opt kb_cluster_init_opts[];
extern const struct kb_opt kb_cluster_join_opts[];
extern const struct kb_opt kb_cluster_address_opts[];
extern const struct kb_opt kb_cluster_daemon_opts[];
extern const struct kb_opt kb_cluster_status_opts[];
extern const struct kb_opt kb_cluster_handover_opts[];
extern const struct kb_opt kb_cluster_rescue_opts[];
extern const struct kb_opt kb_cluster_rekey_opts[];
extern const struct kb_opt kb_cluster_start_opts[];
extern const struct kb_opt kb_cluster_leave_opts[];
extern const struct kb_opt kb_cluster_rebalance_opts[];
extern const struct kb_opt kb_cluster_heal_opts[];
extern const struct kb_opt kb_cluster_maintenance_opts[];
extern const struct kb_opt kb_cluster_reassign_opts[];
extern const struct kb_opt kb_cluster_elect_opts[];
extern const struct kb_opt kb_cluster_tls_opts[];
int kb_cluster_init(int argc, char **argv);
int kb_cluster_join(int argc, char **argv);
int kb_cluster_address(int argc, char **argv);
int kb_cluster_token(int argc, char **argv);
int kb_cluster_rescue(int argc, char **argv);
int kb_cluster_rekey(int argc, char **argv);
int kb_cluster_start(int argc, char **argv);
int kb_cluster_stop(int argc, char **argv);
int kb_cluster_leave(int argc, char **argv);
int kb_cluster_rebalance(int argc, char **argv);
int kb_cluster_heal(int argc, char **argv);
int kb_cluster_maintenance(int argc, char **argv);
int kb_cluster_status(int argc, char **argv);
int kb_cluster_handover(int argc, char **argv);
int kb_cluster_reassign(int argc, char **argv);
int kb_cluster_elect(int argc, char **argv);
int kb_cluster_tls(int argc, char **argv);

#endif /* KBROKER_TOOL_CLUSTER_COMMANDS_H */
