/* SPDX-License-Identifier: GPL-2.0-only */
/* IP addresses as text, always written in the same way. */
#ifndef _KBR_BASE_HOST_H
#define _KBR_BASE_HOST_H

#include <linux/socket.h>
#include <linux/types.h>

/* Longest address, characters */
#define KBR_HOST_TEXT_MAX	45

/** kbr_host_print() - an address without the port: "192.0.2.1", also for IPv4 mapped to IPv6 */
void kbr_host_print(const struct sockaddr_storage *address, char *text, size_t size);
/** kbr_host_parse() - set family and address; false: @text is not exactly one address ("/32" and "/128" may follow) */
bool kbr_host_parse(const char *text, size_t len, struct sockaddr_storage *address);
/** kbr_host_tidy() - normalize the address @text as kbr_host_print() does; false if it is not an address */
bool kbr_host_tidy(const char *text, size_t len, char tidy[KBR_HOST_TEXT_MAX + 1]);

#endif /* _KBR_BASE_HOST_H */
