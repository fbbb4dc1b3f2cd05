// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Refuses locks in shared directories under QEMU, whose server grants each one without taking it.
 * A seccomp filter, which all processes inherit, sends their calls for locks to a child here.
 */
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "guest.h"

#if defined(__aarch64__)
#define ARCH	AUDIT_ARCH_AARCH64
#elif defined(__s390x__)
#define ARCH	AUDIT_ARCH_S390X
#else
#define ARCH	AUDIT_ARCH_X86_64
#endif

#define LOW_HALF		(ARCH & __AUDIT_ARCH_LE ? 0 : 4)
#define LOAD(field, offset) \
	BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, field) + (offset))
#define RETURN(action)		BPF_STMT(BPF_RET | BPF_K, action)
/* The next rule runs only in this case. */
#define IF_IS(value)		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, value, 0, 1)
#define IF_IS_NOT(value)	BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, value, 1, 0)

static int load_filter(void)
{
	static struct sock_filter rules[] = {
		LOAD(arch, 0),
		IF_IS_NOT(ARCH), RETURN(SECCOMP_RET_ALLOW),
		LOAD(nr, 0),
		IF_IS(SYS_flock), RETURN(SECCOMP_RET_USER_NOTIF),
		IF_IS_NOT(SYS_fcntl), RETURN(SECCOMP_RET_ALLOW),
		LOAD(args[1], LOW_HALF),
		IF_IS(F_GETLK), RETURN(SECCOMP_RET_USER_NOTIF),
		IF_IS(F_SETLK), RETURN(SECCOMP_RET_USER_NOTIF),
		IF_IS(F_SETLKW), RETURN(SECCOMP_RET_USER_NOTIF),
		IF_IS(F_OFD_GETLK), RETURN(SECCOMP_RET_USER_NOTIF),
		IF_IS(F_OFD_SETLK), RETURN(SECCOMP_RET_USER_NOTIF),
		IF_IS(F_OFD_SETLKW), RETURN(SECCOMP_RET_USER_NOTIF),
		RETURN(SECCOMP_RET_ALLOW),
	};

	return syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_NEW_LISTENER,
		       &(struct sock_fprog){ sizeof(rules) / sizeof(*rules), rules });
}

static bool may_be_shared(pid_t pid, int fd)
{
	const char *link = TEXT("/proc/%d/fd/%d", pid, fd);
	struct stat st;

	/* A shared file that has been deleted has no attributes. */
	return stat(link, &st) ? !lstat(link, &st) : root_is_share(st.st_dev);
}

/* Either call fails if a signal has interrupted the caller. */
static void answer_call(int listener)
{
	struct seccomp_notif_resp answer = { 0 };
	struct seccomp_notif call = { 0 };

	if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call))
		return;
	answer.id = call.id;
	if (may_be_shared(call.pid, call.data.args[0]))
		answer.error = -ENOLCK;
	else
		answer.flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE;
	ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &answer);
}

void locks_refuse_in_shares(void)
{
	int listener;

	if (machine == KS_USER_MODE || !setting("share"))
		return;
	listener = load_filter();
	if (listener < 0)
		err(1, "cannot share a directory, because the kernel has no seccomp notifications");
	if (!must_fork()) {
		/* Without this process, all locks fail. */
		write_text("/proc/self/oom_score_adj", "-1000");
		for (;;)
			answer_call(listener);
	}
	close(listener);
}
