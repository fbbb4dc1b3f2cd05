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
 * If the filter of system calls will bar the way back, the real user stays root. Other processes of
 * nobody then cannot signal this one.
 */
static int act_as_nobody(void)
{
	uid_t real = prctl(PR_GET_SECCOMP) < 0 ? NOBODY : getuid();

	if (setgroups(0, NULL) || setgid(NOBODY) || setresuid(real, NOBODY, real))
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
