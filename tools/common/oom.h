/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Protects a daemon from the OOM killer. */
#ifndef KBROKER_COMMON_OOM_H
#define KBROKER_COMMON_OOM_H

#include <stdbool.h>

/** kt_oom_avoid() - make this process one of the last to be killed; false if that is not allowed */
bool kt_oom_avoid(void);

#endif /* KBROKER_COMMON_OOM_H */
