// SPDX-License-Identifier: GPL-2.0-or-later
/* The units of systemd; see unit.h. */
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "host/pause_note.h"
#include "host/serve_socket.h"
#include "host/unit.h"
#include "kbroker.h"

#define SHOWN_SIZE	2048

bool kb_systemd_is_here(void)
{
	struct stat init, own;

	return !access("/run/systemd/system", F_OK) && !stat("/proc/1/ns/net", &init) &&
	       !stat("/proc/self/ns/net", &own) && init.st_ino == own.st_ino;
}

bool kb_command_is_plain(void)
{
	const struct kb_opt *opt;

	for (opt = kb.cmd->opts; opt && opt->name; opt++)
		if (kb_opt_has(opt->name))
			return false;
	return !kb.broker && !kb.netns;
}

const char *kb_start_hint(const char *by_hand)
{
	if (kb_pause_is_noted())
		return KB_HINT_PAUSED;
	if (by_hand && kb.via && !kb.broker)
		return "start kbroker-serve again, or use its 'node start 1' after a failover test";
	if (by_hand && !kb.broker && kb_serve_hint())
		return kb_serve_hint();
	if (kb.broker || kb_unit_state(KB_BROKER_UNIT) < KB_UNIT_STOPPED)
		return by_hand;
	return "'kbroker broker start' starts the broker of " KB_BROKER_UNIT;
}

/* @shown gets a line NAME=VALUE for each of the @properties, or nothing after an error. */
static void show(const char *unit, const char *properties, char shown[SHOWN_SIZE])
{
	char *command = kb_asprintf("exec 2>/dev/null systemctl show -p %s %s", properties, unit);
	FILE *out = kb_systemd_is_here() ? popen(command, "re") : NULL;

	shown[out ? fread(shown, 1, SHOWN_SIZE - 1, out) : 0] = '\0';
	if (out)
		pclose(out);
	free(command);
}

enum kb_unit_state kb_unit_state(const char *unit)
{
	const char *own = getenv("INVOCATION_ID");
	char shown[SHOWN_SIZE];

	show(unit, "LoadState,ActiveState,UnitFileState,InvocationID,Job", shown);
	if (own && own[0] && strstr(shown, own))
		return KB_UNIT_CALLER;
	if (strstr(shown, "ActiveState=active\n"))
		return KB_UNIT_ACTIVE;
	if (!strstr(shown, "LoadState=loaded\n"))
		return KB_UNIT_ABSENT;
	/* A unit that waits for a disk or the network is inactive, but has a job. */
	if (strstr(shown, "ActiveState=activating\n") ||
	    (strstr(shown, "ActiveState=inactive\n") && !strstr(shown, "Job=\n")))
		return KB_UNIT_STARTING;
	if (strstr(shown, "ActiveState=failed\n") || strstr(shown, "UnitFileState=enabled"))
		return KB_UNIT_STOPPED;
	return KB_UNIT_UNUSED;
}

int kb_unit_pid(const char *unit)
{
	char shown[SHOWN_SIZE];

	show(unit, "MainPID", shown);
	return strchr(shown, '=') ? atoi(strchr(shown, '=') + 1) : 0;
}

bool kb_unit_is_retry(const char *unit)
{
	char shown[SHOWN_SIZE];

	show(unit, "NRestarts", shown);
	return shown[0] && strcmp(shown, "NRestarts=0\n");
}

bool kb_unit_restarts(const char *unit)
{
	char *command = kb_asprintf("SYSTEMD_COLORS=0 systemctl list-jobs --no-legend %s", unit);
	FILE *out = popen(command, "re");
	char type[32];
	bool found = out && fscanf(out, "%*u %*s %31s", type) == 1 && !strcmp(type, "restart");

	if (out)
		pclose(out);
	free(command);
	return found;
}

static const char *status_of(const char *unit, char shown[SHOWN_SIZE])
{
	show(unit, "StatusText", shown);
	shown[strcspn(shown, "\n")] = '\0';
	return strchr(shown, '=') ? strchr(shown, '=') + 1 : "";
}

bool kb_unit_has_status(const char *unit)
{
	char shown[SHOWN_SIZE];

	return *status_of(unit, shown);
}

/* Repeat the last messages of the unit's program, which has the unit's name. */
static void quote_journal(const char *unit, time_t since)
{
	char *command = kb_asprintf("exec 2>/dev/null journalctl -q -o cat -n 4 -t %.*s -S @%lld",
				    (int)strcspn(unit, "."), unit, (long long)since);
	FILE *out = popen(command, "re");
	char line[1024];

	while (out && fgets(line, sizeof(line), out))
		fputs(line, stderr);
	if (out)
		pclose(out);
	free(command);
}

static int run_job(const char *job, const char *unit, const char *verb)
{
	char *command = kb_asprintf("exec systemctl -q %s %s", job, unit), *hint;
	time_t began = time(NULL);
	int status = system(command);
	char shown[SHOWN_SIZE];
	const char *cause;

	free(command);
	if (!status)
		return KB_OK;
	cause = status_of(unit, shown);
	if (!*cause && !kb.json)
		quote_journal(unit, began);
	hint = kb_asprintf("'journalctl -e -u %s' has its log", unit);
	kb_fail(0, hint, "cannot %s %s%s%s", verb, unit, *cause ? ": " : "", cause);
	free(hint);
	return KB_REFUSED;
}

int kb_unit_restart(const char *unit)
{
	return run_job("restart", unit, "start");
}

int kb_unit_start(const char *unit)
{
	return run_job("--job-mode=ignore-dependencies start", unit, "start");
}

/* The order of units is ignored, because this command may be a part of another unit's stop. */
int kb_unit_stop(const char *unit)
{
	return run_job("--job-mode=ignore-dependencies stop", unit, "stop");
}
