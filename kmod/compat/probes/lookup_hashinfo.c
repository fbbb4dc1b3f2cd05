// SPDX-License-Identifier: GPL-2.0-only
/* The lookup of a TCP socket takes the table to search. */
#include <net/inet_hashtables.h>

static_assert(sizeof(__inet_lookup_established(NULL, NULL, 0, 0, 0, 0, 0, 0)));
