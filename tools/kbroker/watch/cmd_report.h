/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The file of "kbroker report". kbroker-serve writes one, too, with other sections. */
#ifndef KBROKER_TOOL_CMD_REPORT_H
#define KBROKER_TOOL_CMD_REPORT_H

#include <stdio.h>

/**
 * kb_report_write() - create the report, let @collect fill it, and print its name
 * @name: the file's name, "-" for standard output, or NULL for a new name
 * @collect: writes the sections
 *
 * Return: KB_OK, or KB_REFUSED (reported).
 */
int kb_report_write(const char *name, void (*collect)(FILE *out));
/** kb_report_run() - add a section with the output of a shell command */
void kb_report_run(FILE *out, const char *command);
/** kb_report_add() - add @text with its secrets masked; this overwrites @text */
void kb_report_add(FILE *out, char *text);

#endif /* KBROKER_TOOL_CMD_REPORT_H */
