/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The machine on x86-64: a user-mode kernel with tools/vm/uml/patches. */
#ifndef KBROKER_SERVE_UML_H
#define KBROKER_SERVE_UML_H

#include "boot.h"
#include "kbroker-serve/network/ports.h"

/** ks_uml_run() - turn this child into the confined kernel, which accepts clients on @served */
_Noreturn void ks_uml_run(const struct ks_boot *boot, const struct ks_forwards *served);

#endif /* KBROKER_SERVE_UML_H */
