// SPDX-License-Identifier: GPL-2.0-or-later
/* The user-mode kernel's command line and its start; see uml.h. */
#include <argz.h>
#include <err.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/personality.h>
#include <sys/resource.h>
#include <unistd.h>

#include "kbroker.h"
#include "kbroker-serve/base/confine.h"
#include "kbroker-serve/base/process.h"
#include "uml.h"

#define CONNECTIONS_MAX	16384
#define RESERVE_MAX	256

/*
 * Clients must leave the kernel its own descriptors, and one for each program, or fork() fails in
 * the guest. Each port, each kind of outgoing connection, and the connections from known nodes have
 * a reserve beyond the limit. Strangers can take half of the spares.
 */
static void limit_connections(struct ks_frame *line, const struct ks_plan *plan,
			      const struct ks_forwards *served)
{
	int ports = served->count, for_port = ports <= 8 ? 8 : 2, for_programs, for_nodes, spares;
	rlim_t kept = 56 + 8 * plan->nodes;
	struct rlimit files;

	getrlimit(RLIMIT_NOFILE, &files);
	for_programs = MIN(files.rlim_max / 32, RESERVE_MAX);
	for_nodes = plan->cluster.host ? for_programs : for_port;
	spares = plan->cluster.host ? 2 * for_nodes : 0;
	if (plan->cluster.host)
		kept += for_nodes;
	if (ks_plan_connects(plan))
		kept += for_programs + for_nodes + spares;
	for (const struct ks_forward *each = served->list; each < served->list + ports; each++)
		kept += 1 + (ks_port_audience(plan, each->port) == KS_PEERS ? for_nodes : for_port);
	ks_word(line, "hostsock.port_reserve=%d", for_port);
	ks_word(line, "hostsock.stranger_reserve=%d", for_nodes);
	ks_word(line, "hostsock.node_reserve=%d", for_nodes);
	ks_word(line, "hostsock.node_spares=%d", spares);
	ks_word(line, "hostsock.program_reserve=%d", for_programs);
	ks_word(line, "hostsock.max_connections=%d",
		files.rlim_max > kept ? (int)MIN(files.rlim_max - kept, CONNECTIONS_MAX) : 0);
}

/* tools/vm/uml/patches/disk.patch describes the letters 'v' and 'f', and the parameters. */
static void add_disk(const struct ks_disk *disk, struct ks_frame *line)
{
	struct ks_frame direct = { 0 };

	/* "kbroker selftest" recognizes a temporary disk by its serial number. */
	if (disk->plan->temporary)
		ks_word(line, "ubd1cdv=/proc/self/fd/%d,,kbroker-temp", disk->fd);
	else
		ks_word(line, "ubd1cdf=/proc/self/fd/%d", disk->fd);
	for (size_t i = 0; i < disk->direct_count; i++)
		ks_word(&direct, "%d", disk->direct[i]);
	if (disk->direct_count) {
		argz_stringify(direct.body, direct.len, ',');
		ks_word(line, "ubd.direct=%s", direct.body);
	}
	free(direct.body);
	if (disk->barrier >= 0)
		ks_word(line, "ubd.barrier=%d", disk->barrier);
	if (disk->punches_at_once)
		ks_word(line, "ubd.punch_kb=0");
}

static bool has_crc_instructions(void)
{
#ifdef __x86_64__
	return __builtin_cpu_supports("sse4.2") && __builtin_cpu_supports("pclmul");
#else
	return false;
#endif
}

static char **command_line(const struct ks_boot *boot, const struct ks_forwards *served)
{
	static const char *const fixed[] = {
		"kbroker-kernel", "nofiles", "seccomp=on", "con=null", "con0=fd:0,fd:1",
		"root=/dev/ubda", "hostsock.node_program=kbrokerd",
		/* This shortens the boot. */
		"lpj=5000000",
	};
	struct ks_frame line = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(fixed); i++)
		ks_word(&line, "%s", fixed[i]);
	ks_word(&line, "mem=%" PRId64, boot->plan->memory);
	/* The letters mean read-only, without a further lock, and without a COW header. */
	ks_word(&line, "ubd0rcd=/proc/self/fd/%d", boot->files.root);
	add_disk(boot->disk, &line);
	ks_word(&line, "vec0:transport=fd,fd=%d,gro=1,depth=16", boot->card);
	ks_word(&line, "hostsock.dialer=%d", boot->dialer);
	limit_connections(&line, boot->plan, served);
	if (!has_crc_instructions())
		ks_word(&line, "crc32.table=1");
	for (char **word = ks_words(&boot->arguments); *word; word++)
		ks_word(&line, "%s", *word);
	return ks_words(&line);
}

void ks_uml_run(const struct ks_boot *boot, const struct ks_forwards *served)
{
	const struct ks_boot_files *files = &boot->files;
	const struct ks_disk *disk = boot->disk;
	char **argv = command_line(boot, served);
	int kept[7 + KS_DIRECT_MAX + KS_FORWARDS_MAX] = {
		files->kernel, files->root, boot->card, boot->lock, disk->fd, disk->barrier,
		boot->dialer,
	};
	size_t count = 7;

	for (size_t i = 0; i < disk->direct_count; i++)
		kept[count++] = disk->direct[i];
	for (size_t i = 0; i < served->count; i++)
		kept[count++] = served->list[i].fd;
	ks_detach(boot->console, kept, count);
	/* It has a socket for each of its programs and connections. */
	ks_raise_file_limit();
	/* A random gap before its heap costs it memory. Containers refuse this call. */
	personality(ADDR_NO_RANDOMIZE);
	ks_unblock_signals();
	ks_confine_kernel(boot->plan, files->kernel);
	fexecve(files->kernel, argv, (char *[]){ "HOME=/", NULL });
	err(1, "cannot run the kernel");
}
