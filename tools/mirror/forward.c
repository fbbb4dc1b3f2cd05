// SPDX-License-Identifier: GPL-2.0-only
#include <errno.h>

#include "kbroker.h"
#include "mirror.h"

int kb_forward_run(const struct kb_mirror *mirror)
{
	return kb_fail(EOPNOTSUPP, NULL, "mirror %s: this direction is not implemented", mirror->name);
}
