// SPDX-License-Identifier: GPL-2.0-only
/* A policy can give a big-endian attribute a range of any size. */
#include <net/netlink.h>

const struct nla_policy kbr_big_endian_range = NLA_POLICY_FULL_RANGE(NLA_BE32, NULL);
