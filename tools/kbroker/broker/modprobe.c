// SPDX-License-Identifier: GPL-2.0-or-later
/* Loading the module, and what to do if that fails; see modprobe.h. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/utsname.h>
#include <sys/wait.h>
#include <unistd.h>

#include "broker/modprobe.h"
#include "kbroker.h"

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

/* The first line that a shell command prints. Returns false if it is empty. */
static bool first_line(const char *command, char *line, size_t size)
{
	char *script = kb_asprintf("PATH=$PATH:/usr/sbin:/sbin; exec 2>/dev/null; %s", command);
	FILE *out = popen(script, "re");

	if (!out || !fgets(line, (int)size, out))
		line[0] = '\0';
	if (out)
		pclose(out);
	free(script);
	line[strcspn(line, "\n")] = '\0';
	return line[0];
}

/* The remedy for a module that is installed and was not loaded */
static char *refused_hint(void)
{
	char key[PATH_MAX];

	if (!secure_boot())
		return kb_strdup("the kernel log may say why: 'journalctl -k'");
	/* tools/dkms/signing-key lies beside the sources that dkms has. */
	if (first_line("for key in /usr/src/kbroker-[0-9]*/signing-key; do \"$key\"; done",
		       key, sizeof(key)))
		return kb_asprintf("Secure Boot needs its key: 'mokutil --import %s', then reboot", key);
	return kb_strdup("Secure Boot needs a signed module: install dkms, which signs it, then install kbroker again");
}

/* The remedy for a kernel that has no module */
static char *missing_hint(const char *release)
{
	char *headers = kb_asprintf("/lib/modules/%s/build/include", release);
	bool have_headers = !access(headers, F_OK);

	free(headers);
	if (strverscmp(release, "6.1") < 0)
		return kb_strdup("boot a 64-bit kernel of Linux 6.1 or later");
	if (have_headers)
		return kb_strdup("build it with 'dpkg-reconfigure kbroker-dkms' or, without packages, 'make install'");
	if (!access("/etc/debian_version", F_OK))
		return kb_asprintf("install linux-headers-%s; without dkms, also run 'make install' again",
				   release);
	return kb_strdup("run 'make install' again, which names the package with this kernel's headers");
}

/* after modprobe has failed: what is missing, and what to do about it */
static int refuse_module(void)
{
	struct utsname kernel;
	char path[PATH_MAX];
	char *hint;

	uname(&kernel);
	/* Distributions differ in the module's directory and compression. */
	if (first_line("modinfo -n kbroker", path, sizeof(path))) {
		hint = refused_hint();
		kb_fail(0, hint, "cannot load the kbroker module %s", path);
	} else {
		hint = missing_hint(kernel.release);
		kb_fail(ENOENT, hint, "there is no kbroker module for the running kernel, Linux %s",
			kernel.release);
	}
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
	return first_line("modinfo -F srcversion kbroker", source, size) ? KB_OK : refuse_module();
}

/* While another module is loaded, the kernel checks signature and version before it says EEXIST. */
static bool is_replaceable(void)
{
	char line[512];

	first_line("LC_ALL=C insmod \"$(modinfo -n kbroker)\" 2>&1", line, sizeof(line));
	return strstr(line, "File exists");
}

/**
 * kb_module_accepted() - would the kernel load the installed module?
 *
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_module_accepted(void)
{
	return is_replaceable() ? KB_OK : refuse_module();
}

/**
 * kb_modprobe() - load the module
 *
 * A stopped broker leaves its module loaded. So that it can start after an installation, this
 * replaces a module that is too old, provided that nothing uses it.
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

	if (kb_module_is_old() && is_replaceable())
		syscall(SYS_delete_module, "kbroker", O_NONBLOCK);
	if (kb_module_loaded())
		return kb_module_check();
	for (i = 0; i < ARRAY_SIZE(paths) && err; i++)
		err = posix_spawn(&pid, paths[i], NULL, NULL, argv, environ);
	if (err)
		return kb_fail(err, NULL, "cannot run modprobe: %s", strerror(err));
	while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
		;
	if (WIFEXITED(status) && !WEXITSTATUS(status))
		return !kb_module_is_old() ? KB_OK :
		       kb_fail(ENOPKG, "install version " KB_VERSION " for the running kernel",
			       "the installed module is older than " KB_MODULE_OLDEST);
	if (geteuid())
		return kb_fail(0, "run this as root", "cannot load the kbroker module");
	return refuse_module();
}
