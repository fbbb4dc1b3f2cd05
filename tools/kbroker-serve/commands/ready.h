/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The verdict of "kbroker serve ready", for the HTTP probes. */
#ifndef KBROKER_SERVE_READY_H
#define KBROKER_SERVE_READY_H

#include <stdbool.h>
#include <stddef.h>

/**
 * ks_ready_word() - return whether the guest's answer to KS_READINESS says ready
 * @status: its exit status
 * @text: its output
 * @word: gets "ready", or one word for the reason
 * @size: the room there
 */
bool ks_ready_word(int status, const char *text, char *word, size_t size);

#endif /* KBROKER_SERVE_READY_H */
