/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The guard: a process that acts when this one has ended, even by SIGKILL. It shares this process's
 * table of descriptors, so queues and connections stay open until it has finished.
 */
#ifndef KBROKER_TOOL_WORK_GUARD_H
#define KBROKER_TOOL_WORK_GUARD_H

/**
 * kb_guard_start() - have a guard call @act(@arg) after the end of this process
 *
 * As after fork(), the guard has a copy of the memory. Call this before any thread is started.
 * Return: 0 or an errno.
 */
int kb_guard_start(void (*act)(void *arg), void *arg);

#endif /* KBROKER_TOOL_WORK_GUARD_H */
