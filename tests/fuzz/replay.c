// SPDX-License-Identifier: GPL-2.0-only
/*
 * replay DIR: run each fuzz target over its corpus in DIR/TARGET, and over copies with random
 * damage, and print TAP. It needs neither clang nor much time; tests/fuzz/run searches further.
 * $KBROKER_SEED repeats a run.
 */
#include <dirent.h>
#include <sanitizer/common_interface_defs.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "fuzz.h"

#define TARGETS(X) \
	X(header) X(records) X(validate) X(unpack) X(clean) X(reader) X(proto) X(group) X(fetched) \
	X(devgroup) X(groupview) X(txn) X(scram) X(principal) X(quota) X(acl) X(regex) X(share) X(journal)
/* Damaged copies of each input */
#define COPIES	300
#define INPUT_MAX	(1 << 20)

/* Each target's LLVMFuzzerTestOneInput() is compiled with the name of its file. */
typedef int fuzz_target(const uint8_t *data, size_t size);
#define NAME(name) fuzz_target_##name,
extern fuzz_target TARGETS(NAME) LLVMFuzzerTestOneInput;

static const struct target {
	const char *name;
	fuzz_target *run;
} targets[] = {
#define ROW(target) { #target, fuzz_target_##target },
	TARGETS(ROW)
};

/* What runs now, for the report of a failure */
static const char *now_target;
static char now_file[NAME_MAX + 1];
static unsigned int now_copy;
static unsigned long seed;

static void report(void)
{
	printf("# %s, copy %u of %s; KBROKER_SEED=%lu repeats it\nnot ok - %s\n", now_target, now_copy, now_file,
	       seed, now_target);
	fflush(stdout);
}

static void aborted(int signal)
{
	(void)signal;
	report();
	_exit(1);
}

/* Its memory ends where the input does, so that the sanitizer sees each byte beyond. */
static void run(const struct target *target, const uint8_t *data, size_t size)
{
	uint8_t *input = malloc(size ?: 1);

	memcpy(input, data, size);
	target->run(input, size);
	free(input);
}

static void damage(uint8_t *data, size_t *size)
{
	unsigned int changes = 1 + random() % 4;

	while (changes-- && *size) {
		size_t at = random() % *size;

		switch (random() % 4) {
		case 0:
			data[at] ^= 1 << random() % 8;
			break;
		case 1:
			data[at] = random();
			break;
		case 2:
			*size = at;
			break;
		default:
			memmove(data + at, data + at / 2, *size - at);
		}
	}
}

static unsigned int run_file(const struct target *target, const char *path)
{
	static uint8_t whole[INPUT_MAX], copy[INPUT_MAX];
	FILE *file = fopen(path, "r");
	size_t len, size;

	if (!file)
		return 0;
	len = fread(whole, 1, sizeof(whole), file);
	fclose(file);
	now_copy = 0;
	run(target, whole, len);
	while (now_copy++ < COPIES) {
		memcpy(copy, whole, len);
		size = len;
		damage(copy, &size);
		run(target, copy, size);
	}
	return now_copy;
}

int main(int argc, char **argv)
{
	const char *text = getenv("KBROKER_SEED");
	char path[PATH_MAX];
	struct dirent **files;
	unsigned int i, inputs, failed = 0;
	int n, count;

	if (argc != 2)
		return 2;
	seed = text ? strtoul(text, NULL, 0) : (unsigned long)time(NULL);
	__sanitizer_set_death_callback(report);
	signal(SIGABRT, aborted);
	for (i = 0; i < sizeof(targets) / sizeof(*targets); i++) {
		now_target = targets[i].name;
		srandom(seed);
		snprintf(path, sizeof(path), "%s/%s", argv[1], now_target);
		count = scandir(path, &files, NULL, alphasort);
		inputs = 0;
		for (n = 0; n < count; n++) {
			if (files[n]->d_name[0] != '.') {
				snprintf(now_file, sizeof(now_file), "%s", files[n]->d_name);
				snprintf(path, sizeof(path), "%s/%s/%s", argv[1], now_target, now_file);
				inputs += run_file(&targets[i], path);
			}
			free(files[n]);
		}
		if (count >= 0)
			free(files);
		printf("%s %u - %s # %u inputs\n", inputs ? "ok" : "not ok", i + 1, now_target, inputs);
		failed |= !inputs;
	}
	printf("1..%u\n", i);
	return failed;
}
