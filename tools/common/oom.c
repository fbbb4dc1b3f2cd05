// SPDX-License-Identifier: GPL-2.0-or-later
/* The OOM score of a daemon; see oom.h. */
#include <stdio.h>

#include "oom.h"

/* -1000 would disable the OOM killer, which must kill a daemon that takes nearly all memory. */
#define OOM_SCORE	(-900)
#define OOM_FILE	"/proc/self/oom_score_adj"

bool kt_oom_avoid(void)
{
	FILE *file = fopen(OOM_FILE, "re");
	bool safe;
	int score;

	if (!file)
		return false;
	safe = fscanf(file, "%d", &score) == 1 && score <= OOM_SCORE;
	fclose(file);
	if (safe)
		return true;
	file = fopen(OOM_FILE, "we");
	if (!file)
		return false;
	fprintf(file, "%d\n", OOM_SCORE);
	return !fclose(file);
}
