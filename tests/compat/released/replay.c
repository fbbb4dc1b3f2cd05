// SPDX-License-Identifier: GPL-2.0-only
/*
 * kbrokerd-replay: replay the log of the daemon whose directory is the working directory. It prints
 * a line with the level and the last index, and then the state as a snapshot. It is linked with all
 * of kbrokerd, whose main() it replaces.
 */
#include <stdio.h>

#include "kbrokerd/raft/stored.h"

int __wrap_main(void);

int __wrap_main(void)
{
	struct kbd_stored_log log;
	struct kbd_buf buf = { 0 };

	if (kbd_stored_read("raft", &log))
		return 1;
	kbd_state_save(log.state, &buf);
	printf("level %u index %llu\n", log.state->level, log.last);
	return buf.full || fwrite(buf.data, buf.len, 1, stdout) != 1 || fflush(stdout);
}
