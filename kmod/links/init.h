/* SPDX-License-Identifier: GPL-2.0-only */
/* Called when the module is loaded. */
#ifndef _KBR_LINKS_INIT_H
#define _KBR_LINKS_INIT_H

/** kbr_fetcher_init() - register the fetcher's operations; must run before any broker starts */
void kbr_fetcher_init(void);

#endif /* _KBR_LINKS_INIT_H */
