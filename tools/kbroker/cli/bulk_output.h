/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Standard output for commands that print many records. The C library writes 4 KiB at a time into
 * a pipe, and inside kbroker-serve each write costs as much as printing hundreds of records.
 */
#ifndef KBROKER_TOOL_BULK_OUTPUT_H
#define KBROKER_TOOL_BULK_OUTPUT_H

/**
 * kb_bulk_output_begin() - give stdout a large buffer, unless it is a terminal
 *
 * Call this once, before anything is printed, and flush stdout before each wait. After a signal of
 * kb_signals_catch(), a reader that stalls makes the stream fail with EINTR.
 */
void kb_bulk_output_begin(void);

#endif /* KBROKER_TOOL_BULK_OUTPUT_H */
