// SPDX-License-Identifier: GPL-2.0-or-later
/* The daemon's rights; see confine.h. */
#include <errno.h>
#include <grp.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "common/log.h"
#include "common/sandbox.h"
#include "confine.h"
#include "saved.h"

#define NOBODY	65534

/*
 * The real user stays root, so that other processes of nobody cannot signal this one. The filter of
 * system calls then bars the way back.
 */
static int act_as_nobody(void)
{
	if (setgroups(0, NULL) || setgid(NOBODY) || seteuid(NOBODY))
		return -errno;
	/* A change of the user resets this. */
	prctl(PR_SET_DUMPABLE, 0);
	return 0;
}

int kt_confine(bool serves)
{
	static const char *const here[] = { ".", NULL };
	struct kt_sandbox sandbox = {
		.writes = kt_saved_enter(serves) && serves ? here : NULL,
		.resolves = true,
		.report = kt_log_in_handler,
	};
	int err = act_as_nobody();

	/* Every user may check a token, and keeps their identity for that. */
	if (!err || !serves)
		err = kt_sandbox_enter(&sandbox);
	if (sandbox.lacks && serves)
		kt_log("%s", sandbox.lacks);
	return err;
}
