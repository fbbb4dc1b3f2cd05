// SPDX-License-Identifier: GPL-2.0-only
/* A multicast can skip members of its group. */
#include <net/genetlink.h>

typeof(genlmsg_multicast_netns_filtered) *kbr_genlmsg_multicast_netns_filtered;
