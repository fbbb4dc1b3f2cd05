#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# tier: long
# needs: build-clients
# timeout: 2400
# A virtual machine takes a minute for the start of Java.
# Kafka's own kafka-acls.sh manages the ACLs that the command "kbroker acl" manages, and Kafka's client
# follows them.
. "$(dirname "$0")/lib.sh"

jars=${KBROKER_KAFKA:-}
command -v javac >/dev/null || skip_all "Java is not installed"
[ -d "$jars" ] || skip_all "Maven could not fetch Apache Kafka"
here || skip_all "the broker must be started and stopped"
javac -nowarn -d "$T_TMP" -cp "$jars/*" "$(dirname "$0")/Login.java" || bail "Login.java does not compile"
java=(java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Xmx256m -cp "$T_TMP:$jars/*")
cat >"$T_TMP/admin" <<'END'
security.protocol=SASL_PLAINTEXT
sasl.mechanism=SCRAM-SHA-256
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="secret";
END
acls()
{
	"${java[@]}" org.apache.kafka.tools.AclCommand --bootstrap-server "$B" --command-config "$T_TMP/admin" "$@" \
		>"$T_TMP/said" 2>&1 || sed 's/^/# /' "$T_TMP/said"
}

broker_start
topic_create orders
topic_create secret
kbroker listener add --sasl "$B"
for user in admin alice; do
	echo secret | kbroker user add "$user" --password-file -
done
kbroker broker alter --config super.users=User:admin --config authorizer.class.name=StandardAuthorizer

acls --add --allow-principal User:alice --consumer --topic ord --group readers --resource-pattern-type prefixed
check_equal "kafka-acls.sh adds ACLs for a consumer" "$(kbroker acl list | awk 'NR > 1 { print $1, $2, $3, $4, $5 }' | sort)" \
	"User:alice * allow describe topic:ord*
User:alice * allow read group:readers*
User:alice * allow read topic:ord*"
check_equal "Kafka's client sees the topics that it may see" "$("${java[@]}" Login "$B" SCRAM-SHA-256 alice secret topics 2>"$T_TMP/login")" "[orders]"
kbroker acl add alice write topic:secret --deny --host ::1
acls --list --topic secret
check "kafka-acls.sh shows the command's ACLs" grep -q "principal=User:alice, host=::1, operation=WRITE, permissionType=DENY" "$T_TMP/said"
acls --remove --force --deny-principal User:alice --deny-host ::1 --operation Write --topic secret
acls --remove --force --topic ord --resource-pattern-type prefixed
check_equal "and removes them" "$(kbroker acl list | awk 'NR > 1 { print $4, $5 }')" "read group:readers*"
done_testing
