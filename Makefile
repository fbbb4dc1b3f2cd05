# SPDX-License-Identifier: GPL-2.0-only
#
# kbroker: "make help" lists the main targets. The module is built for one kernel at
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

# ARCH= chooses the packages of kbroker-serve. kbuild has a variable of that name, and must not
# get this one.
ifeq ($(origin ARCH),command line)
serve-arch := $(patsubst aarch64,arm64,$(patsubst x86_64,amd64,$(ARCH)))
MAKEOVERRIDES := $(filter-out ARCH=%,$(MAKEOVERRIDES))
unexport ARCH
endif

# CC= chooses the compiler of the programs. In the environment, it does not override kbuild's.
ifeq ($(origin CC),command line)
MAKEOVERRIDES := $(filter-out CC=%,$(MAKEOVERRIDES))
endif

# The scripts' Python is first in it.
export PATH := $(shell bash -c '. tools/build/common.sh && echo "$$PATH"')

# Tools first: they need the newer compiler.
all: tools modules

help:
	@echo "make demo           see it work: builds, boots a throw-away machine, cuts its power"
	@echo "make serve          a broker as an ordinary process, on localhost:9092"
	@echo "make shell          a shell in a machine with the module loaded"
	@echo ""
	@echo "make                build the module and the tools, into build/"
	@echo "make install        install them, for the running and the newest kernel"
	@echo "make uninstall      remove what install has installed"
	@echo "make deb            Debian packages, into build/deb"
	@echo "make serve-packages kbroker-serve, into build/serve-packages; or only one of them:"
	@echo "                    make serve-deb, make serve-tar, make serve-image"
	@echo "                    ARCH=arm64 cross-builds them, into build/serve-packages-arm64"
	@echo "make serve-multiarch  one image for both x86-64 and arm64"
	@echo "make sources        the sources that a publisher of the packages must offer"
	@echo "make docs           the manual and the man pages as HTML, into build/docs"
	@echo "make clean          remove build/ (kernels and sources stay in ~/.cache/kbroker)"
	@echo ""
	@echo "make check          test it: the unit tests, and a sample of the features"
	@echo "make check-all      all that a change must pass"
	@echo "make check-release  all that a release must pass"
	@echo "make check-long     that, and the searches for new faults"
	@echo "make bench          measure kbroker-serve beside Kafka"
	@echo ""
	@echo "tests/run NAME runs one test. Documentation/internals/contributing.rst has the other targets."

# --- building ---------------------------------------------------------------

setup-%:
	@tools/build/setup.sh $*

modules:
	@case $(KERNEL) in running|kcsan) ;; uml*) tools/build/setup.sh uml ;; *) tools/build/setup.sh build-$(KERNEL) ;; esac
	@tools/build/module $(KERNEL)

tools:
	@tools/build/tools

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

# The packages and sources of a changed tree get one version, which is the time of this call.
serve-deb serve-tar serve-image serve-multiarch sources: export KB_MAKE_TIME := $(shell date +%s)

serve-packages: serve-deb serve-tar serve-image

serve-deb serve-tar serve-image sources: serve-build
	@tools/build/$@ $(serve-arch)

serve-multiarch: other-arch = \
	$(if $(filter arm64 aarch64,$(serve-arch) $(shell uname -m)),amd64,arm64)
serve-multiarch: serve-image
	@tools/build/serve $(other-arch)
	@tools/build/serve-image $(other-arch)
	@tools/build/$@

docs: setup-docs
	@tools/build/docs $(KBROKER_BUILD)/docs $(KBROKER_BUILD)/docs-work -W --keep-going

compile_commands.json: setup-editor modules tools
	@tools/build/compile-commands $(KERNEL)

clean:
	rm -rf $(BUILD) compile_commands.json

# --- trying -----------------------------------------------------------------

demo:
	@tools/vm/demo/run

serve-build:
	@tools/build/serve $(serve-arch)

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

# Several of these targets in one call make one run, of the widest tier among them.
tier := $(or $(lastword $(foreach t,all release long,$(if $(filter check-$t,$(MAKECMDGOALS)),$t))),check)
purpose-check := check
purpose-all := check-all
purpose-release := release
purpose-long := all
long-kernel := $(and $(filter long,$(tier)),$(filter-out file,$(origin KERNEL)),--kernel $(KERNEL))

check check-all check-release check-long: run-tier
	@:

run-tier: setup-$(purpose-$(tier))
	@tests/run --tier $(tier) $(long-kernel)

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

kunit: setup-uml setup-python
	@tests/kunit/run

on-kernel = --on $(KERNEL) $(if $(filter uml,$(KERNEL)),--leaks)

selftest: setup-selftest modules tools
	@tests/run $(on-kernel) tests/system

interop: modules tools
	@tests/run $(on-kernel) interop $(if $(filter uml,$(KERNEL)),,kafkajs tls_kafkajs)

interop-apps: setup-uml setup-python
	@tests/compat/interop/apps/run --uml

soak: setup-uml modules tools
	@KBROKER_SOAK_SECONDS=$(or $(SOAK_SECONDS),1800) tests/run --verbose soak

fuzz: setup-fuzz
	@tests/fuzz/run --seconds $(or $(FUZZ_SECONDS),60)

fuzz-kernel: setup-fuzz-kernel
	@tests/fuzz/kernel/run --seconds $(or $(FUZZ_SECONDS),600) $(if $(SEED),--seed $(SEED))

coverage: setup-uml setup-python setup-coverage
	@tests/kunit/coverage

bench: setup-python
	@tests/bench/serve/run

bench-module: setup-bench-module
	@tests/bench/seconds/run \
		$(addprefix --only ,field broker queues replicas cluster processors)

bench-copies: setup-bench-module
	@tests/bench/seconds/run --only mirror --only backup

bench-counts: setup-bench-counts tools
	@tests/bench/run
	@tests/bench/listener
	@tests/bench/access
	@tests/bench/transactions

.PHONY: run-tier serve-build bench-module compile_commands.json
.PHONY: serve-packages serve-deb serve-tar serve-image serve-multiarch sources
.PHONY: all help modules tools install uninstall deb docs clean demo serve serve-shell shell check check-all check-release check-long check-install check-chaos check-accidents check-races check-debug check-static check-one \
	kunit selftest interop interop-apps soak fuzz fuzz-kernel coverage bench bench-copies bench-counts
