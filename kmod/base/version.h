/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The version of the module, shown by modinfo and over netlink. */
#ifndef _KBR_BASE_VERSION_H
#define _KBR_BASE_VERSION_H

#define KBR_VERSION	"0.8.0"

/* The series of Linux that the tests run on. Kbuild and the installation read this line. */
#define KBR_TESTED_KERNELS "6.1 6.12 7.2 7.3"

#endif /* _KBR_BASE_VERSION_H */
