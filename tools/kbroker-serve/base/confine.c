// SPDX-License-Identifier: GPL-2.0-or-later
/* seccomp and Landlock for the machine's processes; see confine.h. */
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <linux/fs.h>
#include <linux/landlock.h>
#include <netinet/tcp.h>
#include <sched.h>
#include <seccomp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "common/sandbox.h"
#include "confine.h"
#include "kbroker.h"

#define NO_LANDLOCK "run the broker as a user of its own, or on a kernel with Landlock"

/* ---- files ---- */

#define READ		(LANDLOCK_ACCESS_FS_READ_FILE | LANDLOCK_ACCESS_FS_READ_DIR)
/* The headers of Linux 6.1 lack the later parts of Landlock. */
#define FS_ABI_1	((1ULL << 13) - 1)
#define FS_REFER	(1ULL << 13)
#define FS_TRUNCATE	(1ULL << 14)
#define SCOPE_SIGNAL	(1ULL << 1)

struct ruleset {
	uint64_t files;
	uint64_t network;
	uint64_t scoped;
};

/* Returns less than 1 without Landlock. */
static int landlock_abi(void)
{
	return syscall(SYS_landlock_create_ruleset, NULL, 0, LANDLOCK_CREATE_RULESET_VERSION);
}

static uint64_t all_rights(void)
{
	int abi = landlock_abi();

	return FS_ABI_1 | (abi >= 2 ? FS_REFER : 0) | (abi >= 3 ? FS_TRUNCATE : 0);
}

static int new_rules(void)
{
	struct ruleset set = { all_rights(), 0, landlock_abi() >= 6 ? SCOPE_SIGNAL : 0 };

	return syscall(SYS_landlock_create_ruleset, &set, sizeof(set), 0);
}

static void allow_file(int rules, int fd, uint64_t rights)
{
	struct landlock_path_beneath_attr rule = { rights, fd };

	if (syscall(SYS_landlock_add_rule, rules, LANDLOCK_RULE_PATH_BENEATH, &rule, 0))
		err(1, "cannot add a rule of Landlock");
}

static void allow_directory(int rules, const char *path, uint64_t rights)
{
	int fd = open(path, O_PATH | O_CLOEXEC);

	if (fd < 0)
		err(1, "cannot open %s", path);
	allow_file(rules, fd, rights);
	close(fd);
}

/* Does nothing if @path is missing. */
static void allow_if_present(int rules, const char *path, uint64_t rights)
{
	int fd = open(path, O_PATH | O_CLOEXEC);
	struct stat st;

	if (!fstat(fd, &st))
		allow_file(rules, fd,
			   rights & ~(S_ISDIR(st.st_mode) ? 0 : LANDLOCK_ACCESS_FS_READ_DIR));
	close(fd);
}

static void allow_shared_files(int rules, const struct ks_plan *plan)
{
	if (plan->host_files)
		allow_directory(rules, "/", READ);
	for (char **share = plan->shares; *share; share++)
		allow_directory(rules, *share, all_rights() & ~LANDLOCK_ACCESS_FS_EXECUTE);
}

static void enforce(int rules)
{
	if (syscall(SYS_landlock_restrict_self, rules, 0))
		err(1, "cannot use Landlock");
	close(rules);
}

/* ---- system calls ---- */

#define COMMON_CALLS \
	"brk mmap munmap mremap mprotect madvise futex rt_sigaction rt_sigprocmask rt_sigreturn " \
	"restart_syscall exit exit_group getpid gettid getrandom clock_gettime gettimeofday time " \
	"read readv write writev close fcntl poll ppoll recvfrom recvmsg recvmmsg shutdown"

#define NETWORK_CALLS "accept4 getsockname getpeername getsockopt setsockopt"
#define OUTBOUND_CALLS "bind connect stat fstat newfstatat statx lseek"

/* Each program of the guest is a process of the host, which the kernel starts and signals. */
#define KERNEL_CALLS \
	"execveat wait4 kill tgkill rt_tgsigqueueinfo rt_sigsuspend rt_sigpending sigaltstack " \
	"prctl arch_prctl seccomp set_tid_address set_robust_list rseq uname getuid getppid " \
	"getrlimit setrlimit sched_yield clock_nanosleep nanosleep timer_create timer_settime " \
	"signalfd4 eventfd2 epoll_create epoll_create1 epoll_ctl epoll_wait epoll_pwait dup dup2 " \
	"close_range memfd_create lseek pread64 pwrite64 preadv pwritev fsync fdatasync " \
	"fallocate fadvise64 preadv2 sync_file_range stat fstat newfstatat"

#define THREAD_CALLS "set_robust_list rseq clock_nanosleep nanosleep"
#define DISK_CALLS "pread64 pwrite64 fdatasync fallocate fadvise64 lseek fstatfs"

#define QEMU_CALLS \
	"execve arch_prctl set_tid_address sigaltstack rt_sigtimedwait rt_sigpending sigreturn " \
	"uname sysinfo getuid geteuid getgid getegid getrlimit getrusage clock_getres membarrier " \
	"sched_getaffinity sched_yield signalfd4 eventfd2 pipe2 epoll_create1 epoll_ctl " \
	"epoll_wait epoll_pwait dup dup2 dup3 memfd_create lseek pread64 preadv stat fstat " \
	"newfstatat fstatfs getsockname getpeername getsockopt"
/* QEMU's server of 9p needs these beside the user-mode kernel's calls for a share. */
#define QEMU_WRITING_CALLS "pwrite64 pwritev fsync fdatasync fchownat"

#define READING_CALLS "lstat statx statfs access faccessat readlink readlinkat getdents64"
#define WRITING_CALLS \
	"openat mkdir mkdirat rmdir unlink unlinkat rename renameat renameat2 link linkat " \
	"symlink symlinkat mknodat truncate ftruncate chmod fchmod fchmodat chown fchown utimensat"

#define IS(arg, value)		SCMP_CMP(arg, SCMP_CMP_MASKED_EQ, UINT32_MAX, value)
#define LACKS(arg, flags)	SCMP_CMP(arg, SCMP_CMP_MASKED_EQ, flags, 0)
#define HAS(arg, flags)		SCMP_CMP(arg, SCMP_CMP_MASKED_EQ, flags, flags)

/* The ioctls of KVM have this type. */
#define KVM_IOCTL		SCMP_A1(SCMP_CMP_MASKED_EQ, 0xff00, 0xae00)
#ifdef __s390__
#define CLONE_FLAGS		1
#else
#define CLONE_FLAGS		0
#endif

static void check(int result)
{
	if (result)
		errx(1, "cannot confine this process: %s", strerror(-result));
}

static void add_rules(scmp_filter_ctx filter, uint32_t action, const char *names)
{
	char *copy = kb_strdup(names), *rest = copy, *name;

	while ((name = strsep(&rest, " ")))
		check(seccomp_rule_add(filter, action, seccomp_syscall_resolve_name(name), 0));
	free(copy);
}

static void allow(scmp_filter_ctx filter, const char *names)
{
	add_rules(filter, SCMP_ACT_ALLOW, names);
}

static void allow_if(scmp_filter_ctx filter, int call, struct scmp_arg_cmp condition)
{
	check(seccomp_rule_add_array(filter, SCMP_ACT_ALLOW, call, 1, &condition));
}

static void allow_reading(scmp_filter_ctx filter)
{
	allow_if(filter, SCMP_SYS(openat), LACKS(2, O_ACCMODE | O_CREAT | O_TRUNC));
}

/* A thread cannot outlive its process, as a child could. */
static void allow_threads(scmp_filter_ctx filter)
{
	allow(filter, THREAD_CALLS);
	allow_if(filter, SCMP_SYS(clone), HAS(CLONE_FLAGS, CLONE_THREAD));
}

/*
 * The kernel accepts clients on the sockets that it inherits, and gets connecting sockets from the
 * network's process. It cannot make a TCP socket, bind or connect one, or make one listen, so even
 * a socket whose connection has failed leads nowhere else.
 */
static void allow_serving(scmp_filter_ctx filter)
{
	static const struct {
		int call;
		int level;
		int name;
	} options[] = {
		{ SCMP_SYS(getsockopt), SOL_SOCKET, SO_ERROR },
		{ SCMP_SYS(setsockopt), SOL_SOCKET, SO_KEEPALIVE },
		{ SCMP_SYS(setsockopt), SOL_SOCKET, SO_LINGER },
		{ SCMP_SYS(setsockopt), SOL_TCP, TCP_KEEPCNT },
		{ SCMP_SYS(setsockopt), SOL_TCP, TCP_KEEPIDLE },
		{ SCMP_SYS(setsockopt), SOL_TCP, TCP_KEEPINTVL },
		{ SCMP_SYS(setsockopt), SOL_TCP, TCP_USER_TIMEOUT },
	};

	allow(filter, "accept4");
	allow_if(filter, SCMP_SYS(sendmsg), LACKS(2, MSG_FASTOPEN));
	allow_if(filter, SCMP_SYS(sendmmsg), LACKS(3, MSG_FASTOPEN));
	for (size_t i = 0; i < ARRAY_SIZE(options); i++)
		check(seccomp_rule_add(filter, SCMP_ACT_ALLOW, options[i].call, 2,
				       IS(1, options[i].level), IS(2, options[i].name)));
}

/* The kernel traps the calls of its programs with a further filter, and that outranks an errno. */
static scmp_filter_ctx new_filter(void)
{
	scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ERRNO(EPERM));

	check(seccomp_attr_set(filter, SCMP_FLTATR_ACT_BADARCH, SCMP_ACT_ERRNO(EPERM)));
	check(seccomp_attr_set(filter, SCMP_FLTATR_CTL_OPTIMIZE, 2));
	check(seccomp_rule_add(filter, SCMP_ACT_ERRNO(ENOSYS), SCMP_SYS(clone3), 0));
	allow(filter, COMMON_CALLS);
	/* That flag would connect a socket. */
	allow_if(filter, SCMP_SYS(sendto), LACKS(3, MSG_FASTOPEN));
	return filter;
}

/* ---- the processes ---- */

/* Root may share a directory that belongs to somebody else. */
static void drop_capabilities(const struct ks_plan *plan)
{
	check(kt_sandbox_keep(plan->host_files || *plan->shares ? KT_CAP(DAC_OVERRIDE) : 0));
}

void ks_confine_kernel(const struct ks_plan *plan, int program)
{
	scmp_filter_ctx filter = new_filter();
	int rules;

	drop_capabilities(plan);
	if (landlock_abi() > 0) {
		rules = new_rules();
		allow_file(rules, program,
			   LANDLOCK_ACCESS_FS_EXECUTE | LANDLOCK_ACCESS_FS_READ_FILE);
		allow_shared_files(rules, plan);
		enforce(rules);
	}
	allow(filter, KERNEL_CALLS);
	allow_serving(filter);
	/* This only reads the counters of its own sockets, which show a peer's closed window. */
	if (plan->cluster.host && plan->outbound)
		check(seccomp_rule_add(filter, SCMP_ACT_ALLOW, SCMP_SYS(getsockopt), 2,
				       IS(1, SOL_TCP), IS(2, TCP_INFO)));
	allow_if(filter, SCMP_SYS(clone), LACKS(0, CLONE_NEWUSER));
	allow_if(filter, SCMP_SYS(prlimit64), IS(0, 0));
	/* One of a pair of datagram sockets could send to any other. */
	allow_if(filter, SCMP_SYS(socketpair), IS(1, SOCK_STREAM));
	if (plan->host_files || *plan->shares)
		allow(filter, READING_CALLS);
	if (*plan->shares)
		allow(filter, WRITING_CALLS " flock pwritev2");
	else if (plan->host_files)
		allow_reading(filter);
	check(seccomp_load(filter));
}

/* The gate takes back those calls of QEMU's filter that the options do not need. */
static int load_gate(const struct ks_plan *plan)
{
	scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ALLOW);

	if (seccomp_rule_add(filter, SCMP_ACT_NOTIFY, SCMP_SYS(execve), 0))
		return -1;
	if (!*plan->shares && !plan->host_files)
		add_rules(filter, SCMP_ACT_NOTIFY, "openat " READING_CALLS);
	else if (!*plan->shares)
		check(seccomp_rule_add(filter, SCMP_ACT_NOTIFY, SCMP_SYS(openat), 1,
				       HAS(2, O_RDWR)));
	/* This fails if a container's filter has a listener already. */
	return seccomp_load(filter) ? -1 : seccomp_notify_fd(filter);
}

static void limit_qemu_files(const struct ks_plan *plan, char **own_files)
{
	int rules = new_rules();

	for (; *own_files; own_files++)
		allow_if_present(rules, *own_files, READ | LANDLOCK_ACCESS_FS_EXECUTE);
	if (plan->machine == KS_KVM)
		allow_if_present(rules, "/dev/kvm", READ | LANDLOCK_ACCESS_FS_WRITE_FILE);
	allow_shared_files(rules, plan);
	enforce(rules);
}

int ks_confine_qemu(const struct ks_plan *plan, char **own_files)
{
	scmp_filter_ctx filter = new_filter();
	int gate;

	drop_capabilities(plan);
	if (landlock_abi() > 0)
		limit_qemu_files(plan, own_files);
	allow(filter, QEMU_CALLS " " READING_CALLS);
	allow_threads(filter);
	allow_if(filter, SCMP_SYS(sendmsg), LACKS(2, MSG_FASTOPEN));
	allow_if(filter, SCMP_SYS(tgkill), IS(0, getpid()));
	allow_if(filter, SCMP_SYS(prlimit64), IS(0, 0));
	allow_if(filter, SCMP_SYS(prctl), IS(0, PR_SET_NAME));
	allow_if(filter, SCMP_SYS(prctl), IS(0, PR_SET_TIMERSLACK));
	/* Shared files have no extended attributes, as with the user-mode kernel. */
	add_rules(filter, SCMP_ACT_ERRNO(EOPNOTSUPP), "lgetxattr llistxattr lsetxattr lremovexattr");
	if (*plan->shares)
		allow(filter, WRITING_CALLS " " QEMU_WRITING_CALLS);
	else if (plan->machine == KS_KVM)
		allow_if(filter, SCMP_SYS(openat), LACKS(2, O_WRONLY | O_CREAT | O_TRUNC));
	else
		allow_reading(filter);
	if (plan->machine == KS_KVM)
		allow_if(filter, SCMP_SYS(ioctl), KVM_IOCTL);
	/* The server of 9p does not start if this fails with another error. */
	check(seccomp_rule_add(filter, SCMP_ACT_ERRNO(ENOTTY), SCMP_SYS(ioctl), 1,
			       IS(1, FS_IOC_GETVERSION)));
	gate = load_gate(plan);
	check(seccomp_load(filter));
	return gate;
}

void ks_confine_disk(void)
{
	scmp_filter_ctx filter = new_filter();

	check(kt_sandbox_keep(0));
	if (landlock_abi() > 0)
		enforce(new_rules());
	allow(filter, DISK_CALLS);
	allow_threads(filter);
	check(seccomp_load(filter));
	seccomp_release(filter);
}

void ks_confine_network(bool connects, int dialer)
{
	char *resolver = connects ? realpath("/etc/resolv.conf", NULL) : NULL;
	scmp_filter_ctx filter = new_filter();
	int rules;

	check(kt_sandbox_keep(0));
	if (landlock_abi() > 0) {
		rules = new_rules();
		/* That file is replaced when the host changes its network. */
		if (connects)
			allow_directory(rules, resolver ? dirname(resolver) : "/etc", READ);
		enforce(rules);
	}
	allow(filter, NETWORK_CALLS);
	allow_if(filter, SCMP_SYS(ioctl), IS(1, FIONREAD));
	if (connects) {
		allow(filter, OUTBOUND_CALLS);
		allow_if(filter, SCMP_SYS(socket), IS(0, AF_INET));
		allow_reading(filter);
	}
	if (dialer >= 0)
		check(seccomp_rule_add(filter, SCMP_ACT_ALLOW, SCMP_SYS(sendmsg), 2, IS(0, dialer),
				       LACKS(2, MSG_FASTOPEN)));
	check(seccomp_load(filter));
	seccomp_release(filter);
	free(resolver);
}

void ks_confine_probes(void)
{
	scmp_filter_ctx filter = new_filter();

	check(kt_sandbox_keep(0));
	if (landlock_abi() > 0)
		enforce(new_rules());
	allow(filter, "accept4 epoll_ctl epoll_wait epoll_pwait");
	allow_if(filter, SCMP_SYS(sendmsg), LACKS(2, MSG_FASTOPEN));
	check(seccomp_load(filter));
	seccomp_release(filter);
}

#define TO_ALLOW	"allow it in the container's seccomp profile, or in the service's " \
			"SystemCallFilter="
#define TO_NATIVE	"use the image or package for this machine's own processor, on a " \
			"kernel with CONFIG_SECCOMP_FILTER"

int ks_confine_check(const struct ks_plan *plan)
{
	/* A kernel that has filters finds fault with the missing one. */
	int refusal = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, 0, NULL) ? errno : 0;
	bool has_filters = prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, NULL) && errno == EFAULT;

	/* libseccomp falls back on prctl(), but the user-mode kernel does not. */
	if (refusal == EFAULT || (has_filters && plan->machine != KS_USER_MODE))
		return KB_OK;
	if (has_filters || (refusal != ENOSYS && refusal != EINVAL))
		return kb_fail(refusal, TO_ALLOW,
			       "the host blocks the seccomp system call (%s), %s",
			       strerror(refusal), "which the broker needs");
	return kb_fail(ENOSYS, TO_NATIVE, "this system has no seccomp, which the broker needs; %s",
		       "emulators of x86-64 programs lack it, as in Docker on Apple silicon");
}

void ks_confine_warn(const struct ks_plan *plan)
{
	if (*plan->shares && landlock_abi() <= 0)
		kb_warn_hint(NO_LANDLOCK, "the host has no Landlock, so with --share, %s",
			     "a program inside can change all of your files");
}

void ks_confine_warn_ungated(void)
{
	if (landlock_abi() <= 0)
		kb_warn_hint(NO_LANDLOCK,
			     "the host has neither Landlock nor seccomp notifications, so %s",
			     "QEMU can open all of your files");
}
