/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The commands of "kbroker serve". The program kbroker-serve is the kbroker command linked with
 * tools/kbroker-serve/ instead of exec.c. In kbroker, exec.c runs it with the same command line.
 */
#ifndef KBROKER_TOOL_SERVE_PROGRAM_H
#define KBROKER_TOOL_SERVE_PROGRAM_H

int kb_serve_run(int argc, char **argv);
int kb_serve_exec(int argc, char **argv);
int kb_serve_status(int argc, char **argv);
int kb_serve_ready(int argc, char **argv);
int kb_serve_logs(int argc, char **argv);
int kb_serve_advertise(int argc, char **argv);
int kb_serve_node(int argc, char **argv);
int kb_serve_token(int argc, char **argv);
int kb_serve_shrink(int argc, char **argv);

#endif /* KBROKER_TOOL_SERVE_PROGRAM_H */
