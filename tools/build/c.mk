# SPDX-License-Identifier: GPL-2.0-only
#
# Included by each Makefile of user space: the compiler and the language.

ifeq ($(origin CC),default)
CC	:= gcc
endif
DIALECT	:= -std=gnu23 -D_GNU_SOURCE

CCACHE	?= $(shell command -v ccache)
# ccache then takes a source's inputs from the compiler's list. It would overlook those of #embed.
export CCACHE_DEPEND := 1
