// SPDX-License-Identifier: GPL-2.0-or-later
/* The input records of one transaction; see intake.h. */
#include <stdlib.h>

#include "kbroker.h"
#include "transform/intake.h"

static size_t find_lane(struct kb_intake *intake, int32_t partition)
{
	size_t i;

	for (i = 0; i < intake->count; i++)
		if (intake->lanes[i].partition == partition)
			return i;
	if (i == intake->room) {
		intake->lanes = kb_realloc(intake->lanes, ++intake->room * sizeof(*intake->lanes));
		intake->lanes[i].records = (struct kb_pile){ 0 };
	}
	intake->lanes[i].partition = partition;
	intake->lanes[i].done = 0;
	return intake->count++;
}

void kb_intake_add(struct kb_intake *intake, const struct kbroker_message *message)
{
	if (!intake->count || intake->lanes[intake->last].partition != message->partition)
		intake->last = find_lane(intake, message->partition);
	intake->bytes += kb_pile_add(&intake->lanes[intake->last].records, message);
	intake->records++;
}

void kb_intake_clear(struct kb_intake *intake, size_t keep)
{
	size_t bytes = 0, i;

	for (i = 0; i < intake->room; i++) {
		kb_pile_cut(&intake->lanes[i].records, 0);
		bytes += sizeof(*intake->lanes) + kb_pile_room(&intake->lanes[i].records);
	}
	*intake = (struct kb_intake){ .lanes = intake->lanes, .room = intake->room };
	if (bytes <= keep)
		return;
	for (i = 0; i < intake->room; i++)
		kb_pile_free(&intake->lanes[i].records);
	free(intake->lanes);
	*intake = (struct kb_intake){ 0 };
}
