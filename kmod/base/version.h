/* SPDX-License-Identifier: GPL-2.0-only */
/* The version of the module, shown by modinfo and over netlink. */
#ifndef _KBR_BASE_VERSION_H
#define _KBR_BASE_VERSION_H

#define KBR_VERSION	"0.3.0"

#endif /* _KBR_BASE_VERSION_H */
