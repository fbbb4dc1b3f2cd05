/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Before Linux 7.3, a sync on ext4 with an external journal may flush only the journal's device.
 * The sync of a file that has not changed has nothing to commit, and so flushes the data's device.
 * The barrier is such a file.
 */
#ifndef KBROKER_SERVE_BARRIER_H
#define KBROKER_SERVE_BARRIER_H

/** ks_barrier_is_needed() - may the syncs of file @fd miss its device? True if that is unknown */
bool ks_barrier_is_needed(int fd);
/** ks_barrier_open() - create a file without a name beside file @fd; -1 with errno on failure */
int ks_barrier_open(int fd);

#endif /* KBROKER_SERVE_BARRIER_H */
