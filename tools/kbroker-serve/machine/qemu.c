// SPDX-License-Identifier: GPL-2.0-or-later
/* QEMU's command line and its start; see qemu.h. */
#include <argz.h>
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "common/text.h"
#include "gate.h"
#include "kbroker.h"
#include "kbroker-serve/base/confine.h"
#include "kbroker-serve/base/process.h"
#include "memory.h"
#include "qemu.h"

#define ACCEL_VARIABLE	"KBROKER_ACCEL"
/* Each share is a device, and a board has about 30 slots. */
#define SHARES_MAX	24

/**
 * struct board - the machine for one architecture
 * @arch: its name in QEMU and in uname()
 * @package: Debian's package with its QEMU
 * @machine: QEMU's machine
 * @cpu: the processor to emulate
 * @bus: the suffix of its virtio devices
 * @arguments: its words for the kernel
 */
static const struct board {
	const char *arch;
	const char *package;
	const char *machine;
	const char *cpu;
	const char *bus;
	const char *arguments;
} boards[] = {
	/* This processor has CRC and AES, and none of the extensions that are slow to emulate. */
	{ "aarch64", "qemu-system-arm", "virt,gic-version=max,acpi=off", "cortex-a53", "device",
	  "console=ttyAMA0 swiotlb=noforce" },
	/* CMPXCHG16B corrupts the flags in QEMU 7. */
	{ "x86_64", "qemu-system-x86", "pc", "max,cx16=off", "pci",
	  "console=ttyS0 tsc=reliable no_timer_check" },
	{ "s390x", "qemu-system-misc", "s390-ccw-virtio", "max", "ccw", "" },
};

static const struct board *board_of(const struct ks_boot_files *files)
{
	for (size_t i = 0; i < ARRAY_SIZE(boards); i++)
		if (!strcmp(boards[i].arch, files->arch))
			return &boards[i];
	abort();
}

/* ---- the program ---- */

static char *program_in(const char *dir, const char *arch)
{
	char *path = kb_asprintf("%s/qemu-system-%s", dir, arch);
	char *real = access(path, X_OK) ? NULL : realpath(path, NULL);

	free(path);
	return real;
}

static char *program_in_path(const char *arch)
{
	char *dirs = kb_asprintf("%s:/usr/bin", getenv("PATH") ?: ""), *rest = dirs, *found = NULL;

	while (rest && !found)
		found = program_in(strsep(&rest, ":"), arch);
	free(dirs);
	return found;
}

/* Returns why KVM cannot run a guest of @arch, or NULL. errno tells of /dev/kvm. */
static const char *kvm_obstacle(const char *arch)
{
	struct utsname host;
	int fd;

	errno = 0;
	if (uname(&host) || strcmp(host.machine, arch))
		return "the guest is for another processor";
	fd = open("/dev/kvm", O_RDWR | O_CLOEXEC);
	if (fd < 0)
		return strerror(errno);
	close(fd);
	return NULL;
}

static int choose_accelerator(struct ks_qemu *qemu, const char *arch, struct ks_plan *plan)
{
	const char *wanted = kt_trim(kb_strdup(getenv(ACCEL_VARIABLE) ?: ""), KT_SPACES), *obstacle;

	plan->machine = KS_EMULATED;
	if (!strcasecmp(wanted, "tcg"))
		return KB_OK;
	if (*wanted && strcasecmp(wanted, "kvm"))
		return kb_usage(ACCEL_VARIABLE " must be kvm or tcg, not '%s'", wanted);
	obstacle = kvm_obstacle(arch);
	if (obstacle && *wanted)
		return kb_fail(ENODEV, "unset " ACCEL_VARIABLE " to allow emulation",
			       "cannot use /dev/kvm: %s", obstacle);
	if (!obstacle)
		plan->machine = KS_KVM;
	else if (errno == EACCES)
		kb_remark("/dev/kvm would be faster than emulation, but this user cannot open it");
	qemu->tries_kvm = !obstacle && !*wanted;
	return KB_OK;
}

int ks_qemu_find(struct ks_qemu *qemu, const struct ks_boot_files *files, struct ks_plan *plan)
{
	if (kb_opt_nth("share", SHARES_MAX))
		return kb_usage("a virtual machine accepts --share at most %d times; %s", SHARES_MAX,
				"share a common parent directory instead");
	qemu->path = program_in(files->dir, files->arch);
	/* package/start.c explains this name. */
	if (qemu->path)
		qemu->loader = kb_asprintf("%s/kbroker-serve", files->dir);
	else
		qemu->path = program_in_path(files->arch);
	if (!qemu->path)
		return kb_fail(ENOENT, kb_asprintf("install QEMU; on Debian, the package is %s",
						   board_of(files)->package),
			       "qemu-system-%s is missing", files->arch);
	return choose_accelerator(qemu, files->arch, plan);
}

/* ---- its command line ---- */

/**
 * struct line - a command line, whose memory the exec frees
 * @words: its words
 * @board: the machine
 * @devices: the number of its devices
 */
struct line {
	struct ks_frame words;
	const struct board *board;
	int devices;
};

static void add(struct line *line, const char *option, const char *value)
{
	ks_word(&line->words, "%s", option);
	if (value)
		ks_word(&line->words, "%s", value);
}

static char *path_of(int fd)
{
	return kb_asprintf("/proc/self/fd/%d", fd);
}

static void add_device(struct line *line, const char *type, const char *options)
{
	const char *bus = line->board->bus, *place = "";

	/* QEMU would fill these slots from the end, and so swap the disks. */
	if (!strcmp(bus, "device"))
		place = kb_asprintf(",bus=virtio-mmio-bus.%d", line->devices++);
	else if (!strcmp(bus, "pci"))
		place = ",romfile=";
	add(line, "-device", kb_asprintf("virtio-%s-%s%s%s", type, bus, place, options));
}

static void add_processor(struct line *line, const struct ks_plan *plan)
{
	bool kvm = plan->machine == KS_KVM;

	add(line, "-machine", line->board->machine);
	add(line, "-accel", kvm ? "kvm" : kb_asprintf("tcg,tb-size=%d", KS_TRANSLATIONS_MIB));
	add(line, "-cpu", kvm ? "host" : line->board->cpu);
	add(line, "-m", kb_asprintf("%" PRId64 "M", plan->memory >> 20));
}

static void add_kernel(struct line *line, const struct ks_boot *boot)
{
	struct ks_frame words = boot->arguments;

	ks_word(&words, "%s root=/dev/vda", line->board->arguments);
	/*
	 * Process 1 gets "machine" as a variable. An emulated processor does not speculate. With
	 * fixed addresses, as in the user-mode kernel, QEMU translates each program only once.
	 */
	ks_word(&words, boot->plan->machine == KS_KVM ?
		"machine=kvm" : "machine=emulated mitigations=off norandmaps");
	argz_stringify(words.body, words.len, ' ');
	add(line, "-kernel", path_of(boot->files.kernel));
	if (boot->files.initrd >= 0)
		add(line, "-initrd", path_of(boot->files.initrd));
	add(line, "-append", words.body);
}

static void add_disks(struct line *line, const struct ks_boot *boot, int nbd)
{
	add(line, "-blockdev", kb_asprintf("file,node-name=root,read-only=on,locking=off,%s=%s",
					   "filename", path_of(boot->files.root)));
	add_device(line, "blk", ",drive=root");
	add(line, "-blockdev",
	    kb_asprintf("nbd,node-name=data,discard=unmap,server.type=fd,server.str=%d", nbd));
	/*
	 * A write fails only when the disk's process has ended, and the guest must not go on then.
	 * "kbroker selftest" recognizes a temporary disk by its serial number.
	 */
	add_device(line, "blk", boot->plan->temporary ?
		   ",drive=data,werror=stop,write-cache=off,serial=kbroker-temp" :
		   ",drive=data,werror=stop,write-cache=on");
}

/* guest/root.c mounts it by its @tag. */
static void add_directory(struct line *line, const char *tag, const char *path, bool writable)
{
	char *escaped = kb_realloc(NULL, 2 * strlen(path) + 1), *to = escaped;

	do {
		if (*path == ',')
			*to++ = ',';
		*to++ = *path;
	} while (*path++);
	add(line, "-fsdev",
	    kb_asprintf("local,id=%s,security_model=none,multidevs=remap,readonly=%s,path=%s", tag,
			writable ? "off" : "on", escaped));
	add_device(line, "9p", kb_asprintf(",fsdev=%s,mount_tag=%s", tag, tag));
}

static char **command_line(const struct ks_qemu *qemu, const struct ks_boot *boot, int nbd)
{
	struct line line = { .board = board_of(&boot->files) };
	const struct ks_plan *plan = boot->plan;

	if (qemu->loader) {
		add(&line, qemu->loader, "--inhibit-cache");
		add(&line, "--library-path", "$ORIGIN");
	}
	add(&line, qemu->path, NULL);
	add(&line, "-no-user-config", NULL);
	add(&line, "-nodefaults", NULL);
	add(&line, "-no-reboot", NULL);
	add(&line, "-name", "kbroker,process=kbroker-qemu");
	add(&line, "-display", "none");
	add(&line, "-serial", "stdio");
	add_processor(&line, plan);
	add_kernel(&line, boot);
	add_disks(&line, boot, nbd);
	add(&line, "-netdev", kb_asprintf("socket,id=card,fd=%d", boot->card));
	add_device(&line, "net", kb_asprintf(",netdev=card,host_mtu=%d", KS_MTU));
	add_device(&line, "rng", "");
	if (plan->host_files)
		add_directory(&line, "host", "/", false);
	for (size_t i = 0; plan->shares[i]; i++)
		add_directory(&line, kb_asprintf("share%zu", i), plan->shares[i], true);
	return ks_words(&line.words);
}

/* ---- its start ---- */

/* Returns the files and directories that QEMU reads as it starts. They need not all exist. */
static char **own_files(const struct ks_qemu *qemu, const struct ks_boot_files *files)
{
	static const char *const system[] = {
		"/usr", "/lib", "/lib64", "/etc/ld.so.cache", "/nix/store",
	};
	static const char *const installed[] = { "lib", "lib64", "share/qemu" };
	char *bin = dirname(kb_strdup(qemu->path));
	struct ks_frame list = { 0 };

	ks_word(&list, "%s", path_of(files->kernel));
	ks_word(&list, "%s", path_of(files->root));
	ks_word(&list, "%s", path_of(files->initrd));
	ks_word(&list, "%s", qemu->loader ? bin : qemu->path);
	for (size_t i = 0; !qemu->loader && i < ARRAY_SIZE(system); i++)
		ks_word(&list, "%s", system[i]);
	for (size_t i = 0; !qemu->loader && i < ARRAY_SIZE(installed); i++)
		ks_word(&list, "%s/../%s", bin, installed[i]);
	return ks_words(&list);
}

void ks_qemu_run(const struct ks_qemu *qemu, const struct ks_boot *boot, int nbd, int launcher)
{
	const struct ks_boot_files *files = &boot->files;
	int kept[] = {
		files->kernel, files->root, files->initrd, boot->card, boot->lock, nbd, launcher
	};
	char **argv = command_line(qemu, boot, nbd);

	ks_detach(boot->console, kept, ARRAY_SIZE(kept));
	/* It has a descriptor for each shared file that is open inside. */
	ks_raise_file_limit();
	ks_unblock_signals();
	ks_gate_send(launcher, ks_confine_qemu(boot->plan, own_files(qemu, files)));
	execve(argv[0], argv, (char *[]){ "HOME=/", NULL });
	err(1, "cannot run %s", argv[0]);
}
