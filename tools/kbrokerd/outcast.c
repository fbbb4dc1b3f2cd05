// SPDX-License-Identifier: GPL-2.0-or-later
/* A daemon whose log cannot be used; see outcast.h. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "daemon.h"
#include "files.h"
#include "outcast.h"

#define OLD_COPY \
	"this daemon's log is an old copy, and no controller has let it join again: see OLD COPIES in kbrokerd(8)"
#define DAMAGE \
	"this daemon's log is damaged, and no controller has let it join again: start the other nodes, or see DAMAGED LOGS in kbrokerd(8)"
#define OTHER_HISTORY \
	"this node has gone on from an old copy of its directories, and has another history than the cluster: see RESTORED NODES in kbroker-cluster(8)"

static const char *path_of(const struct kbd_daemon *daemon, const char *name, char path[PATH_MAX])
{
	snprintf(path, PATH_MAX, "%s/%s", daemon->conf.dir, name);
	return path;
}

/* Create a marker file, empty so that it fits on a full disk. Without it, the next start must detect the fault. */
static void mark(const struct kbd_daemon *daemon, const char *name)
{
	int dir = open(daemon->conf.dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int file = dir < 0 ? -1 : openat(dir, name, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

	if (file < 0 || fsync(dir))
		kbd_log("cannot write %s/%s: %s", daemon->conf.dir, name, strerror(errno));
	if (file >= 0)
		close(file);
	if (dir >= 0)
		close(dir);
}

void kbd_outcast_outdated(struct kbd_daemon *daemon, bool damaged)
{
	daemon->trouble = damaged ? DAMAGE : OLD_COPY;
	mark(daemon, KBD_OUTDATED);
}

void kbd_outcast_cured(struct kbd_daemon *daemon)
{
	char path[PATH_MAX];

	daemon->trouble = NULL;
	unlink(path_of(daemon, KBD_OUTDATED, path));
}

static void give_up(struct kbd_daemon *daemon)
{
	daemon->diverged = true;
	daemon->trouble = OTHER_HISTORY;
	kbd_log("%s", OTHER_HISTORY);
}

void kbd_outcast_diverged(struct kbd_daemon *daemon, const char *address)
{
	if (daemon->diverged)
		return;
	kbd_log("the daemon at %s has other committed entries than this one", address);
	mark(daemon, KBD_DIVERGED);
	give_up(daemon);
}

void kbd_outcast_put_members(struct kbd_daemon *daemon, struct kbd_buf *buf)
{
	size_t nest = kbd_nest(buf, KBD_A_DAEMON);

	kbd_put_u32(buf, KBD_DAEMON_ID, daemon->conf.self.id);
	kbd_put_text(buf, KBD_DAEMON_ADDRESS, daemon->conf.self.address);
	kbd_nest_end(buf, nest);
	kbd_put_u64(buf, KBD_A_EPOCH, kbd_raft_members_committed(daemon->raft));
}

void kbd_outcast_compare_members(struct kbd_daemon *daemon, const struct kbd_message *status)
{
	struct kbd_attr other[KBD_DAEMON_END];
	struct kbd_raft_member member;

	kbd_open(&status->attr[KBD_A_DAEMON], other, KBD_DAEMON_END);
	/* The sender's newer member change proves divergence only to a sole voter: other leaders may be deposed. */
	if (kbd_raft_votes_alone(daemon->raft) && kbd_is_address(kbd_text(&other[KBD_DAEMON_ADDRESS])) &&
	    !kbd_members_find(daemon, kbd_u32(&other[KBD_DAEMON_ID]), &member) &&
	    kbd_u64(&status->attr[KBD_A_EPOCH]) > kbd_raft_members_index(daemon->raft))
		kbd_outcast_diverged(daemon, kbd_text(&other[KBD_DAEMON_ADDRESS]));
}

void kbd_outcast_recall(struct kbd_daemon *daemon)
{
	char path[PATH_MAX];

	if (!access(path_of(daemon, KBD_DIVERGED, path), F_OK))
		give_up(daemon);
}
