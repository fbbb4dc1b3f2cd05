# SPDX-License-Identifier: GPL-2.0-only
# shellcheck shell=bash
#
# For the tests of clusters in shell, after tests/system/lib.sh. The nodes are those of the
# demonstration: one, two and three, with the addresses 10.0.0.1 to 10.0.0.3.
# shellcheck source=tools/vm/demo/nodes
. "${BASH_SOURCE[0]%/*}/../../tools/vm/demo/nodes"

NODES=([1]=one two three)

# nodes_begin: create their network, which is removed at the end
nodes_begin()
{
	local name

	at_end "ip link del nodes"
	for name in "${NODES[@]}"; do
		at_end "$name cluster stop; $name broker stop --now; ip link del $name
			ip netns del $name; rm -rf /var/lib/kbroker/$name /var/lib/kbrokerd/$name"
	done
	make_nodes || bail "the nodes have no network"
}

# be_patient NAME [DAEMON_DIR]: restart a node's daemon with a session timeout of a minute, so that
# a busy host causes no failover
be_patient()
{
	local dir=${2:-/var/lib/kbrokerd/$1} verb

	printf '%s\n' session.timeout.ms=60000 election.timeout.ms=1000 >>"$dir/daemon.conf"
	for verb in stop start; do
		kbroker --netns "$1" --broker "$1" cluster $verb --daemon-dir "$dir" ||
			bail "the daemon of node $1 does not $verb"
	done
}

# See tests/lib/python/convergence.py. A test checks the replicas before it stops its nodes.
settled() { python3 -m convergence settled || bail "the nodes do not settle"; }

check_convergence()
{
	local said

	said=$(python3 -m convergence divergence 2>&1)
	result $? "the in-sync replicas agree without a further write"
	diag "${said#\# }"
}
