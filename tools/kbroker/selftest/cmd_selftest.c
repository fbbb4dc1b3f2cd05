// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker selftest": its options, what it needs, and its verdict. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "base/version.h"
#include "broker/config_file.h"
#include "broker/modprobe.h"
#include "cli/json.h"
#include "cluster/setup.h"
#include "kernel/device.h"
#include "kernel/nl.h"
#include "selftest/selftest.h"

#define TIMEOUT_MS	120000
/* Far more than the test writes: it must not fill the disk of a broker that runs. */
#define SPACE_BYTES	(256u << 20)

static const struct kb_opt selftest_opts[] = {
	{ "dir", 'd', "DIR", "test the file system of this directory (default: that of the broker's logs)" },
	{ "timeout", 0, "MS", "how long each step may take (default: 2m)" },
	{ "keep", 0, NULL, "keep the test's directory if a step fails" },
	{ 0 }
};

static struct {
	struct utsname kernel;
	bool tested;
	char module[64];
} machine;

/* A broker's first start needs an empty directory, so the test prefers the one above, on the same file system. */
static char *spare_if_new(char *dir)
{
	char *above = kb_asprintf("%s/..", dir), *real = realpath(above, NULL), id[16];
	struct stat inner, outer;
	bool spare;

	kb_read_key(dir, "meta.properties", "node.id", id, sizeof(id));
	spare = !id[0] && real && !stat(dir, &inner) && !stat(real, &outer) && inner.st_dev == outer.st_dev;
	free(above);
	free(spare ? dir : real);
	return spare ? real : dir;
}

/* Where the broker's logs are or would be, or the nearest directory above that exists; to be freed */
static char *default_dir(void)
{
	struct kb_running running;
	char *dir = running.dir, *real;

	kb_running_get(kb_broker_name(), &running);
	if (!dir[0])
		kb_server_file_get(KB_SERVICE_FILE, "log.dirs", dir, sizeof(running.dir));
	if (!dir[0])
		kb_server_file_get(KB_SERVICE_FILE, "log.dir", dir, sizeof(running.dir));
	if (dir[0] != '/')
		strcpy(dir, "/var/lib/kbroker");
	real = realpath(dir, NULL);
	if (real)
		return spare_if_new(real);
	while (!(real = realpath(dir, NULL)) && strrchr(dir, '/') > dir)
		*strrchr(dir, '/') = '\0';
	return real ?: kb_strdup("/");
}

static int find_dir(struct kb_test *test)
{
	static const char hint[] = "give another directory with --dir";
	const char *given = kb_opt_get("dir");
	char have[16], need[16];
	struct statvfs fs;
	struct stat st;
	int err;

	test->parent = given ? realpath(given, NULL) : default_dir();
	if (!test->parent || stat(test->parent, &st) || statvfs(test->parent, &fs))
		err = errno;
	else
		err = !S_ISDIR(st.st_mode) ? ENOTDIR : fs.f_flag & ST_RDONLY ? EROFS : 0;
	if (err)
		return kb_fail(err, hint, "cannot use directory %s: %s", given ?: test->parent, strerror(err));
	/* Some file systems have no size. */
	if (fs.f_blocks && (uint64_t)fs.f_bavail * fs.f_frsize < SPACE_BYTES)
		return kb_fail(ENOSPC, "free some space, or give another directory with --dir",
			       "the test needs %s of free space, but %s has %s", kb_human_bytes(SPACE_BYTES, need),
			       test->parent, kb_human_bytes((uint64_t)fs.f_bavail * fs.f_frsize, have));
	return KB_OK;
}

static int check_module(void)
{
	struct kb_nl nl;

	if (!kb_module_loaded())
		return kb_fail(ENOENT,
			       "'modprobe kbroker' loads it; if that fails, 'kbroker report' collects the reasons",
			       "the kbroker module is not loaded");
	if (kb_nl_open(&nl))
		return KB_REFUSED;
	kb_nl_close(&nl);
	return KB_OK;
}

static void describe_machine(const struct kb_test *test)
{
	unsigned int major = 0, minor = 0;
	char series[32];

	uname(&machine.kernel);
	sscanf(machine.kernel.release, "%u.%u", &major, &minor);
	snprintf(series, sizeof(series), " %u.%u ", major, minor);
	machine.tested = strstr(" " KBR_TESTED_KERNELS " ", series);
	kb_module_value("version", machine.module, sizeof(machine.module));
	kb_fit_examine(test->fs, test->parent);
	if (kb.json)
		return;
	kb_field("linux", "%s; %s", machine.kernel.release, machine.tested ? "kbroker is tested on this series" :
		 "kbroker is not tested on this series, only on " KBR_TESTED_KERNELS);
	kb_field("architecture", "%s, pages of %ld KiB", machine.kernel.machine, sysconf(_SC_PAGESIZE) / 1024);
	kb_field("module", "%s", machine.module);
	kb_field("directory", "%s", test->parent);
	putchar('\n');
}

static void print_json(const struct kb_test *test, bool fit)
{
	struct kb_json js;
	size_t i;

	kb_json_init(&js, stdout, true);
	kb_json_object(&js, NULL);
	kb_json_string(&js, "kernel", machine.kernel.release);
	kb_json_bool(&js, "kernel_tested", machine.tested);
	kb_json_string(&js, "architecture", machine.kernel.machine);
	kb_json_s64(&js, "page_size", sysconf(_SC_PAGESIZE));
	kb_json_string(&js, "module", machine.module);
	kb_json_string(&js, "directory", test->parent);
	kb_json_string(&js, "file_system", test->fs->type);
	if (test->fs->fit == KB_FIT_UNKNOWN)
		kb_json_null(&js, "file_system_fit");
	else
		kb_json_bool(&js, "file_system_fit", test->fs->fit == KB_FIT);
	kb_json_string(&js, "file_system_remark", test->fs->remark);
	kb_json_string(&js, "file_system_advice", test->fs->advice);
	kb_json_array(&js, "steps");
	for (i = 0; i < test->result_count; i++) {
		const struct kb_test_result *result = &test->results[i];

		kb_json_object(&js, NULL);
		kb_json_string(&js, "step", result->step);
		kb_json_string(&js, "result", kb_test_word(result->status));
		kb_json_s64(&js, "ms", result->ms);
		kb_json_string(&js, "message", result->message);
		kb_json_object_end(&js);
	}
	kb_json_array_end(&js);
	kb_json_array(&js, "kernel_log");
	for (i = 0; i < test->log_count; i++)
		kb_json_string(&js, NULL, test->log[i]);
	kb_json_array_end(&js);
	kb_json_bool(&js, "fit", fit);
	kb_json_object_end(&js);
	kb_json_finish(&js);
}

static int conclude(const struct kb_test *test)
{
	const struct kb_test_result *failed = NULL;
	bool skipped = false;
	size_t i;

	for (i = 0; i < test->result_count; i++) {
		skipped |= test->results[i].status == KB_TEST_SKIPPED;
		if (!failed && test->results[i].status == KB_REFUSED)
			failed = &test->results[i];
	}
	kb_fit_conclude(test->fs);
	if (kb.json) {
		print_json(test, !failed && test->fs->fit != KB_UNFIT);
	} else {
		kb_field("file system", "%s; it %s", test->fs->type, test->fs->remark);
		if (test->fs->advice)
			kb_field("advice", "%s", test->fs->advice);
		for (i = 0; i < test->log_count; i++)
			kb_field("kernel log", "%s", test->log[i]);
		putchar('\n');
	}
	if (failed && test->interrupted)
		return kb_fail(EINTR, NULL, "interrupted in step %s", failed->step);
	if (failed)
		return kb_fail(0,
			       "if the cause is not obvious, run 'kbroker report' now, and send its file and this output to the maintainers",
			       "step %s failed: %s", failed->step, failed->message);
	if (test->fs->fit == KB_UNFIT)
		return kb_fail(0, test->fs->remedy,
			       "the kernel has passed, but %s (%s) is not suitable for a broker's logs: it %s",
			       test->parent, test->fs->type, test->fs->remark);
	if (!kb.json)
		printf("%s%s.\nThe test cannot show that the disk keeps what it has flushed when the power fails.\n",
		       test->fs->fit == KB_FIT ?
		       "This kernel and this file system are suitable for kbroker" :
		       "This kernel is suitable for kbroker, and this file system works but may not be durable",
		       skipped ? ", based on the steps that ran" : "");
	return kb_out_check();
}

static int cmd_selftest(int argc, char **argv)
{
	struct kb_test test = { .timeout_ms = TIMEOUT_MS };
	uint32_t id;
	int ret;

	(void)argc;
	(void)argv;
	ret = kb_opt_ms("timeout", 1000, INT32_MAX, &test.timeout_ms);
	if (ret != KB_OK)
		return ret;
	if (geteuid())
		return kb_fail(EPERM, "run this as root", "the test starts brokers, which only root may do");
	if (getrandom(&id, sizeof(id), 0) != sizeof(id))
		return kb_fail(errno, NULL, "cannot read random numbers: %s", strerror(errno));
	test.fs = mmap(NULL, sizeof(*test.fs), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (test.fs == MAP_FAILED)
		return kb_fail(errno, NULL, "cannot allocate memory: %s", strerror(errno));
	snprintf(test.id, sizeof(test.id), "%08" PRIx32, id);
	ret = check_module() ?: find_dir(&test) ?: kb_test_make_namespaces(&test);
	if (ret == KB_OK) {
		describe_machine(&test);
		ret = kb_test_supervise(&test, conclude);
	}
	free(test.parent);
	return ret;
}

const struct kb_cmd kb_cmds_selftest[] = {
	{ NULL, NULL, "start temporary brokers to test this kernel and a file system",
	  selftest_opts, cmd_selftest },
	{ 0 }
};
