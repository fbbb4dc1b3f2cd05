#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# timeout: 600
# What the command says about internal topics that are older than most brokers, about partitions of
# other brokers, and about missing leaders.
. "$(dirname "$0")/../lib.sh"

command -v kbrokerd >/dev/null || skip_all "kbrokerd is not built: libraft could not be fetched"
top=/var/lib/kbroker/notices

node() { kbroker --netns "kbo$1" --broker "kbo$1" "${@:2}"; }
cluster() { node "$1" cluster "$2" --daemon-dir "$top/daemon$1" "${@:3}"; }
says() { grep -qE -e "$1" <<<"$("${@:2}" 2>&1)"; }
lacks() { ! says "$@"; }

mkdir -p $top
at_end "ip link del kbobr; rm -rf $top"
ip link add kbobr type bridge
ip link set kbobr up
for i in 1 2 3; do
	ip netns add kbo$i
	at_end "node $i broker stop --now; cluster $i stop; ip link del kbov$i; ip netns del kbo$i"
	ip link add kbov$i type veth peer name eth0 netns kbo$i
	ip link set kbov$i master kbobr up
	ip -n kbo$i addr add 10.97.0.$i/24 dev eth0
	ip -n kbo$i link set eth0 up
	ip -n kbo$i link set lo up
done

join=$(cluster 1 init --dir $top/1 --address 10.97.0.1 2>/dev/null) || bail "no cluster"
# as in a cluster that was upgraded
cluster 1 heal off --quiet
node 1 broker alter --config offsets.topic.num.partitions=3 --config transaction.state.log.num.partitions=3
node 1 topic create t --config delivery.timeout.ms=3000
echo a | node 1 produce t --transaction
node 1 consume t --group g --count 1 >/dev/null
node 1 topic create two --partitions 2
echo a | node 1 produce two --partition 1
node 1 group reset-offsets far --topic two:0 --to-earliest >/dev/null
check "one broker needs no more replicas" lacks "only 1 replica" cluster 1 status
for i in 2 3; do
	cluster $i join 10.97.0.1 --token "${join##* }" --dir $top/$i 2>/dev/null || bail "node $i does not join"
done
for topic in __consumer_offsets __transaction_state; do
	remedy="topic alter $topic --replication-factor 3"
	check "cluster status warns of $topic" comes_true 60 says "$topic has only 1 replica" cluster 2 status
	check "with the remedy" says "$remedy" cluster 2 status
	check "in JSON" says "$remedy" cluster 2 status --json
	check "and so does top" says "$remedy" node 2 top --count 1 --interval 50
	# shellcheck disable=SC2086 # words
	check "which works" node 2 $remedy --daemon-dir $top/daemon2
done
check "then the warning ends" comes_true 60 lacks "only 1 replica" cluster 2 status
check "in top, too" lacks "only 1 replica" node 2 top --count 1 --interval 50
for topic in __consumer_offsets __transaction_state; do
	check "min.insync.replicas of $topic has grown with it" comes_true 60 lacks "$topic has min.insync" cluster 2 status
	node 2 topic alter $topic --config min.insync.replicas=1
	remedy="topic alter $topic --config min.insync.replicas=2"
	check "a warning if one replica in sync is enough for $topic" comes_true 60 says "$remedy" cluster 2 status
	check "says top, too" comes_true 60 says "$remedy" node 2 top --count 1 --interval 50
	# shellcheck disable=SC2086 # words
	check_fails "nothing else of it can be changed" reserved node 2 $remedy --config retention.ms=1
	# shellcheck disable=SC2086 # words
	check_equal "the remedy works without a warning" "$(node 2 $remedy 2>&1; echo $?)" 0
done
check "then that warning ends" comes_true 60 lacks "min.insync.replicas" cluster 2 status
check "and groups commit" node 2 group reset-offsets g --topic t --to-earliest
preferred() { [ "$(node 2 partition list __transaction_state | grep -oE '[123],[123],[123]' | cut -c 1 | sort -u | wc -l)" = 3 ]; }
check "each broker is preferred for a partition" comes_true 60 preferred

# Node 2 has no replica of these topics. If node 1 coordinates the group, it reports the end of two/0.
check "a lag that is not known here" says "not counted.(1 partition|2 partitions) without" node 2 group describe far
check "is marked in top" says "far.*0\+" node 2 top --count 1 --interval 50
mkfifo "$T_TMP/go"
node 1 transaction run sh -c "echo open | kbroker --broker kbo1 produce t; read -r _ <$T_TMP/go" &
check "an open transaction at the leader" comes_true 60 says "held back 1 record" node 2 consume t --exit
echo >"$T_TMP/go"
wait $!

for i in 1 3; do
	cluster $i stop
done
for i in 1 3; do
	node $i broker stop --now 2>/dev/null
done
check_fails "produce without a leader" "no leader" node 2 produce t <<<b
check_equal "names the next step" "$(grep -c "cluster status" "$T_TMP/out")" 1
check_fails "bench produce" "no leader" node 2 bench produce t --count 1
done_testing
