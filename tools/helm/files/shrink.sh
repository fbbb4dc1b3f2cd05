#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Moves the replicas off the brokers that an upgrade removes. Any other upgrade must not depend on
# a working cluster, because it may be the one that repairs it.
set -eu
((${BROKERS_BEFORE:-0} > BROKERS)) || exit 0
exec kbroker-serve shrink --join "$MEMBERS"
