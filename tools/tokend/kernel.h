/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The daemon's requests to the module. */
#ifndef KBROKER_TOKEND_KERNEL_H
#define KBROKER_TOKEND_KERNEL_H

#include "netlink/client.h"
#include "settings.h"

/** kt_kernel_settings() - read the broker's name and configs; 0 or a negative errno */
int kt_kernel_settings(struct kb_nl *nl, struct kt_settings *settings);
/** kt_kernel_verifier() - open the file of linux/kbroker_verifier.h; it or a negative errno */
int kt_kernel_verifier(struct kb_nl *nl);

/** kt_kernel_watch() - connect @events to the module's events; 0 or a negative errno */
int kt_kernel_watch(struct kb_nl *events);
/** kt_kernel_has_news() - read the events, and return whether the configs may have changed */
bool kt_kernel_has_news(struct kb_nl *events);

#endif /* KBROKER_TOKEND_KERNEL_H */
