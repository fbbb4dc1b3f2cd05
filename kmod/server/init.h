/* SPDX-License-Identifier: GPL-2.0-only */
/* Interface of the server to the rest of the module. */
#ifndef _KBR_SERVER_INIT_H
#define _KBR_SERVER_INIT_H

/** kbr_server_init() - register the server's operations with the broker layer; call before the first namespace */
void kbr_server_init(void);

#endif /* _KBR_SERVER_INIT_H */
