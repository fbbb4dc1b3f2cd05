/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Arrays that grow at their end. */
#ifndef KBROKER_TOOL_LOG_ARRAY_H
#define KBROKER_TOOL_LOG_ARRAY_H

#include <string.h>

#include "kbroker.h"

/* @array points to the array's pointer. Its room is the next power of two. */
void *kb_array_push(void *array, size_t *count, size_t size);

/** kb_push() - append a zeroed element to @array, raise @count, and return the element */
#define kb_push(array, count) ((typeof(array))kb_array_push(&(array), &(count), sizeof(*(array))))

#endif /* KBROKER_TOOL_LOG_ARRAY_H */
