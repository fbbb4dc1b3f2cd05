// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Judges a file system by the flushes that its disks count while it syncs.
 *
 * The counters include what other programs do. That can hide a missing flush, but cannot fake one. So a single round
 * without a flush makes a file system unfit, whereas flushes count in its favour only if the pauses have hardly any.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "fitness/fitness.h"

#define REMEDY	"remove nobarrier from its mount options and its defaults (tune2fs -o ^nobarrier), set no device below it to 'write through', and mount it again"
/* At most one in this many pauses may have a flush. */
#define NOISE	4

/** kb_fit_read() - the first line of the file @name in @dir; false if it cannot be read */
bool kb_fit_read(const char *dir, const char *name, char *text, size_t size)
{
	char *path = kb_asprintf("%s/%s", dir, name);
	FILE *file = fopen(path, "re");
	bool found = file && fgets(text, (int)size, file);

	if (found)
		text[strcspn(text, "\n")] = '\0';
	if (file)
		fclose(file);
	free(path);
	return found;
}

/* Read the counters, and tell which of them have risen. */
static void look(struct kb_fitness *fs, struct kb_fit_disk *disk, bool *written, bool *flushed)
{
	char *dir = kb_asprintf("/sys/block/%s", disk->name), text[512];
	uint64_t sectors = disk->sectors, flushes = disk->flushes;

	/* These are the fields 7 and 16 of Linux's Documentation/block/stat.rst. */
	if (!kb_fit_read(dir, "stat", text, sizeof(text)) ||
	    sscanf(text, "%*s %*s %*s %*s %*s %*s %" SCNu64 " %*s %*s %*s %*s %*s %*s %*s %*s %" SCNu64,
		   &disk->sectors, &disk->flushes) != 2) {
		disk->blind = "its counters cannot be read";
		fs->volumes[disk->volume].opaque = true;
	}
	*written = disk->blind || disk->sectors != sectors;
	*flushed = disk->flushes != flushes;
	free(dir);
}

/** kb_fit_count() - note what the disks have done since the last call, which was @span */
void kb_fit_count(struct kb_fitness *fs, enum kb_fit_span span)
{
	bool any_written[KB_FIT_DISKS_MAX] = { 0 }, any_flushed[KB_FIT_DISKS_MAX] = { 0 };
	bool written[KB_FIT_DISKS_MAX] = { 0 }, flushed[KB_FIT_DISKS_MAX] = { 0 };
	struct kb_fit_disk *disk;
	size_t i;

	for (i = 0; i < fs->disk_count; i++) {
		look(fs, &fs->disks[i], &written[i], &flushed[i]);
		/* An overwrite with FUA needs no flush, so such a round proves nothing. */
		if (span == KB_FIT_OVERWRITE && fs->disks[i].fua && written[i] && !flushed[i])
			span = KB_FIT_IGNORE;
	}
	for (i = 0; i < fs->disk_count; i++) {
		disk = &fs->disks[i];
		disk->noisy += span == KB_FIT_PAUSE && flushed[i];
		if (span != KB_FIT_ROUND && (span != KB_FIT_OVERWRITE || !fs->volumes[disk->volume].records))
			continue;
		disk->flushed += flushed[i];
		disk->skipped += written[i] && !flushed[i];
		any_written[disk->volume] |= written[i];
		any_flushed[disk->volume] |= flushed[i];
	}
	for (i = 0; i < fs->volume_count; i++)
		fs->volumes[i].missed += any_written[i] && !any_flushed[i];
	fs->rounds += span == KB_FIT_ROUND || span == KB_FIT_OVERWRITE;
	fs->overwrites += span == KB_FIT_OVERWRITE;
}

/* The number of rounds that count for a volume */
static unsigned int rounds_of(const struct kb_fitness *fs, size_t volume)
{
	return fs->rounds - (fs->volumes[volume].records ? 0 : fs->overwrites);
}

static unsigned int flushes_of(const struct kb_fitness *fs, size_t volume)
{
	unsigned int flushed = 0;
	size_t i;

	for (i = 0; i < fs->disk_count; i++)
		if (fs->disks[i].volume == volume)
			flushed += fs->disks[i].flushed;
	return flushed;
}

/* A file system also writes metadata that no sync waits for, so a volume without the records gets more leeway. */
static void judge_volume(struct kb_fitness *fs, size_t index)
{
	const struct kb_fit_volume *volume = &fs->volumes[index];
	unsigned int flushed = flushes_of(fs, index), rounds = rounds_of(fs, index);

	if (volume->opaque || !volume->missed || (!volume->records && (flushed || volume->missed <= rounds / 2)))
		return;
	kb_fit_lower(fs, KB_UNFIT, "did not flush the write cache of %s in %u of %u syncs", volume->name,
		     volume->missed, rounds);
}

static void judge_disk(struct kb_fitness *fs, const struct kb_fit_disk *disk)
{
	bool records = fs->volumes[disk->volume].records;
	const char *why = NULL;

	if (disk->blind && disk->flushed < rounds_of(fs, disk->volume))
		why = disk->blind;
	else if (!disk->flushed)
		why = "no sync has flushed it, and perhaps none needed it";
	else if (records ? disk->skipped : disk->skipped > disk->flushed)
		why = "not every write to it was flushed, but a layer above may have kept a copy";
	else if (disk->noisy * NOISE > disk->flushed)
		why = "other programs flush it, too; try again when it is quiet";
	else if (records && !fs->volumes[disk->volume].opaque && flushes_of(fs, disk->volume) < fs->rounds)
		why = "not every sync has reached it";
	if (why)
		kb_fit_lower(fs, KB_FIT_UNKNOWN, "could not be measured on the disk %s, because %s", disk->name, why);
}

/** kb_fit_conclude() - end the judgement, after the rounds if kb_fit_needs_rounds() */
void kb_fit_conclude(struct kb_fitness *fs)
{
	size_t i;

	if (fs->fit == KB_UNFIT)
		return;
	if (fs->disk_count && !fs->rounds)
		kb_fit_lower(fs, KB_FIT_UNKNOWN, "was not measured");
	for (i = 0; i < fs->volume_count; i++)
		judge_volume(fs, i);
	for (i = 0; i < fs->disk_count; i++)
		judge_disk(fs, &fs->disks[i]);
	if (fs->fit == KB_FIT_UNKNOWN && fs->nobarrier)
		kb_fit_lower(fs, KB_UNFIT, "is mounted with nobarrier, and so never flushes the disk");
	if (fs->fit == KB_UNFIT)
		fs->remedy = REMEDY;
	else if (fs->fit == KB_FIT && fs->disk_count)
		snprintf(fs->remark, sizeof(fs->remark), "flushed its disks in each of %u syncs", fs->rounds);
	else if (fs->fit == KB_FIT)
		strcpy(fs->remark, "needs no flushes, since its disks report no write cache");
}
