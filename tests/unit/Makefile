# SPDX-License-Identifier: GPL-2.0-only
#
# The codec and libkbroker in user space, under sanitizers.
#	make check		built by gcc; and the fuzz targets over their corpora
#	make check COMPILERS=clang-22
#	make plain CC=...	only build the tests, without sanitizers: for tests/compat/platforms/foreign
# $KBROKER_SEED repeats the random part of a run.

TOP	:= $(abspath $(dir $(lastword $(MAKEFILE_LIST)))/../..)
KBROKER_BUILD ?= $(TOP)/build
BUILD	:= $(abspath $(KBROKER_BUILD))/unit
include $(TOP)/tools/build/c.mk

COMPILERS ?= gcc
PKG_CONFIG ?= pkg-config
PACKAGES := zlib liblz4 libzstd libpcre2-8

SANITIZERS := -fsanitize=address,undefined
UNIT_CFLAGS := -O1 -g $(DIALECT) -Wall -Wextra -Wshadow -Wmissing-prototypes \
	-Wstrict-prototypes -Wno-sign-compare -Wno-missing-field-initializers -Werror \
	-fno-sanitize-recover=all -fno-omit-frame-pointer -MMD -MP \
	-I$(TOP)/tools/lib/kernel-compat -I$(TOP)/kmod -I$(TOP)/uapi -I$(TOP)/tools/lib \
	-I$(TOP)/tools -I$(TOP)/tools/kbroker -I$(TOP)/tests/unit -I$(TOP)/tests/unit/include
# devices in memory, in the place of the kernel's
UNIT_LDFLAGS := $(foreach call,open close read write ioctl lseek fsync,-Wl,--wrap=$(call))
UNIT_LIBS := $(shell $(PKG_CONFIG) --libs $(PACKAGES)) -lsnappy -lpthread

# pack_lib.c and unpack_lib.c are the kernel's half of the seam
SOURCES	:= $(wildcard $(TOP)/tests/unit/*.c) \
	$(filter-out %pack_lib.c,$(wildcard $(TOP)/kmod/codec/*.c $(TOP)/kmod/codec/*/*.c)) \
	$(TOP)/kmod/share/table.c $(TOP)/kmod/share/pages.c $(TOP)/kmod/tests/lib/proto_responses.c \
	$(wildcard $(TOP)/tools/lib/kernel-compat/*.c) $(wildcard $(TOP)/tools/lib/*.c) \
	$(wildcard $(patsubst %,$(TOP)/tools/kbrokerd/%/*.c,state controller broker)) $(TOP)/tools/kbrokerd/raft/voters.c \
	$(addprefix $(TOP)/tools/kbroker/cli/,properties.c when.c) $(TOP)/tools/tlsd/principal.c \
	$(addprefix $(TOP)/tools/common/,keyvalue.c text.c)

all: $(COMPILERS:%=$(BUILD)/%/unit) $(if $(filter gcc,$(COMPILERS)),$(BUILD)/gcc/replay $(BUILD)/corpus)
# These programs run elsewhere, but are built with the tests so that they keep compiling.
all: $(if $(filter gcc,$(COMPILERS)),$(BUILD)/gcc/gen-packed cleaned schemas acls)

# One stream of TAP, in which each compiler is a test with tests of its own
check: all
	@echo "TAP version 13"; n=0; failed=0; \
	for compiler in $(COMPILERS); do \
		n=$$((n + 1)); ok=ok; \
		{ $(BUILD)/$$compiler/unit || echo "exit status $$?" >$(BUILD)/$$compiler.failed; } 2>&1 | \
			sed 's/^/    /'; \
		if [ -e $(BUILD)/$$compiler.failed ]; then \
			rm $(BUILD)/$$compiler.failed; ok="not ok"; failed=1; \
		fi; \
		echo "$$ok $$n - unit tests built by $$compiler"; \
	done; \
	if [ -n "$(filter gcc,$(COMPILERS))" ]; then \
		n=$$((n + 1)); ok=ok; \
		{ $(BUILD)/gcc/replay $(BUILD)/corpus || echo >$(BUILD)/replay.failed; } 2>&1 | sed 's/^/    /'; \
		if [ -e $(BUILD)/replay.failed ]; then rm $(BUILD)/replay.failed; ok="not ok"; failed=1; fi; \
		echo "$$ok $$n - the fuzz targets over their corpora"; \
	fi; echo "1..$$n"; exit $$failed

$(COMPILERS:%=check-%): check-%: $(BUILD)/%/unit
	$<

# A directory, and the command that compiles into it
define for_compiler
$(BUILD)/$(1)/unit: $(SOURCES:$(TOP)/%.c=$(BUILD)/$(1)/%.o)
	@$(2) $(UNIT_LDFLAGS) -o $$@ $$^ $(UNIT_LIBS)
$(BUILD)/$(1)/%.o: $(TOP)/%.c
	@mkdir -p $$(dir $$@)
	@$(CCACHE) $(2) $(UNIT_CFLAGS) $$(MORE_CFLAGS) -MT $$@ -c -o $$@ $$<
-include $(SOURCES:$(TOP)/%.c=$(BUILD)/$(1)/%.d)
endef
$(foreach compiler,$(COMPILERS),$(eval $(call for_compiler,$(compiler),$(compiler) $(SANITIZERS))))
$(eval $(call for_compiler,plain,$(CC)))
plain: $(BUILD)/plain/unit

# The fuzz targets in one program, without libFuzzer
FUZZED	:= $(filter-out replay,$(patsubst $(TOP)/tests/fuzz/%.c,%,$(wildcard $(TOP)/tests/fuzz/*.c)))
FUZZED_OBJ := $(FUZZED:%=$(BUILD)/gcc/tests/fuzz/%.o)
$(FUZZED_OBJ): MORE_CFLAGS = -I$(TOP) -Wno-shadow -DLLVMFuzzerTestOneInput=fuzz_target_$(basename $(@F))
$(BUILD)/gcc/tests/fuzz/gen/corpus.o: MORE_CFLAGS = -I$(TOP) -I$(TOP)/tests/fuzz -Wno-shadow
SHARED_OBJ := $(patsubst $(TOP)/%.c,$(BUILD)/gcc/%.o,$(TOP)/tests/unit/message.c \
	$(filter $(TOP)/kmod/% $(TOP)/tools/lib/kernel-compat/% %/reader.c %/lib/message.c %/tlsd/principal.c,$(SOURCES)))
-include $(wildcard $(addprefix $(BUILD)/gcc/tests/,fuzz/*.d fuzz/gen/*.d unit/gen/*.d))

$(BUILD)/gcc/replay: $(BUILD)/gcc/tests/fuzz/replay.o $(FUZZED_OBJ) $(SHARED_OBJ)
	@gcc -fsanitize=address,undefined -o $@ $^ $(UNIT_LIBS)
$(BUILD)/gcc/gen-corpus: $(BUILD)/gcc/tests/fuzz/gen/corpus.o $(SHARED_OBJ)
	@gcc -fsanitize=address,undefined -o $@ $^ $(UNIT_LIBS)
$(BUILD)/corpus: $(BUILD)/gcc/gen-corpus
	@$< $@
	@touch $@

# Compressed data for the kernel's tests, which can't compress
packed: $(BUILD)/gcc/gen-packed
	$< >$(TOP)/kmod/tests/lib/codec_packed.h

$(BUILD)/gcc/gen-packed: $(addprefix $(BUILD)/gcc/,tests/unit/gen/packed.o tests/unit/pack.o \
		kmod/codec/batch.o kmod/codec/crc32c.o tools/lib/kernel-compat/crc32c_user.o)
	@gcc -fsanitize=address,undefined -o $@ $^ $(UNIT_LIBS)

# Batches and what compaction makes of them, the schemas of messages, and decisions of ACLs, for tests/compat/kafka
cleaned: $(BUILD)/gcc/gen-cleaned
schemas: $(BUILD)/gcc/gen-schemas
acls: $(BUILD)/gcc/check-acls

$(BUILD)/gcc/check-acls: $(addprefix $(BUILD)/gcc/,tests/unit/gen/acls.o kmod/codec/auth/acl.o kmod/codec/wire.o \
		kmod/codec/varint.o kmod/codec/crc32c.o tools/lib/kernel-compat/crc32c_user.o)
	@gcc -fsanitize=address,undefined -o $@ $^

$(BUILD)/gcc/gen-schemas: $(addprefix $(BUILD)/gcc/,tests/unit/gen/schemas.o kmod/codec/proto/proto_schema.o \
		kmod/tests/lib/proto_responses.o)
	@gcc -fsanitize=address,undefined -o $@ $^

$(BUILD)/gcc/gen-cleaned: $(patsubst $(TOP)/%.c,$(BUILD)/gcc/%.o,$(TOP)/tests/unit/gen/cleaned.c \
		$(TOP)/tests/unit/pack.c $(filter $(TOP)/kmod/codec/% $(TOP)/tools/lib/kernel-compat/%,$(SOURCES)))
	@gcc -fsanitize=address,undefined -o $@ $^ $(UNIT_LIBS)

clean:
	rm -rf $(BUILD)

.PHONY: all check plain packed cleaned schemas acls clean $(COMPILERS:%=check-%)
