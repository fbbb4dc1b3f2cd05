// SPDX-License-Identifier: GPL-2.0-only
/* Loading the module, and what to do if that fails; see modprobe.h. */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>
#include <sys/wait.h>
#include <unistd.h>

#include "broker/modprobe.h"
#include "kbroker.h"

bool kb_module_loaded(void)
{
	return access("/sys/module/kbroker", F_OK) == 0;
}

/**
 * kb_module_value() - the first line of a file in /sys/module/kbroker
 * @name: its name
 * @buf: result, "" if it can't be read
 * @size: its size
 */
void kb_module_value(const char *name, char *buf, size_t size)
{
	char path[128];
	FILE *file;

	buf[0] = '\0';
	snprintf(path, sizeof(path), "/sys/module/kbroker/%s", name);
	file = fopen(path, "re");
	if (!file)
		return;
	if (!fgets(buf, (int)size, file))
		buf[0] = '\0';
	buf[strcspn(buf, "\n")] = '\0';
	fclose(file);
}

#define SECURE_BOOT	"/sys/firmware/efi/efivars/SecureBoot-8be4df61-93ca-11d2-aa0d-00e098032b8c"

static bool secure_boot(void)
{
	int fd = open(SECURE_BOOT, O_RDONLY | O_CLOEXEC);
	/* four bytes of attributes come first */
	char state[5] = "";
	ssize_t n = fd < 0 ? 0 : read(fd, state, sizeof(state));

	if (fd >= 0)
		close(fd);
	return n == sizeof(state) && state[4] == 1;
}

/* a module for this kernel, from dkms or from "make install" */
static bool have_module(const char *release)
{
	char *path = kb_asprintf("/lib/modules/%s/updates/{,dkms/}kbroker.ko*", release);
	glob_t found;
	bool have = !glob(path, GLOB_BRACE, NULL, &found);

	if (have)
		globfree(&found);
	free(path);
	return have;
}

/* after modprobe has failed: what is missing, and what to do about it */
static int refuse_module(void)
{
	struct utsname kernel;
	char *hint;

	uname(&kernel);
	if (have_module(kernel.release))
		return kb_fail(0, secure_boot() ?
			       "Secure Boot needs its key: 'mokutil --import /var/lib/dkms/mok.pub', then reboot" :
			       "the kernel log may say why: 'journalctl -k'",
			       "cannot load the kbroker module");
	if (!strncmp(kernel.release, "6.1.", 4) || !strncmp(kernel.release, "6.12.", 5) ||
	    !strncmp(kernel.release, "7.3.", 4))
		hint = kb_asprintf("install linux-headers-%s; without dkms, also run 'make install' again",
				   kernel.release);
	else
		hint = kb_strdup("boot a kernel of the series 6.1, 6.12 or 7.3, the only ones that kbroker supports");
	kb_fail(ENOENT, hint, "there is no kbroker module for the running kernel, Linux %s", kernel.release);
	free(hint);
	return KB_REFUSED;
}

/**
 * kb_module_installed() - find the module that kb_modprobe() would load
 * @source: result: its "srcversion", which changes with its sources
 * @size: its size
 *
 * Return: KB_OK, or KB_REFUSED if there is none for the running kernel (reported).
 */
int kb_module_installed(char *source, size_t size)
{
	FILE *out = popen("PATH=$PATH:/usr/sbin:/sbin exec modinfo -F srcversion kbroker 2>/dev/null", "re");

	source[0] = '\0';
	if (out && !fgets(source, (int)size, out))
		source[0] = '\0';
	if (out)
		pclose(out);
	source[strcspn(source, "\n")] = '\0';
	return source[0] ? KB_OK : refuse_module();
}

/**
 * kb_module_accepted() - would the kernel load the installed module?
 *
 * While another one is loaded, it checks signature and version before it says EEXIST.
 *
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_module_accepted(void)
{
	FILE *out = popen("PATH=$PATH:/usr/sbin:/sbin; LC_ALL=C insmod \"$(modinfo -n kbroker)\" 2>&1", "re");
	char line[512] = "";

	if (out && !fgets(line, sizeof(line), out))
		line[0] = '\0';
	if (out)
		pclose(out);
	return strstr(line, "File exists") ? KB_OK : refuse_module();
}

/**
 * kb_modprobe() - load the module
 *
 * Return: KB_OK or KB_REFUSED (reported, here or by modprobe).
 */
int kb_modprobe(void)
{
	static char *const argv[] = { "modprobe", "kbroker", NULL };
	static const char *const paths[] = { "/sbin/modprobe", "/usr/sbin/modprobe" };
	extern char **environ;
	int err = ENOENT, status;
	pid_t pid;
	size_t i;

	if (kb_module_loaded())
		return KB_OK;
	for (i = 0; i < ARRAY_SIZE(paths) && err; i++)
		err = posix_spawn(&pid, paths[i], NULL, NULL, argv, environ);
	if (err)
		return kb_fail(err, NULL, "cannot run modprobe: %s", strerror(err));
	while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
		;
	if (WIFEXITED(status) && !WEXITSTATUS(status))
		return KB_OK;
	if (geteuid())
		return kb_fail(0, "run this as root", "cannot load the kbroker module");
	return refuse_module();
}
