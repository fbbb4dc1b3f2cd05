#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# When "kbroker broker ready" succeeds, for a standalone broker and for a member whose controller
# is this test.
. "$(dirname "$0")/../lib.sh"

ID=AAECAwQFBgcICQoLDA0ODw TOPIC=IAECAwQFBgcICQoLDA0ODw
epoch=0

json_begin
# shellcheck disable=SC2120 # check passes them
ready() { kbroker broker ready "$@"; }
readiness() { json 'd["readiness"]' ready --json; }
# The daemon does this when the kernel has accepted all of the controller's state.
confirm() { kbroker cluster set --metadata-offset 1; }
# replica PARTITION LEADER ISR [REPLICAS]
replica()
{
	epoch=$((epoch + 1))
	kbroker replica set "orders/$1" --leader "$2" --isr "$3" --replicas "${4:-1,2,3}" \
		--leader-epoch $epoch --partition-epoch $epoch
}

# --- a standalone broker ---------------------------------------------------------
check_fails "no broker is not ready" "^The broker is not ready: " ready
check_equal "it counts as stopped" "$(readiness)" stopped
status 1 "a wait ends at its time limit" ready --timeout 300ms
status 2 "a time limit needs a unit" ready --timeout 5
ready --wait >"$T_TMP/waited" &
broker_start --id 1
check "a wait outlasts the start" wait $!
check_equal "and says so" "$(<"$T_TMP/waited")" "The broker is ready."
check_equal "--quiet prints nothing" "$(ready -q 2>&1; echo $?)" 0

# --- a member ----------------------------------------------------------------------
kbroker cluster set --cluster-id $ID
confirm
check_equal "a member needs a controller" "$(readiness)" no-controller
kbroker cluster set --broker-epoch 5 --fenced yes --controller 2
confirm
check_equal "a fenced one has no session" "$(readiness)" no-controller
kbroker cluster set --fenced no
check_equal "it has no partitions, but they may still come" "$(readiness)" catching-up
kbroker topic create orders --id $TOPIC --partitions 4 --replication-factor 3
replica 0 2 2,1
replica 1 -1 ""
replica 2 2 2,3 2,3
confirm
check_equal "it waits for a partition without a state" "$(readiness)" catching-up
replica 3 2 2,3
confirm
check_equal "and for a replica outside the ISR" "$(readiness)" catching-up
check_equal "but not for one without a leader, or on other nodes" \
	"$(json '[p.get("awaited") for p in d]' kbroker replica list --json)" \
	"[None, None, None, 'isr']"
replica 3 2 2,3,1
confirm
replica 3 2 2,3
check_equal "it became ready although nobody asked then" "$(ready)" "Node 1 is ready."
kbroker cluster set --fenced yes --controller -1
check "it stays ready without a controller" ready
kbroker cluster set --fenced no --controller 2

kbroker broker stop --no-wait >/dev/null
check_equal "it is not ready while it hands its partitions over" "$(readiness)" stopping
kbroker broker stop --now

# --- a lost log --------------------------------------------------------------------
rm -r "$T_DIR/orders-3"
kbroker broker start --dir "$T_DIR" 2>/dev/null
check_equal "a new start is not ready" "$(readiness)" no-controller
kbroker cluster set --broker-epoch 6 --fenced no --controller 2
replica 0 2 2,1
replica 1 -1 ""
replica 2 2 2,3 2,3
replica 3 2 2,1
confirm
check_equal "a lost log is not in sync, although the ISR names it" "$(readiness)" catching-up
replica 3 1 1,2
confirm
check_equal "nor if the controller elects it" "$(readiness)" catching-up
replica 3 1 1
confirm
check "the last replica's loss leaves no leader to wait for" ready
kbroker broker stop --now
done_testing
