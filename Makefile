# SPDX-License-Identifier: GPL-2.0-only
#
# kbroker: "make help" lists the targets. The module is built for one kernel at
# a time (KERNEL=), out of the sources, into build/.

KERNEL	?= $(shell bash -c '. tools/build/common.sh && kb_default_kernel')
BUILD	?= $(CURDIR)/build
DESTDIR	?=
KVER	?=
V	?=

export KBROKER_KERNEL	:= $(filter-out running uml% kcsan,$(KERNEL))
export KBROKER_BUILD	:= $(abspath $(BUILD))

ifeq ($(KBROKER_KERNEL),)
unexport KBROKER_KERNEL
endif

all: modules tools

help:
	@echo "make demo            see it work: builds, boots a throw-away machine, cuts its power"
	@echo "make serve           a broker in a virtual machine, on localhost:9092 (PORT, NODES, DATA, SHARE)"
	@echo "make serve-shell     a shell in that machine (PORT, COMMAND)"
	@echo "make check           test it: the unit tests, and each feature once"
	@echo "make shell           a shell in a machine with the module loaded"
	@echo ""
	@echo "make modules         kbroker.ko for KERNEL: native, running, uml, or one of tools/build/kernels"
	@echo "make tools           the kbroker command, its library, man pages"
	@echo "make install         both, for the running and the newest kernel, or KVER=RELEASE (DESTDIR, PREFIX)"
	@echo "make uninstall       remove what install has installed, for all kernels"
	@echo "make deb             Debian packages, into build/deb"
	@echo "make docs            the documentation, as HTML, into build/docs"
	@echo ""
	@echo "make kunit           KUnit suites in the user-mode kernel, under KASAN and lockdep"
	@echo "make selftest        tests of module, tools and cluster together, on KERNEL"
	@echo "make interop         tests with four Kafka clients, on KERNEL"
	@echo "make interop-apps    Kafka Connect, Kafka Streams, MirrorMaker and others"
	@echo "make soak            mixed Kafka clients for half an hour"
	@echo "make check-static    layers, style, sparse, documents"
	@echo "make check-install   the packages in fresh Debians: install, boot, new kernels, purge"
	@echo "make check-all       check, and all that a change must pass; resumes at the same commit"
	@echo "make check-release   check-all, and what a release must pass; resumes, too"
	@echo "make check-long      check-release, and all that takes longer; resumes, too (KERNEL)"
	@echo "make check-debug     KUnit and all selftests under KASAN, lockdep, UBSAN and kmemleak"
	@echo "make check-chaos     ten thousand simulated clusters, and one of machines that die"
	@echo "make check-one SUITE=NAME    one suite of tests/suites"
	@echo "make check-races     everything at once on two processors: KASAN, then KCSAN (RACES_SECONDS=180, SEED)"
	@echo "make check-accidents clusters through commands that are killed, and accidents (ACCIDENTS_SECONDS=600, SEED)"
	@echo "make fuzz            libFuzzer over every parser, FUZZ_SECONDS=60 each"
	@echo "make fuzz-kernel     conversations with the module, guided by coverage, for FUZZ_SECONDS=600"
	@echo "make coverage        line coverage of kmod/ by the KUnit suites"
	@echo "make bench           speed in seconds beside Apache Kafka and NATS: tables and plots"
	@echo "make bench-copies    the speed of mirrors and backups"
	@echo "make bench-counts    instructions, flushes and memory, in an emulated machine"
	@echo "make clean           remove build/ (kernels and sources stay in ~/.cache/kbroker)"

# --- building ---------------------------------------------------------------

setup-%:
	@tools/build/setup.sh $*

modules:
	@case $(KERNEL) in running|kcsan) ;; uml*) tools/build/setup.sh uml ;; *) tools/build/setup.sh build-$(KERNEL) ;; esac
	@tools/build/module $(KERNEL)

tools: setup-tools setup-daemon
	@$(MAKE) --no-print-directory -C tools BUILD=$(KBROKER_BUILD)/tools

# systemd notices new units by itself, but not changed ones.
reload_units = @[ -n "$(DESTDIR)" ] || [ ! -d /run/systemd/system ] || systemctl daemon-reload

# Tools first: without a module, they explain what is missing.
install: setup-install tools
	$(MAKE) --no-print-directory -C tools BUILD=$(KBROKER_BUILD)/tools install
	[ -n "$(DESTDIR)" ] || ldconfig
	$(reload_units)
	@DESTDIR=$(DESTDIR) tools/dkms/module install $(KVER)

uninstall:
	DESTDIR=$(DESTDIR) tools/dkms/module uninstall
	$(MAKE) --no-print-directory -C tools BUILD=$(KBROKER_BUILD)/tools uninstall
	$(reload_units)

deb: setup-deb
	@tools/build/deb

docs: setup-docs
	@sphinx-build -q -W --keep-going -b html -d $(KBROKER_BUILD)/docs/.trees Documentation $(KBROKER_BUILD)/docs

clean:
	rm -rf $(BUILD)

# --- trying -----------------------------------------------------------------

demo:
	@tools/vm/demo/run

serve:
	@tools/vm/serve/run

# The shell there expands the command, not make.
override COMMAND := $(value COMMAND)
export COMMAND
serve-shell:
	@tools/vm/serve/shell

shell: setup-demo setup-kcat modules tools
	@tools/vm/qemu/run --interactive --timeout 86400 -- tools/vm/demo/shell

# --- testing ----------------------------------------------------------------

check: setup-check
	@tests/run

check-all: setup-check-all
	@tests/run --all

check-release: setup-release
	@tests/run --release

check-long: setup-all
	@tests/run --long $(if $(filter-out file,$(origin KERNEL)),--kernel $(KERNEL))

check-install:
	@tests/compat/platforms/deb/run

check-debug: setup-check-all
	@tests/run kunit selftest-uml

check-chaos: setup-check-all
	@tests/run --verbose simulation clusters queue-clusters chaos machines

check-accidents: setup-check-all
	@tests/faults/accidents/run
	@tests/faults/accidents/run --seconds $(or $(ACCIDENTS_SECONDS),600) $(if $(SEED),--seed $(SEED))

check-races: setup-races
	@for kernel in smp kcsan; do \
		tests/faults/races/run --kernel $$kernel --seconds $(or $(RACES_SECONDS),180) $(if $(SEED),--seed $(SEED)) || exit; \
	done

check-static: setup-check-all
	@tests/run static style style-all sparse

check-one: setup-check-all
	@tests/run --verbose $(SUITE)

kunit: setup-uml
	@tests/kunit/run

selftest: setup-selftest modules tools
	@tests/system/run --kernel $(KERNEL)

interop: modules tools
	@tests/compat/interop/run --kernel $(KERNEL)

interop-apps: setup-uml
	@tests/compat/interop/apps/run --uml

soak: setup-uml modules tools
	@KBROKER_SOAK_SECONDS=$(or $(SOAK_SECONDS),1800) tests/compat/interop/run --uml --long soak

fuzz: setup-fuzz
	@tests/fuzz/run --seconds $(or $(FUZZ_SECONDS),60)

fuzz-kernel: setup-fuzz-kernel
	@tests/fuzz/kernel/run --seconds $(or $(FUZZ_SECONDS),600) $(if $(SEED),--seed $(SEED))

coverage: setup-uml setup-coverage
	@tests/kunit/coverage

bench: setup-bench
	@tests/bench/seconds/run $(addprefix --only ,field broker queues replicas cluster processors)

bench-copies: setup-bench
	@tests/bench/seconds/run --only mirror --only backup

bench-counts: setup-bench-counts tools
	@tests/bench/run
	@tests/bench/listener
	@tests/bench/access
	@tests/bench/transactions

.PHONY: all help modules tools install uninstall deb docs clean demo serve serve-shell shell check check-all check-release check-long check-install check-chaos check-accidents check-races check-debug check-static check-one \
	kunit selftest interop interop-apps soak fuzz fuzz-kernel coverage bench bench-copies bench-counts
