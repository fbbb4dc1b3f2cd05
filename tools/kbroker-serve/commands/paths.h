/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A path that the user types on the host must mean the same file inside. That holds only in shared
 * directories: with --host-files, the guest cannot write a file, and may see an outdated one.
 */
#ifndef KBROKER_SERVE_PATHS_H
#define KBROKER_SERVE_PATHS_H

#include <stdbool.h>

/** ks_path_is_s3() - whether an argument is a URL of S3 */
bool ks_path_is_s3(const char *text);
/** ks_path_inside() - the path by which the guest reaches the file @text; or NULL (reported) */
const char *ks_path_inside(const char *text);
/** ks_path_is_reached() - whether ks_path_inside() would return a path; this reports nothing */
bool ks_path_is_reached(const char *text);
/** ks_path_is_shared() - whether this broker or another one can change what @path leads to */
bool ks_path_is_shared(const char *path);
/** ks_program_inside() - the same for a program, which --host-files provides, too */
const char *ks_program_inside(const char *text);

#endif /* KBROKER_SERVE_PATHS_H */
