// SPDX-License-Identifier: GPL-2.0-or-later
/* Confining a daemon; see sandbox.h. */
#include <asm/termbits.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/landlock.h>
#include <linux/net.h>
#include <linux/netlink.h>
#include <netinet/in.h>
#include <sched.h>
#include <seccomp.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <ucontext.h>
#include <unistd.h>

#include "sandbox.h"

#define COUNT(array)	(sizeof(array) / sizeof((array)[0]))

/* ---- capabilities ---- */

int kt_sandbox_keep(uint32_t capabilities)
{
	struct __user_cap_header_struct head = { .version = _LINUX_CAPABILITY_VERSION_3 };
	struct __user_cap_data_struct had[2], kept[2] = { 0 };

	if (syscall(SYS_capget, &head, had))
		return -errno;
	kept[0].permitted = had[0].permitted & capabilities;
	kept[0].effective = kept[0].permitted;
	return syscall(SYS_capset, &head, kept) || prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) ? -errno : 0;
}

/* ---- files ---- */

/* Allow writes only below @dirs. Dropping capabilities is not enough, because root owns the system's files. */
static int limit_writes(const char *const *dirs)
{
	const uint64_t reads = LANDLOCK_ACCESS_FS_READ_FILE | LANDLOCK_ACCESS_FS_READ_DIR;
	/* Restrict all rights of Landlock ABI 1 except reading. */
	struct landlock_ruleset_attr handled = { .handled_access_fs = (2 * LANDLOCK_ACCESS_FS_MAKE_SYM - 1) & ~reads };
	struct landlock_path_beneath_attr beneath = {
		.allowed_access = LANDLOCK_ACCESS_FS_WRITE_FILE | LANDLOCK_ACCESS_FS_MAKE_REG |
				  LANDLOCK_ACCESS_FS_REMOVE_FILE | LANDLOCK_ACCESS_FS_MAKE_DIR |
				  LANDLOCK_ACCESS_FS_REMOVE_DIR,
	};
	int rules = (int)syscall(SYS_landlock_create_ruleset, &handled, sizeof(handled), 0), err = 0;

	/* A container's seccomp filter returns EPERM for system calls that it does not know. */
	if (rules < 0)
		return errno == ENOSYS || errno == EPERM ? -EOPNOTSUPP : -errno;
	for (; !err && dirs && *dirs; dirs++) {
		beneath.parent_fd = open(*dirs, O_PATH | O_DIRECTORY | O_CLOEXEC);
		if (beneath.parent_fd < 0 ||
		    syscall(SYS_landlock_add_rule, rules, LANDLOCK_RULE_PATH_BENEATH, &beneath, 0))
			err = -errno;
		if (beneath.parent_fd >= 0)
			close(beneath.parent_fd);
	}
	if (!err && syscall(SYS_landlock_restrict_self, rules, 0))
		err = -errno;
	close(rules);
	return err;
}

int kt_sandbox_read_only(void)
{
	int err = kt_sandbox_keep(0) ?: limit_writes(NULL);

	return err == -EOPNOTSUPP ? 0 : err;
}

/* ---- system calls ---- */

/* System calls that every daemon may make. Some names exist only on other architectures. */
static const char *const common_calls[] = {
	/* memory, threads and signals */
	"brk", "mmap", "mmap2", "munmap", "mremap", "mprotect", "madvise", "futex", "futex_time64", "rseq",
	"set_robust_list", "sched_yield", "sched_getaffinity", "getcpu", "setpriority", "rt_sigaction",
	"rt_sigprocmask", "rt_sigreturn", "sigreturn", "sigaltstack", "restart_syscall", "exit", "exit_group",
	/* the process and the machine */
	"getpid", "gettid", "getuid", "geteuid", "getgid", "getegid", "getrusage", "getrlimit", "ugetrlimit", "uname",
	"sysinfo", "getrandom", "clock_gettime", "clock_gettime64", "clock_getres", "clock_getres_time64",
	"gettimeofday", "time", "nanosleep", "clock_nanosleep", "clock_nanosleep_time64",
	/* descriptors */
	"read", "readv", "pread64", "write", "writev", "lseek", "_llseek", "close", "dup", "dup2", "dup3", "fcntl",
	"fcntl64", "pipe2", "eventfd2", "poll", "ppoll", "ppoll_time64", "epoll_create1", "epoll_ctl", "epoll_wait",
	"epoll_pwait", "epoll_pwait2",
	/* file metadata */
	"stat", "stat64", "fstat", "fstat64", "newfstatat", "fstatat64", "statx", "access", "faccessat", "faccessat2",
	"readlink", "readlinkat", "getdents64",
	/* sockets */
	"bind", "listen", "accept4", "connect", "shutdown", "getsockname", "getpeername", "getsockopt", "send",
	"sendto", "sendmsg", "recv", "recvfrom", "recvmsg",
#ifdef __SANITIZE_ADDRESS__
	/* LeakSanitizer stops the threads from a helper process. */
	"clone", "ptrace", "wait4", "prctl", "getppid", "open",
#endif
	NULL
};

/* Additional system calls for daemons that write files */
static const char *const writing_calls[] = {
	"pwrite64", "pwritev", "pwritev2", "fsync", "fdatasync", "fallocate", "ftruncate", "ftruncate64", "fstatfs",
	"fstatfs64", "mkdir", "mkdirat", "rmdir", "unlink", "unlinkat", "rename", "renameat", "renameat2", "linkat",
	"io_setup", "io_submit", "io_getevents", "io_destroy", "flock", NULL
};

/* These calls fail silently with ENOSYS, because seccomp cannot inspect their arguments. Libraries fall back. */
static const char *const absent_calls[] = { "clone3", "openat2", "io_uring_setup", NULL };

/**
 * struct rule - a call that is allowed with certain arguments
 * @name: the call
 * @args: comparisons that must all hold, up to the first empty one
 */
struct rule {
	const char *name;
	struct scmp_arg_cmp args[3];
};

#define HAS(arg, mask, value)	{ arg, SCMP_CMP_MASKED_EQ, mask, value }
#define IS(arg, value)		HAS(arg, UINT32_MAX, value)
#define TYPE_IS(type)		HAS(1, UINT32_MAX & ~(SOCK_CLOEXEC | SOCK_NONBLOCK), type)

/* The daemons keep CAP_NET_ADMIN only for the module, so allow no socket, option or ioctl that configures networks. */
static const struct rule common_rules[] = {
	{ "socket", { IS(0, AF_INET), TYPE_IS(SOCK_STREAM), IS(2, 0) } },
	{ "socket", { IS(0, AF_INET), TYPE_IS(SOCK_STREAM), IS(2, IPPROTO_TCP) } },
	{ "socket", { IS(0, AF_INET6), TYPE_IS(SOCK_STREAM), IS(2, 0) } },
	{ "socket", { IS(0, AF_INET6), TYPE_IS(SOCK_STREAM), IS(2, IPPROTO_TCP) } },
	{ "socket", { IS(0, AF_NETLINK), TYPE_IS(SOCK_RAW), IS(2, NETLINK_GENERIC) } },
	/* syslog needs datagrams. Stream sockets stay forbidden, as they reach services that obey root. */
	{ "socket", { IS(0, AF_UNIX), TYPE_IS(SOCK_DGRAM), IS(2, 0) } },
	{ "setsockopt", { IS(1, SOL_SOCKET) } },
	{ "setsockopt", { IS(1, SOL_NETLINK) } },
	{ "setsockopt", { IS(1, SOL_TLS) } },
	{ "setsockopt", { IS(1, IPPROTO_TCP) } },
	{ "setsockopt", { IS(1, IPPROTO_IPV6), IS(2, IPV6_V6ONLY) } },
	{ "ioctl", { IS(1, FIONBIO) } },
	{ "ioctl", { IS(1, FIOCLEX) } },
	{ "ioctl", { IS(1, TCGETS) } },
#ifdef TCGETS2
	{ "ioctl", { IS(1, TCGETS2) } },
#endif
	{ "openat", { HAS(2, O_ACCMODE | O_CREAT | O_TRUNC, O_RDONLY) } },
#ifdef __s390__
	/* On s390 the flags of clone() come second, and the C library passes socket arguments in memory. */
	{ "clone", { HAS(1, CLONE_THREAD, CLONE_THREAD) } },
	{ "socketcall", { IS(0, SYS_SOCKET) } },
	{ "socketcall", { IS(0, SYS_SETSOCKOPT) } },
#else
	{ "clone", { HAS(0, CLONE_THREAD, CLONE_THREAD) } },
#endif
	{ "prctl", { IS(0, PR_SET_NAME) } },
	{ "prlimit64", { IS(0, 0) } },
};

/* Allow only write modes here, because Landlock does not catch O_TRUNC with O_RDONLY. */
static const struct rule writing_rules[] = {
	{ "openat", { HAS(2, O_ACCMODE, O_WRONLY) } },
	{ "openat", { HAS(2, O_ACCMODE, O_RDWR) } },
};

/* The C library needs these for DNS and for sorting addresses, and libcurl to wait for it. */
static const struct rule resolving_rules[] = {
	{ "socket", { IS(0, AF_INET), TYPE_IS(SOCK_DGRAM), IS(2, 0) } },
	{ "socket", { IS(0, AF_INET6), TYPE_IS(SOCK_DGRAM), IS(2, 0) } },
	{ "socket", { IS(0, AF_NETLINK), TYPE_IS(SOCK_RAW), IS(2, NETLINK_ROUTE) } },
	{ "setsockopt", { IS(1, IPPROTO_IP), IS(2, IP_RECVERR) } },
	{ "setsockopt", { IS(1, IPPROTO_IPV6), IS(2, IPV6_RECVERR) } },
	{ "ioctl", { IS(1, FIONREAD) } },
	{ "sendmmsg" },
	{ "socketpair" },
	{ "pipe" },
};

static void (*report)(const char *line);

/* SIGSYS handler: report the refused system call, only once if its number is below 1024, and return ENOSYS. */
static void refused(int signal, siginfo_t *info, void *context)
{
	static atomic_bool reported[1024];
	mcontext_t *registers = &((ucontext_t *)context)->uc_mcontext;
	unsigned int call = (unsigned int)info->si_syscall;
	int err = errno;
	char line[128];

	(void)signal;
	if (call >= COUNT(reported) || !atomic_exchange(&reported[call], true)) {
		snprintf(line, sizeof(line), "the filter has refused system call %u: please report this", call);
		report(line);
	}
	errno = err;
#if defined(__x86_64__)
	registers->gregs[REG_RAX] = -ENOSYS;
#elif defined(__aarch64__)
	registers->regs[0] = -ENOSYS;
#else
	(void)registers;
	_exit(1);
#endif
}

static int add_calls(scmp_filter_ctx filter, uint32_t action, const char *const *names)
{
	int err = 0;

	for (; !err && *names; names++)
		err = seccomp_rule_add(filter, action, seccomp_syscall_resolve_name(*names), 0);
	return err;
}

static int add_rules(scmp_filter_ctx filter, const struct rule *rule, size_t count)
{
	unsigned int n;
	int err = 0;

	for (; !err && count--; rule++) {
		for (n = 0; n < COUNT(rule->args) && rule->args[n].op; n++)
			;
		err = seccomp_rule_add_array(filter, SCMP_ACT_ALLOW, seccomp_syscall_resolve_name(rule->name), n,
					     rule->args);
	}
	return err;
}

static int limit_calls(const struct kt_sandbox *sandbox)
{
	const struct sigaction action = { .sa_sigaction = refused, .sa_flags = SA_SIGINFO };
	/* abort() has to signal this process. */
	const struct rule own_signals = { "tgkill", { IS(0, (uint32_t)getpid()) } };
	scmp_filter_ctx filter;
	int err;

	if (prctl(PR_GET_SECCOMP) < 0)
		return -EOPNOTSUPP;
	report = sandbox->report;
	if (sigaction(SIGSYS, &action, NULL))
		return -errno;
	filter = seccomp_init(sandbox->resolves ? SCMP_ACT_ERRNO(ENOSYS) : SCMP_ACT_TRAP);
	if (!filter)
		return -ENOMEM;
	err = seccomp_attr_set(filter, SCMP_FLTATR_ACT_BADARCH, SCMP_ACT_KILL_PROCESS) ?:
	      add_rules(filter, common_rules, COUNT(common_rules)) ?: add_rules(filter, &own_signals, 1) ?:
	      add_calls(filter, SCMP_ACT_ALLOW, common_calls);
	if (!err && sandbox->resolves)
		err = add_rules(filter, resolving_rules, COUNT(resolving_rules));
	else if (!err)
		err = add_calls(filter, SCMP_ACT_ERRNO(ENOSYS), absent_calls);
	if (!err && sandbox->writes)
		err = add_rules(filter, writing_rules, COUNT(writing_rules)) ?:
		      add_calls(filter, SCMP_ACT_ALLOW, writing_calls);
	if (!err)
		err = seccomp_load(filter);
	seccomp_release(filter);
	return err;
}

void kt_sandbox_prepare(void)
{
	scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ALLOW);

	if (filter && !add_calls(filter, SCMP_ACT_ERRNO(ENOSYS), absent_calls))
		seccomp_load(filter);
	seccomp_release(filter);
}

int kt_sandbox_enter(struct kt_sandbox *sandbox)
{
	int files, calls, err = kt_sandbox_keep(sandbox->capabilities);

	if (err)
		return err;
	files = limit_writes(sandbox->writes);
	if (files && files != -EOPNOTSUPP)
		return files;
	calls = limit_calls(sandbox);
	if (calls && calls != -EOPNOTSUPP)
		return calls;
	if (calls)
		sandbox->lacks = files ? "this kernel has neither seccomp nor Landlock: the daemon is not confined" :
				 "this kernel has no seccomp: the daemon may make any system call";
	else if (files && sandbox->writes)
		sandbox->lacks = "this kernel has no Landlock: the daemon may write outside its directory";
	return 0;
}
