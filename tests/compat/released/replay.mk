# SPDX-License-Identifier: GPL-2.0-only
#
# An addition to tools/Makefile, which also fits that of a release.

REPLAY_SRC := $(dir $(lastword $(MAKEFILE_LIST)))replay.c

$(BUILD)/tests/kbrokerd-replay: $(REPLAY_SRC) $(DAEMON_OBJ) $(NETLINK_OBJ) $(ARCHIVES)
	@mkdir -p $(dir $@)
	@$(CC) $(NL_CFLAGS) $(KB_CFLAGS) -I$(TOP)/tools $(LDFLAGS) -Wl,--wrap=main -o $@ $^ \
		$(DAEMON_LIBS)
