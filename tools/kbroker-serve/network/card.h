/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The host's end of the guest's Ethernet card. No call blocks.
 *
 * The user-mode kernel has a socket with one frame in each packet. QEMU cannot use that type, and a
 * datagram socket could send to any other one. So it has a stream, with a length before each frame.
 */
#ifndef KBROKER_SERVE_CARD_H
#define KBROKER_SERVE_CARD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

void ks_card_open(int fd, bool is_stream);

/** ks_card_send() - send a frame, or queue it if the guest is behind */
void ks_card_send(const void *frame, size_t len);
/** ks_card_is_behind() - whether frames are queued, so that ks_card_flush() must be called */
bool ks_card_is_behind(void);
void ks_card_flush(void);

/** ks_card_receive() - call @take for some of the frames that have arrived */
void ks_card_receive(void (*take)(const uint8_t *frame, size_t len));

#endif /* KBROKER_SERVE_CARD_H */
