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

/* Inside kbroker-serve, this names a socket that answers a byte when the host has written. */
#define KB_CONFIRM_VARIABLE "KBROKER_SERVE_CONFIRM"

/** kb_bulk_output_is_relayed() - whether kb_bulk_output_confirm() can be called */
bool kb_bulk_output_is_relayed(void);
/** kb_bulk_output_confirm() - flush, and wait until the host has written it all; 0 or -ECOMM */
int kb_bulk_output_confirm(void);

#endif /* KBROKER_TOOL_BULK_OUTPUT_H */
