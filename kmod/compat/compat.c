// SPDX-License-Identifier: GPL-2.0-only
/*
 * This file has no code. It exists because the module's srcversion, by which "kbroker upgrade" distinguishes
 * builds, covers only headers that are in the same directory as a source file.
 */
#include "kbr_cgroup.h"
#include "kbr_compat.h"
#include "kbr_crc32c.h"
#include "kbr_export.h"
#include "kbr_genetlink.h"
#include "kbr_hex.h"
#include "kbr_socket.h"
#include "kbr_timer.h"
#include "kbr_uio.h"
#include "kbr_unaligned.h"
#include "kbr_workqueue.h"
#include "kbr_namei.h"	/* last: it renames functions */
