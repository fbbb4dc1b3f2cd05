// SPDX-License-Identifier: GPL-2.0-or-later
/* The frames in which the launcher has described the start. */
#include <stdlib.h>
#include <string.h>

#include "guest.h"

int nodes;
enum ks_machine_kind machine;

static struct ks_frame *frames;
static size_t count;

/* This takes over the body of @frame. */
void settings_add(const struct ks_frame *frame)
{
	frames = reallocarray(frames, count + 1, sizeof(*frames));
	if (!frames)
		abort();
	frames[count++] = *frame;
}

const struct ks_frame *settings_nth(enum ks_kind kind, size_t n)
{
	for (size_t i = 0; i < count; i++)
		if (frames[i].kind == kind && !n--)
			return &frames[i];
	return NULL;
}

const char *setting_nth(const char *name, size_t n)
{
	for (size_t i = 0; i < count; i++)
		if (frames[i].kind == KS_SETTING && !strcmp(frames[i].body, name) && !n--)
			return frames[i].body + strlen(name) + 1;
	return NULL;
}

const char *setting(const char *name)
{
	return setting_nth(name, 0);
}

/* Forgets the settings @name whose values begin with @start. */
void settings_drop(const char *name, const char *start)
{
	size_t kept = 0;

	for (size_t i = 0; i < count; i++)
		if (frames[i].kind != KS_SETTING || strcmp(frames[i].body, name) ||
		    strncmp(frames[i].body + strlen(name) + 1, start, strlen(start)))
			frames[kept++] = frames[i];
	count = kept;
}
