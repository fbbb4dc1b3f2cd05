// SPDX-License-Identifier: GPL-2.0-only
/* The state that the logs of one broker share: syncers, the journal, and the cache of open files. */
#include <linux/string.h>

#include "storage/file_cache.h"
#include "storage/log.h"

int kbr_log_env_init(struct kbr_log_env *env, struct kbr_dir *dir, unsigned int files_max)
{
	memset(env, 0, sizeof(*env));
	if (percpu_counter_init(&env->unsynced_bytes, 0, GFP_KERNEL))
		return -ENOMEM;
	env->dir = dir;
	kbr_clock_jumps_init(&env->jumps);
	kbr_journal_init(&env->journal, env);
	env->producer_expiration_ms = 24LL * 3600 * 1000;
	env->prealloc_appends = kbr_dir_overwrite_helps(dir) ? KBR_PREALLOC_APPENDS : UINT_MAX;
	env->files = kbr_file_cache_create(files_max);
	if (env->files)
		return 0;
	kbr_log_env_exit(env);
	return -ENOMEM;
}

int kbr_log_env_start(struct kbr_log_env *env, const char *name)
{
	env->syncer = kbr_syncer_create(env->dir, name, false);
	env->journal_syncer = kbr_syncer_create(env->dir, name, false);
	env->flusher = kbr_syncer_create(env->dir, name, true);
	return env->syncer && env->journal_syncer && env->flusher ? 0 : -ENOMEM;
}

void kbr_log_env_stop(struct kbr_log_env *env)
{
	kbr_journal_stop(&env->journal);
	kbr_syncer_destroy(env->syncer);
	kbr_syncer_destroy(env->journal_syncer);
	kbr_syncer_destroy(env->flusher);
	kbr_file_cache_destroy(env->files);
	env->syncer = NULL;
	env->journal_syncer = NULL;
	env->flusher = NULL;
	env->files = NULL;
}

void kbr_log_env_exit(struct kbr_log_env *env)
{
	if (!env->dir)
		return;
	if (env->files)
		kbr_log_env_stop(env);
	percpu_counter_destroy(&env->unsynced_bytes);
	env->dir = NULL;
}

void kbr_log_env_get_stats(struct kbr_log_env *env, struct kbr_syncer_stats *stats)
{
	memset(stats, 0, sizeof(*stats));
	kbr_syncer_add_stats(env->syncer, stats);
	kbr_syncer_add_stats(env->journal_syncer, stats);
	kbr_syncer_add_stats(env->flusher, stats);
}

void kbr_log_env_set_files_max(struct kbr_log_env *env, unsigned int files_max)
{
	kbr_file_cache_set_max(env->files, files_max);
}

void kbr_log_env_trim(struct kbr_log_env *env, unsigned int idle_ms)
{
	kbr_file_cache_trim(env->files, idle_ms);
}
