// SPDX-License-Identifier: GPL-2.0-or-later
/* Arrays that grow at their end; see array.h. */
#include "log/array.h"

void *kb_array_push(void *array, size_t *count, size_t size)
{
	char *items;

	memcpy(&items, array, sizeof(items));
	if (!(*count & (*count - 1)))
		items = kb_realloc(items, (*count ? 2 * *count : 1) * size);
	memcpy(array, &items, sizeof(items));
	return memset(items + (*count)++ * size, 0, size);
}
