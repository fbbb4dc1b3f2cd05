# SPDX-License-Identifier: GPL-2.0-only WITH Linux-syscall-note
#
# The management interface of kbroker. The UAPI header, the policies, the
# operation table and the reference page are generated from this file by
# tools/ynl/generate; the same attributes are what the metadata log of a
# standalone broker holds on disk, so numbers are never reused and integers are
# big-endian.

name: kbroker
protocol: genetlink-legacy
kernel-policy: per-op
uapi-header: linux/kbroker_netlink.h
doc: |
  Brokers, topics, partitions, consumer groups, operations and open devices of the
  kbroker module. A network namespace has at most one broker, and a request concerns the
  broker of the namespace in which its socket was opened. Changes need CAP_NET_ADMIN in
  the initial user namespace. The reply to a change is sent immediately and has the id
  of an operation; an event reports its end, and op-get shows its state.

definitions:
  -
    type: const
    name: broker-name-max
    value: 31
    doc: Longest name of a broker, bytes.
  -
    type: const
    name: topic-name-max
    value: 249
    doc: Longest name of a topic, bytes.
  -
    type: const
    name: config-name-max
    value: 63
    doc: Longest name of a config, bytes.
  -
    type: const
    name: config-value-max
    value: 1023
    doc: Longest value of a config, bytes.
  -
    type: const
    name: dir-max
    value: 4095
    doc: Longest path of a broker directory, bytes.
  -
    type: const
    name: topic-partitions-max
    value: 10000
    doc: Largest number of partitions of a topic.
  -
    type: const
    name: partition-max
    value: 9999
    doc: Largest number of a partition.
  -
    type: const
    name: id-max
    value: 2147483647
    doc: Largest id of a broker.
  -
    type: const
    name: mode-max
    value: 511
    doc: Largest mode, 0777.
  -
    type: const
    name: replication-factor-max
    value: 32767
    doc: Largest replication factor that a request can name.
  -
    type: const
    name: uuid-size
    value: 16
    doc: Size of a UUID, bytes.
  -
    type: const
    name: address-max
    value: 45
    doc: Longest text of an IPv4 or IPv6 address, bytes.
  -
    type: const
    name: host-max
    value: 255
    doc: Longest host name, bytes.
  -
    type: const
    name: listener-name-max
    value: 63
    doc: Longest name of a listener, bytes.
  -
    type: const
    name: group-name-max
    value: 249
    doc: Longest name of a consumer group, bytes.
  -
    type: const
    name: transactional-id-max
    value: 1024
    doc: Longest transactional id, bytes.
  -
    type: const
    name: group-offsets-max
    value: 1000
    doc: Largest number of offsets in one request.
  -
    type: const
    name: replicas-max
    value: 16
    doc: |
      Largest number of replicas of a partition, including those that a
      reassignment adds and removes.
  -
    type: const
    name: brokers-max
    value: 256
    doc: Largest number of brokers in a cluster.
  -
    type: const
    name: rack-max
    value: 63
    doc: Longest name of a rack, bytes.
  -
    type: const
    name: secret-max
    value: 64
    doc: Longest secret of a cluster, bytes.
  -
    type: const
    name: secret-min
    value: 16
    doc: Shortest secret of a cluster, bytes.
  -
    type: const
    name: assignment-max
    value: 32768
    doc: Longest replica assignment in one request, bytes.
  -
    type: const
    name: replica-set-max
    value: 512
    doc: Largest number of partitions in one replica-set.
  -
    type: const
    name: tls-path-max
    value: 1023
    doc: Longest path of a certificate or key, bytes.
  -
    type: const
    name: tls-message-max
    value: 383
    doc: Longest message of a TLS daemon, bytes.
  -
    type: const
    name: principal-rules-max
    value: 1023
    doc: Longest text of the rules that map subjects to principals, bytes.

  -
    type: const
    name: subject-max
    value: 511
    doc: Longest subject of a client certificate, bytes.
  -
    type: const
    name: user-name-max
    value: 249
    doc: Longest name of a user, bytes.
  -
    type: const
    name: principal-max
    value: 516
    doc: Longest principal of a connection, bytes.
  -
    type: const
    name: quota-name-max
    value: 255
    doc: Longest name of a user, client or address in a quota, bytes.
  -
    type: const
    name: mapping-groups-max
    value: 128
    doc: Largest number of supplementary groups of a mapped principal.

  -
    type: const
    name: entry-max
    value: 2047
    doc: Longest name, and longest value, of an entry of the cluster's metadata, bytes.
  -
    type: const
    name: salt-max
    value: 128
    doc: Longest salt of a password, bytes.
  -
    type: const
    name: digest-max
    value: 64
    doc: Longest key that is derived from a password, bytes.
  -
    type: const
    name: iterations-min
    value: 4096
    doc: Smallest number of iterations with which a password is hashed.
  -
    type: const
    name: iterations-max
    value: 16384
    doc: Largest number of iterations with which a password is hashed.
  -
    type: enum
    name: broker-state
    doc: state of a broker
    value-start: 0
    entries:
      -
        name: starting
        doc: reading its directory and recovering its logs
      -
        name: running
        doc: in service
      -
        name: stopping
        doc: closing its logs
      -
        name: stopped
        doc: stopped cleanly
      -
        name: failed
        doc: failed to start, or stopped because of an error
  -
    type: enum
    name: topic-state
    doc: state of a topic
    value-start: 0
    entries:
      -
        name: creating
        doc: being created, not usable yet
      -
        name: active
        doc: usable
      -
        name: deleting
        doc: being deleted, no longer usable
      -
        name: deleted
        doc: deleted
  -
    type: enum
    name: partition-state
    doc: state of a replica
    value-start: 0
    entries:
      -
        name: offline
        doc: not open, or failed to open
      -
        name: leader
        doc: accepts writes
      -
        name: repairing
        doc: a sync of the disk failed, and the unsynced records are being truncated
      -
        name: failed
        doc: stopped because of corruption or an I/O error
      -
        name: deleted
        doc: deleted
      -
        name: follower
        doc: copies the leader's records, or waits for a leader
      -
        name: remote
        doc: this broker has no replica, but other brokers do
  -
    type: enum
    name: op-kind
    doc: kind of an operation
    value-start: 0
    entries:
      -
        name: broker-start
        doc: start a broker
      -
        name: broker-stop
        doc: stop a broker
      -
        name: broker-alter
        doc: change owner, mode or configs of a broker
      -
        name: topic-create
        doc: create a topic
      -
        name: topic-delete
        doc: delete a topic
      -
        name: topic-alter
        doc: change owner, mode, configs or the number of partitions of a topic
      -
        name: delete-records
        doc: delete the oldest records of a partition
      -
        name: group-reset
        doc: set committed offsets of a group
      -
        name: group-delete
        doc: delete a group and its offsets
      -
        name: group-forget
        doc: delete committed offsets of a group
      -
        name: cluster-join
        doc: add a broker to a cluster
      -
        name: replica-set
        doc: apply the controller's decisions about partitions
      -
        name: topic-undelete
        doc: restore a deleted topic
      -
        name: topic-purge
        doc: remove the files of deleted topics and replicas
      -
        name: user-set
        doc: create a user, or change its passwords
      -
        name: user-delete
        doc: delete a user, or one of its passwords
      -
        name: quota-alter
        doc: change a quota
      -
        name: acl-set
        doc: create an ACL
      -
        name: acl-delete
        doc: delete ACLs
      -
        name: mapping-alter
        doc: map a principal to a Unix user, or remove the mapping
      -
        name: group-alter
        doc: change the configs of a group
      -
        name: validate
        doc: let the controller check a Kafka client's change without making it
  -
    type: enum
    name: op-state
    doc: state of an operation
    value-start: 0
    entries:
      -
        name: pending
        doc: waiting for its turn
      -
        name: running
        doc: in progress
      -
        name: done
        doc: succeeded
      -
        name: failed
        doc: failed
  -
    type: enum
    name: group-kind
    doc: kind of a group's members
    value-start: 0
    entries:
      -
        name: none
        doc: no members
      -
        name: classic
        doc: clients that use Kafka's classic group protocol
      -
        name: device
        doc: open devices
      -
        name: consumer
        doc: clients that use Kafka's consumer group protocol, with or without open devices; the group may be empty
      -
        name: share
        doc: workers of a queue, and Kafka's share consumers; the group may be empty
  -
    type: enum
    name: group-state
    doc: state of a group
    value-start: 0
    entries:
      -
        name: empty
        doc: no members
      -
        name: preparing-rebalance
        doc: waiting for its members to join
      -
        name: completing-rebalance
        doc: waiting for the assignment from the group's leader
      -
        name: stable
        doc: its members are consuming
      -
        name: dead
        doc: deleted
      -
        name: assigning
        doc: the broker has not assigned its partitions yet
      -
        name: reconciling
        doc: partitions are moving between its members
  -
    type: enum
    name: transaction-state
    doc: state of a transactional id
    value-start: 0
    entries:
      -
        name: empty
        doc: no transaction yet
      -
        name: ongoing
        doc: a transaction is open
      -
        name: prepare-commit
        doc: the transaction is being committed
      -
        name: prepare-abort
        doc: the transaction is being aborted
      -
        name: complete-commit
        doc: the last transaction was committed
      -
        name: complete-abort
        doc: the last transaction was aborted
      -
        name: dead
        doc: expired
  -
    type: enum
    name: config-source
    doc: where a config's value comes from
    value-start: 0
    entries:
      -
        name: default
        doc: the built-in default
      -
        name: broker
        doc: the broker's configs
      -
        name: topic
        doc: the topic's configs
      -
        name: cluster
        doc: the defaults for all brokers of the cluster
  -
    type: enum
    name: reason
    doc: reason of an event
    value-start: 0
    entries:
      -
        name: created
        doc: the object was created
      -
        name: changed
        doc: the object's settings changed
      -
        name: deleted
        doc: the object was deleted
      -
        name: state
        doc: the object's state changed
  -
    type: enum
    name: cluster-state
    doc: a broker's membership in a cluster
    value-start: 0
    entries:
      -
        name: standalone
        doc: in no cluster; leads all its partitions
      -
        name: waiting
        doc: in a cluster, but without a broker epoch yet; leads nothing
      -
        name: active
        doc: in a cluster, with a broker epoch
      -
        name: fenced
        doc: in a cluster, but the controller has ended its session
  -
    type: enum
    name: replica-role
    doc: role of a broker for a partition
    value-start: 0
    entries:
      -
        name: none
        doc: has no replica
      -
        name: follower
        doc: copies the leader's records
      -
        name: leader
        doc: accepts writes
  -
    type: enum
    name: request-kind
    doc: kind of a request to the controller
    value-start: 0
    entries:
      -
        name: isr
        doc: change the in-sync replicas of a partition
      -
        name: topic-new
        doc: create a topic
      -
        name: topic-set
        doc: change a topic
      -
        name: topic-del
        doc: delete a topic
      -
        name: leave
        doc: elect new leaders for the broker's partitions before it stops
      -
        name: broker-set
        doc: change the configs that all brokers of the cluster have by default
      -
        name: topic-undel
        doc: restore a deleted topic
      -
        name: elect
        doc: |
          elect the preferred leader of a partition, or of all partitions if the
          request names none
      -
        name: elect-unclean
        doc: |
          elect any replica as the leader of a partition if none has all committed
          records
      -
        name: reassign
        doc: |
          move a partition to the brokers in assignment, or cancel its reassignment
          if that has none
      -
        name: entries
        doc: change entries of the cluster's metadata
  -
    type: enum
    name: client-auth
    doc: whether the clients of a TLS listener need a certificate
    value-start: 0
    entries:
      -
        name: none
        doc: clients are not asked for a certificate
      -
        name: requested
        doc: a certificate is checked if the client sends one
      -
        name: required
        doc: clients without a valid certificate are refused
  -
    type: enum
    name: cluster-tls
    doc: whether the connections between the brokers of a cluster are encrypted
    value-start: 0
    entries:
      -
        name: "off"
        doc: the broker connects to the listeners of other brokers itself
      -
        name: optional
        doc: it asks its daemon for an encrypted connection first
      -
        name: required
        doc: it uses and serves only encrypted connections that its daemon has made
  -
    type: enum
    name: withdrawn
    doc: why a broker redirects or refuses its clients
    value-start: 0
    entries:
      -
        name: "no"
        doc: it does not
      -
        name: sick
        doc: its disk or its network link is unhealthy, so it may not learn of new leaders
      -
        name: outcast
        doc: its records may differ from those of the cluster
  -
    type: enum
    name: readiness
    doc: whether a broker is ready, or why it is not
    value-start: 0
    entries:
      -
        name: starting
        doc: it is opening its logs
      -
        name: no-controller
        doc: it has no session with a controller
      -
        name: catching-up
        doc: it waits for the controller's state, or for its replicas
      -
        name: ready
        doc: it is ready
      -
        name: stopping
        doc: it is shutting down
      -
        name: outcast
        doc: it serves no client, because its records may differ from those of the cluster
  -
    type: enum
    name: awaited
    doc: why a partition keeps a broker from becoming ready
    value-start: 0
    entries:
      -
        name: "no"
        doc: it does not
      -
        name: state
        doc: the broker has not received the partition's state, or could not apply it
      -
        name: log
        doc: the replica's log is lost, or is being repaired
      -
        name: isr
        doc: the replica is not in sync
  -
    type: enum
    name: listener-state
    doc: state of a listener
    value-start: 0
    entries:
      -
        name: open
        doc: accepts clients
      -
        name: waiting
        doc: the TLS daemon is not running, or has not opened the listener yet
      -
        name: failed
        doc: the TLS daemon cannot open the listener
  -
    type: flags
    name: direction
    doc: direction in which a device is open
    entries:
      -
        name: read
        doc: reading
      -
        name: write
        doc: writing
  -
    type: enum
    name: job-state
    doc: state of an unfinished job, as the coordinator has stored it
    value-start: 0
    entries:
      -
        name: waiting
        doc: waits for a worker or for its key, or a worker holds it
      -
        name: working
        doc: a worker holds it; only job-get reports this state
      -
        name: delayed
        doc: waits for its time, or pauses before a retry
      -
        name: rejected
        doc: was rejected, and waits for its dead letter
      -
        name: exhausted
        doc: has failed too often, and waits for its dead letter
      -
        name: unread
        doc: waits, and its record may name a later time
  -
    type: flags
    name: defaults
    doc: defaults that a share group's configs have for a topic, if they are not Kafka's
    entries:
      -
        name: queue
        doc: the defaults of a queue
      -
        name: may-create
        doc: the dead-letter topic is created if it is missing
  -
    type: flags
    name: sasl-mechanism
    doc: mechanism with which clients authenticate
    entries:
      -
        name: scram-sha-256
        doc: SCRAM-SHA-256
      -
        name: scram-sha-512
        doc: SCRAM-SHA-512
      -
        name: plain
        doc: PLAIN, which sends the password and needs TLS
      -
        name: oauthbearer
        doc: OAUTHBEARER, which sends a token for kbroker-tokend to verify
  -
    type: enum
    name: acl-resource
    doc: type of the resource that an ACL protects
    value-start: 2
    entries:
      -
        name: topic
        doc: topics
      -
        name: group
        doc: consumer groups
      -
        name: cluster
        doc: the broker itself; its name is kafka-cluster
      -
        name: transactional-id
        doc: transactional ids
  -
    type: enum
    name: acl-pattern
    doc: meaning of an ACL's name
    value-start: 3
    entries:
      -
        name: literal
        doc: the name itself; "*" stands for all
      -
        name: prefixed
        doc: all names that begin with it
  -
    type: enum
    name: acl-operation
    doc: the operation that an ACL allows or denies
    value-start: 2
    entries:
      -
        name: all
        doc: all operations
      -
        name: read
        doc: consume a topic; join a group and commit its offsets
      -
        name: write
        doc: produce to a topic; use a transactional id
      -
        name: create
        doc: create topics
      -
        name: delete
        doc: delete a topic, its records, or a group
      -
        name: alter
        doc: add partitions to a topic; change users, ACLs and replicas
      -
        name: describe
        doc: see that the resource exists, and its state
      -
        name: cluster-action
        doc: write transaction markers
      -
        name: describe-configs
        doc: see configs
      -
        name: alter-configs
        doc: change configs
      -
        name: idempotent-write
        doc: get a producer id
  -
    type: enum
    name: acl-permission
    doc: effect of an ACL
    value-start: 2
    entries:
      -
        name: deny
        doc: deny; this overrides all ACLs that allow
      -
        name: allow
        doc: allow
  -
    type: enum
    name: audit-kind
    doc: kind of a record of the audit trail
    entries:
      -
        name: refusal
        doc: a request of a Kafka client was denied
      -
        name: open-refusal
        doc: a process was denied access to a device
      -
        name: login-failure
        doc: a Kafka client has failed to authenticate
      -
        name: request
        doc: a process or a Kafka client has started an operation that can change permissions
      -
        name: change
        doc: permissions have changed at this broker
  -
    type: enum
    name: remote-state
    doc: state of a tiered partition's remote storage, as seen by its leader
    entries:
      -
        name: ok
        doc: the store works
      -
        name: no-service
        doc: the service "kbroker tier run" is not running on this broker
      -
        name: loading
        doc: the service has not yet compared the store with the log in this leader epoch
      -
        name: failing
        doc: the last request to the store has failed, or one has waited for 10 seconds
      -
        name: not-owner
        doc: this broker does not own the store, and only reads it
      -
        name: conflict
        doc: two topics use the same records in the store, so neither may change them
  -
    type: enum
    name: hold-state
    doc: why a topic without a retention time keeps records that are older than the default
    entries:
      -
        name: none
        doc: it keeps none
      -
        name: limited
        doc: a group holds them until retention.hold.max.ms has passed, or the disk runs low
      -
        name: unlimited
        doc: a group holds them until it has finished them
      -
        name: unknown
        doc: a coordinator does not answer, so any group might need them
      -
        name: refusing
        doc: like unlimited, and the topic refuses writes, because a replica's disk is low

attribute-sets:
  -
    name: config
    doc: A config and its value.
    attributes:
      -
        name: name
        type: string
        doc: Kafka's name of the config, for example retention.ms.
        checks:
          max-len: config-name-max
      -
        name: value
        type: string
        doc: Value as text. A request without it resets the config to its default.
        checks:
          max-len: config-value-max
  -
    name: pin
    doc: A broker that uses the module, which therefore cannot be unloaded.
    attributes:
      -
        name: name
        type: string
        doc: Name of the broker.
        checks:
          max-len: broker-name-max
      -
        name: state
        type: u8
        enum: broker-state
        doc: State.
      -
        name: netns
        type: u32
        byte-order: big-endian
        doc: Inode number of its network namespace; absent after that namespace has ended.
      -
        name: dir
        type: string
        doc: Directory of its logs, as given in broker-new.
        checks:
          max-len: dir-max
      -
        name: device
        type: string
        doc: |
          Device number MAJOR:MINOR of the file system that the broker uses, as
          in /proc/self/mountinfo. It cannot be unmounted while the broker runs.
      -
        name: handles
        type: u32
        byte-order: big-endian
        doc: Number of open devices of its topics.
  -
    name: module
    doc: The module itself.
    attributes:
      -
        name: version
        type: string
        doc: Version of the module.
      -
        name: features
        type: u64
        byte-order: big-endian
        doc: Supported features, KBROKER_FEATURE_* of linux/kbroker.h.
      -
        name: major
        type: u32
        byte-order: big-endian
        doc: Major number of its character devices.
      -
        name: pin
        type: nest
        nested-attributes: pin
        multi-attr: true
        doc: |
          A running broker. A caller without CAP_NET_ADMIN in the initial user
          namespace only sees the broker of its own network namespace.
  -
    name: shortage
    doc: A memory limit at which the broker refuses requests.
    attributes:
      -
        name: config
        type: string
        doc: Name of the broker config that sets the limit.
      -
        name: age-ms
        type: u64
        byte-order: big-endian
        doc: Milliseconds since a client last reached the limit, or its own share of it.
  -
    name: throttle
    doc: The throttling by all quotas of one kind since the broker started.
    attributes:
      -
        name: quota
        type: string
        doc: Kafka's name for the kind of quota, such as producer_byte_rate.
      -
        name: count
        type: u64
        byte-order: big-endian
        doc: Number of times that a connection or a caller of a device was throttled.
      -
        name: total-ms
        type: u64
        byte-order: big-endian
        doc: |
          Sum of the delays in milliseconds. Each counts in full when it begins,
          even if the connection closes or the quota changes before it ends.
  -
    name: broker
    doc: A broker.
    attributes:
      -
        name: name
        type: string
        doc: |
          Name of the broker, and of the directory below /dev with its devices.
          The default in broker-new is "kbroker". Other requests may omit it; if
          given, it must be the name of the broker in this network namespace.
        checks:
          max-len: broker-name-max
      -
        name: id
        type: u32
        byte-order: big-endian
        doc: Kafka's node.id. The default in broker-new is the id stored in the directory, or 1.
        checks:
          max: id-max
      -
        name: dir
        type: string
        doc: |
          Directory of its logs: an absolute path, as seen by the caller.
        checks:
          max-len: dir-max
      -
        name: uid
        type: u32
        byte-order: big-endian
        doc: |
          Owner of the broker, and default owner of its topics. The default in
          broker-new is the owner stored in the directory, or root.
      -
        name: gid
        type: u32
        byte-order: big-endian
        doc: |
          Group of the broker, and default group of its topics. The default in
          broker-new is the group stored in the directory, or root.
      -
        name: mode
        type: u16
        byte-order: big-endian
        doc: |
          Default mode of its topics, up to 0777. The default in broker-new is the
          mode stored in the directory, or 0660.
        checks:
          max: mode-max
      -
        name: state
        type: u8
        enum: broker-state
        doc: State.
      -
        name: directory-id
        type: binary
        display-hint: uuid
        doc: directory.id of its meta.properties.
        checks:
          exact-len: uuid-size
      -
        name: cluster-id
        type: string
        doc: cluster.id of its meta.properties; absent if the broker is in no cluster.
      -
        name: topics
        type: u32
        byte-order: big-endian
        doc: Number of topics.
      -
        name: partitions
        type: u32
        byte-order: big-endian
        doc: Number of partitions in all topics.
      -
        name: config
        type: nest
        nested-attributes: config
        multi-attr: true
        doc: A config. A reply has only configs that were set; config-get shows all.
      -
        name: device
        type: string
        doc: |
          Device number MAJOR:MINOR of the file system that the broker uses, as
          in /proc/self/mountinfo. It cannot be unmounted while the broker runs.
      -
        name: fs-type
        type: string
        doc: Type of that file system.
      -
        name: handles
        type: u32
        byte-order: big-endian
        doc: Number of open devices of its topics.
      -
        name: unsynced-bytes
        type: u64
        byte-order: big-endian
        doc: Bytes that were appended but may not be on stable storage yet.
      -
        name: started-ms
        type: u64
        byte-order: big-endian
        doc: Time of its startup, in milliseconds since the epoch.
      -
        name: op-id
        type: u32
        byte-order: big-endian
        doc: Id of the operation that the request has started.
      -
        name: event-seq
        type: u64
        byte-order: big-endian
        doc: Number of the event; events of a network namespace are numbered without gaps.
      -
        name: event-reason
        type: u8
        enum: reason
        doc: Reason of the event.
      -
        name: listener
        type: nest
        nested-attributes: listener-params
        multi-attr: true
        doc: A listener for Kafka's clients, in broker-new.
      -
        name: producer-ids
        type: u64
        byte-order: big-endian
        doc: |
          Versions up to 0.3.0 have reserved all smaller producer ids. Only in the
          metadata log.
      -
        name: now
        type: flag
        doc: |
          Stop immediately, without waiting for held jobs or for the controller to elect
          new leaders for the broker's partitions.
      -
        name: crash
        type: flag
        doc: |
          Stop immediately as if the broker had crashed. Nothing is synced, and the logs
          are recovered at the next startup.
      -
        name: sync-rounds
        type: u64
        byte-order: big-endian
        doc: Number of syncs since the broker was started.
      -
        name: sync-writers
        type: u64
        byte-order: big-endian
        doc: Number of writers that waited for these syncs.
      -
        name: sync-usecs
        type: u64
        byte-order: big-endian
        doc: Total duration of these syncs, in microseconds.
      -
        name: sync-errors
        type: u64
        byte-order: big-endian
        doc: Number of logs whose sync failed.
      -
        name: default
        type: nest
        nested-attributes: config
        multi-attr: true
        doc: |
          A config for all brokers of the cluster, which the broker's own config
          overrides. A reply has those that were set.
      -
        name: decided
        type: flag
        doc: |
          The cluster's controller has decided on the defaults. Without it a member
          asks the controller.
      -
        name: dynamic
        type: nest
        nested-attributes: config
        multi-attr: true
        doc: |
          A config that a Kafka client has set for this broker. It overrides what
          broker-new or broker-set has given, until broker-set sets or resets the
          config. In a reply, config includes these; in the metadata log it does not.
      -
        name: return-ms
        type: u32
        byte-order: big-endian
        doc: |
          The stop is the first half of a restart: the broker will run again within
          this many milliseconds after it has ceased to serve. 0 is a plain stop.
      -
        name: sync-age-ms
        type: u64
        byte-order: big-endian
        doc: Age of the oldest running sync that writers wait for, in milliseconds; else 0.
      -
        name: frozen
        type: flag
        doc: The file system of the broker's directory is frozen, so all writes wait.
      -
        name: shortage
        type: nest
        nested-attributes: shortage
        multi-attr: true
        doc: A limit that was reached since the broker's startup.
      -
        name: throttle
        type: nest
        nested-attributes: throttle
        multi-attr: true
        doc: The throttling by one kind of quota. A reply has all kinds.
  -
    name: broker-record
    subset-of: broker
    doc: A broker in a record of the metadata log.
    attributes:
      -
        name: uid
      -
        name: gid
      -
        name: mode
      -
        name: config
      -
        name: producer-ids
      -
        name: default
      -
        name: dynamic
  -
    name: topic
    doc: A topic.
    attributes:
      -
        name: broker
        type: string
        doc: |
          Name of the broker. Requests may omit it; if given, it must be the
          name of the broker in this network namespace.
        checks:
          max-len: broker-name-max
      -
        name: name
        type: string
        doc: Name of the topic, 1 to 249 letters, digits, '.', '_' or '-', except "." and "..".
        checks:
          max-len: topic-name-max
      -
        name: id
        type: binary
        display-hint: uuid
        doc: UUID of the topic.
        checks:
          exact-len: uuid-size
      -
        name: partitions
        type: u32
        byte-order: big-endian
        doc: |
          Number of partitions. The default in topic-new is the broker's
          num.partitions. In topic-set it is the new total, which can only grow.
        checks:
          min: 1
          max: topic-partitions-max
      -
        name: replication-factor
        type: u16
        byte-order: big-endian
        doc: |
          Number of replicas of each partition. The default is the broker's
          default.replication.factor.
        checks:
          min: 1
          max: replication-factor-max
      -
        name: uid
        type: u32
        byte-order: big-endian
        doc: Owner of the topic. The default in topic-new is the broker's owner.
      -
        name: gid
        type: u32
        byte-order: big-endian
        doc: Group of the topic. The default in topic-new is the broker's group.
      -
        name: mode
        type: u16
        byte-order: big-endian
        doc: |
          Permissions to consume (read) and to produce (write). The default in
          topic-new is the broker's mode.
        checks:
          max: mode-max
      -
        name: internal
        type: flag
        doc: |
          The topic is one of the broker's own, such as __consumer_offsets. Only
          the broker creates and writes it, and only root can read it.
      -
        name: state
        type: u8
        enum: topic-state
        doc: State.
      -
        name: config
        type: nest
        nested-attributes: config
        multi-attr: true
        doc: A config. A reply has only configs that were set; config-get shows all.
      -
        name: handles
        type: u32
        byte-order: big-endian
        doc: Number of open devices of the topic.
      -
        name: op-id
        type: u32
        byte-order: big-endian
        doc: Id of the operation that the request has started.
      -
        name: event-seq
        type: u64
        byte-order: big-endian
        doc: Number of the event; events of a network namespace are numbered without gaps.
      -
        name: event-reason
        type: u8
        enum: reason
        doc: Reason of the event.
      -
        name: now
        type: flag
        doc: Do not keep the topic's records for topic-undel.
      -
        name: undeleted
        type: u32
        byte-order: big-endian
        doc: |
          The controller is restoring a deleted topic, which had this number of
          partitions. The broker uses what it has kept of them, and reports what it
          lacks as lost.
      -
        name: deleted
        type: flag
        doc: In found-get, the topic is deleted, and the broker has kept it.
      -
        name: logs
        type: binary
        doc: |
          In found-get, logs that the broker has of the topic. Each has 16 bytes,
          big-endian, which are the number of the partition (u32), the leader epoch of
          the last record (s32, -1 if unknown), and the offset after that record (s64,
          -1 if the log is corrupt or its end is unknown).
      -
        name: pipe-error
        type: u32
        byte-order: big-endian
        doc: |
          The errno of the last failed close() of one of the topic's devices on this
          broker; absent if there was none since the broker started.
      -
        name: pipe-error-age-ms
        type: u64
        byte-order: big-endian
        doc: Milliseconds since that close.
      -
        name: expired-records
        type: u64
        byte-order: big-endian
        doc: Never sent.
      -
        name: expired-age-ms
        type: u64
        byte-order: big-endian
        doc: Never sent.
      -
        name: expired-oldest-ms
        type: u64
        byte-order: big-endian
        doc: Never sent.
      -
        name: hold-state
        type: u8
        enum: hold-state
        doc: |
          The highest state of the partitions that this broker leads; absent if that
          is none.
      -
        name: hold-group
        type: string
        doc: The group that causes that state; absent if it is not known.
      -
        name: overtaken-group
        type: string
        doc: |
          The last group whose limited hold has ended on this broker, so that retention
          deleted its unread records; absent if there was none since the broker started.
      -
        name: overtaken-age-ms
        type: u64
        byte-order: big-endian
        doc: Milliseconds since that deletion.
  -
    name: topic-record
    subset-of: topic
    doc: A topic in a record of the metadata log.
    attributes:
      -
        name: name
      -
        name: id
      -
        name: partitions
      -
        name: replication-factor
      -
        name: uid
      -
        name: gid
      -
        name: mode
      -
        name: config
  -
    name: partition
    doc: A partition, and the state of this broker's replica.
    attributes:
      -
        name: broker
        type: string
        doc: |
          Name of the broker. Requests may omit it; if given, it must be the
          name of the broker in this network namespace.
        checks:
          max-len: broker-name-max
      -
        name: topic
        type: string
        doc: Name of the topic. A dump without it shows all topics.
        checks:
          max-len: topic-name-max
      -
        name: index
        type: u32
        byte-order: big-endian
        doc: Number of the partition.
        checks:
          max: partition-max
      -
        name: state
        type: u8
        enum: partition-state
        doc: State of the replica.
      -
        name: error
        type: u32
        byte-order: big-endian
        doc: Error number that stopped the replica; absent if none did.
      -
        name: damaged-offset
        type: s64
        byte-order: big-endian
        doc: |
          First corrupt offset that the broker has found; absent if there is none. The
          state shows whether the partition was stopped because of it.
      -
        name: leader
        type: s32
        byte-order: big-endian
        doc: node.id of the leader, or -1.
      -
        name: leader-epoch
        type: s32
        byte-order: big-endian
        doc: Leader epoch; it rises with each change of the leader.
      -
        name: replica
        type: s32
        byte-order: big-endian
        multi-attr: true
        doc: node.id of a broker that has a replica.
      -
        name: isr
        type: s32
        byte-order: big-endian
        multi-attr: true
        doc: node.id of a broker whose replica is in sync.
      -
        name: log-start
        type: s64
        byte-order: big-endian
        doc: |
          First offset of the log. In partition-set it is the new log start: all
          records before it are deleted, and -1 stands for the high watermark.
      -
        name: high-watermark
        type: s64
        byte-order: big-endian
        doc: |
          High watermark: consumers can read the records before this offset.
      -
        name: log-end
        type: s64
        byte-order: big-endian
        doc: Offset that the next record will get.
      -
        name: synced-end
        type: s64
        byte-order: big-endian
        doc: All records before this offset are on stable storage.
      -
        name: segments
        type: u32
        byte-order: big-endian
        doc: Number of segments of the log.
      -
        name: bytes
        type: u64
        byte-order: big-endian
        doc: Size of all segments, in bytes.
      -
        name: unsynced-bytes
        type: u64
        byte-order: big-endian
        doc: Bytes that were appended but may not be on stable storage yet.
      -
        name: readers
        type: u32
        byte-order: big-endian
        doc: Number of open devices that read the partition, including those of "all".
      -
        name: writers
        type: u32
        byte-order: big-endian
        doc: Number of open devices that can write to the partition, including those of "all".
      -
        name: minor
        type: u32
        byte-order: big-endian
        doc: Minor number of the partition's device.
      -
        name: op-id
        type: u32
        byte-order: big-endian
        doc: Id of the operation that the request has started.
      -
        name: event-seq
        type: u64
        byte-order: big-endian
        doc: Number of the event; events of a network namespace are numbered without gaps.
      -
        name: event-reason
        type: u8
        enum: reason
        doc: Reason of the event.
      -
        name: compacted-end
        type: s64
        byte-order: big-endian
        doc: |
          Before this offset, compaction has left only the newest record of each
          key; absent if the log was never compacted.
      -
        name: compaction-percent
        type: u32
        byte-order: big-endian
        doc: |
          How much of the compaction that is under way is done, in per cent;
          absent if none is.
      -
        name: last-stable-offset
        type: s64
        byte-order: big-endian
        doc: |
          Last stable offset: readers of committed records get those before it.
          It is below the high watermark while a transaction is open.
      -
        name: txn-producer
        type: s64
        byte-order: big-endian
        doc: |
          Producer id of the oldest open transaction, for which readers wait;
          absent if none is open.
      -
        name: txn-offset
        type: s64
        byte-order: big-endian
        doc: First offset of that transaction.
      -
        name: txn-began-ms
        type: u64
        byte-order: big-endian
        doc: Timestamp of its first batch, in milliseconds since the epoch.
      -
        name: oldest-ms
        type: u64
        byte-order: big-endian
        doc: |
          Timestamp of the batch at the log start, in milliseconds since the
          epoch; absent if there is none, or it is not known. It can be that of
          a later batch if the log starts before local-start, or if the request
          names no topic.
      -
        name: append-error
        type: u32
        byte-order: big-endian
        doc: |
          The errno of the last append that this broker could not store; absent if
          there was none.
      -
        name: append-error-age-ms
        type: u64
        byte-order: big-endian
        doc: Milliseconds since that append.
      -
        name: lost-offset
        type: s64
        byte-order: big-endian
        doc: |
          First offset at which the partition has continued without records that may
          have been acknowledged; absent if it has not since the broker's startup.
      -
        name: local-start
        type: s64
        byte-order: big-endian
        doc: |
          First offset on this broker's disk. Only the replicas of a tiered
          partition have this attribute and the following ones.
      -
        name: remote-end
        type: s64
        byte-order: big-endian
        doc: |
          Offset up to which the remote storage is known to have the log.
      -
        name: remote-bytes
        type: u64
        byte-order: big-endian
        doc: |
          Size of the partition in the remote storage.
      -
        name: remote-lag-bytes
        type: u64
        byte-order: big-endian
        doc: |
          Estimated size of the records from remote-end on.
      -
        name: remote-lag-ms
        type: u64
        byte-order: big-endian
        doc: |
          Age of the batch at remote-end; absent if there is none.
      -
        name: remote-state
        type: u8
        enum: remote-state
        doc: |
          State of the remote storage; only at the leader.
      -
        name: remote-lost-start
        type: s64
        byte-order: big-endian
        doc: |
          First offset that is missing or corrupt in the remote storage; only at the
          leader, and absent if none is known.
      -
        name: remote-lost-end
        type: s64
        byte-order: big-endian
        doc: |
          End of that range.
      -
        name: remote-start-unknown
        type: flag
        doc: |
          The broker has lost the log start, and shows 0 until the service has read
          it from the remote storage.
      -
        name: remote-history
        type: binary
        doc: |
          Which objects in the remote storage have the records, as the service has
          reported to the leader; it can be empty. Absent in dumps.
      -
        name: all-compacted-end
        type: s64
        byte-order: big-endian
        doc: |
          The lowest compacted-end of all replicas. One that the current leader has
          not heard from counts as 0. Only in a cluster, together with compacted-end.
  -
    name: op
    doc: An operation. The last 256 operations that have ended are kept.
    attributes:
      -
        name: id
        type: u32
        byte-order: big-endian
        doc: Id of the operation, unique in the network namespace and never 0.
        checks:
          min: 1
      -
        name: kind
        type: u8
        enum: op-kind
        doc: Kind of the operation.
      -
        name: state
        type: u8
        enum: op-state
        doc: State of the operation.
      -
        name: object
        type: string
        doc: Name of the broker, topic or group that the operation changes.
        checks:
          max-len: topic-name-max
      -
        name: error
        type: u32
        byte-order: big-endian
        doc: Error number, if the operation has failed.
      -
        name: message
        type: string
        doc: Why the operation has failed, or what it has done, in one sentence.
      -
        name: done
        type: u32
        byte-order: big-endian
        doc: Completed part of the total.
      -
        name: total
        type: u32
        byte-order: big-endian
        doc: Total amount of work; absent if unknown.
      -
        name: event-seq
        type: u64
        byte-order: big-endian
        doc: Number of the event; events of a network namespace are numbered without gaps.
      -
        name: event-reason
        type: u8
        enum: reason
        doc: Reason of the event.
  -
    name: handle
    doc: An open device. An open of "all" is shown once for each partition.
    attributes:
      -
        name: broker
        type: string
        doc: Name of the broker; requests may omit it.
        checks:
          max-len: broker-name-max
      -
        name: topic
        type: string
        doc: Name of the topic. A request without it shows all topics.
        checks:
          max-len: topic-name-max
      -
        name: partition
        type: u32
        byte-order: big-endian
        doc: Number of the partition. A request without it shows all partitions.
        checks:
          max: partition-max
      -
        name: all
        type: flag
        doc: The process has opened "all", not the partition's device.
      -
        name: pid
        type: u32
        byte-order: big-endian
        doc: Process that has opened the device, in the initial pid namespace.
      -
        name: comm
        type: string
        doc: Name of the process.
      -
        name: direction
        type: u8
        enum: direction
        enum-as-flags: true
        doc: Whether the device is open for reading, writing or both.
      -
        name: format
        type: u8
        doc: Format, see enum kbroker_format of linux/kbroker.h.
      -
        name: position
        type: s64
        byte-order: big-endian
        doc: |
          Offset of the next record to be read; readers only. A queue's worker has
          no position and no lag, nor has a reader without an in-sync replica here.
      -
        name: lag-records
        type: u64
        byte-order: big-endian
        doc: |
          Number of records between the position and the end for this reader:
          the last stable offset, or the high watermark if it also reads
          uncommitted records; readers only.
      -
        name: lag-bytes
        type: u64
        byte-order: big-endian
        doc: Estimated number of bytes between the position and the end of the log; readers only.
      -
        name: lag-ms
        type: u64
        byte-order: big-endian
        doc: |
          Age of the next batch to be read, in milliseconds; 0 at the end, absent
          if unknown, as in remote storage; readers only.
      -
        name: lost
        type: u64
        byte-order: big-endian
        doc: Number of records that retention deleted before they were read; readers only.
      -
        name: held-records
        type: u64
        byte-order: big-endian
        doc: |
          Number of further records that an open transaction keeps from the
          reader; absent if there are none.
  -
    name: config-entry
    doc: An effective config of a broker or a topic.
    attributes:
      -
        name: broker
        type: string
        doc: Name of the broker; requests may omit it.
        checks:
          max-len: broker-name-max
      -
        name: topic
        type: string
        doc: Name of the topic. A request without it shows the broker's configs.
        checks:
          max-len: topic-name-max
      -
        name: name
        type: string
        doc: Kafka's name of the config, for example retention.ms.
        checks:
          max-len: config-name-max
      -
        name: value
        type: string
        doc: Effective value as text.
        checks:
          max-len: config-value-max
      -
        name: source
        type: u8
        enum: config-source
        doc: Where the value comes from.
      -
        name: default
        type: string
        doc: Value that would apply if the config were not set on this broker or topic.
        checks:
          max-len: config-value-max
  -
    name: listener
    doc: A socket on which the broker accepts Kafka's clients.
    attributes:
      -
        name: broker
        type: string
        doc: Name of the broker; requests may omit it.
        checks:
          max-len: broker-name-max
      -
        name: id
        type: u32
        byte-order: big-endian
        doc: Id, unique while the broker runs and never 0.
        checks:
          min: 1
      -
        name: address
        type: string
        doc: IPv4 or IPv6 address as text; "0.0.0.0" and "::" stand for all addresses.
        checks:
          max-len: address-max
      -
        name: port
        type: u16
        byte-order: big-endian
        doc: TCP port. If a request omits it or gives 0, the kernel chooses one.
      -
        name: advertised-host
        type: string
        doc: |
          Host name or address that is advertised to clients. By default, it is the
          address that the client has connected to.
        checks:
          max-len: host-max
      -
        name: advertised-port
        type: u16
        byte-order: big-endian
        doc: |
          Port that is advertised to clients. By default, it is the port that the client
          has connected to.
      -
        name: uid
        type: u32
        byte-order: big-endian
        doc: User that the clients act as. The default is the broker's owner.
      -
        name: gid
        type: u32
        byte-order: big-endian
        doc: Group that the clients act as. The default is the broker's group.
      -
        name: connections
        type: u32
        byte-order: big-endian
        doc: Number of open connections.
      -
        name: accepted
        type: u64
        byte-order: big-endian
        doc: Number of connections since the listener was added.
      -
        name: refused
        type: u64
        byte-order: big-endian
        doc: |
          Number of connections that were closed immediately because there were too
          many, or because a listener with unix-users could not identify the client.
      -
        name: malformed
        type: u64
        byte-order: big-endian
        doc: Number of connections that were closed because of a malformed or unsupported request.
      -
        name: event-seq
        type: u64
        byte-order: big-endian
        doc: Number of the event; events of a network namespace are numbered without gaps.
      -
        name: event-reason
        type: u8
        enum: reason
        doc: Reason of the event.
      -
        name: certificate
        type: string
        doc: |
          Path of the PEM file with the server's certificate and those of its issuers. A
          listener with this attribute uses TLS.
        checks:
          max-len: tls-path-max
      -
        name: key
        type: string
        doc: Path of the PEM file with the certificate's private key. The default is certificate.
        checks:
          max-len: tls-path-max
      -
        name: client-ca
        type: string
        doc: Path of the PEM file with the CAs that issue the clients' certificates.
        checks:
          max-len: tls-path-max
      -
        name: client-auth
        type: u8
        enum: client-auth
        doc: |
          Whether clients need a certificate. The default is required with client-ca,
          otherwise none.
        checks:
          max: 2
      -
        name: state
        type: u8
        enum: listener-state
        doc: State of the listener.
        checks:
          max: 2
      -
        name: message
        type: string
        doc: Why the TLS daemon cannot open the listener.
        checks:
          max-len: tls-message-max
      -
        name: valid-until-ms
        type: u64
        byte-order: big-endian
        doc: When the listener's certificate expires, in milliseconds since 1970.
      -
        name: sasl
        type: u8
        enum: sasl-mechanism
        enum-as-flags: true
        doc: |
          Mechanisms with which clients can authenticate. A listener with this attribute
          serves only authenticated clients. PLAIN needs certificate, unless the
          module's parameter plain_without_tls is set. Clients of OAUTHBEARER are
          disconnected unless the listener has uid or the broker uses ACLs.
        checks:
          min: 1
          max: 15
      -
        name: principal-rules
        type: string
        doc: |
          Rules with which the TLS daemon maps the subject of a client's certificate to
          a principal, as in Kafka's ssl.principal.mapping.rules. Needs client-ca. With
          sasl they have no effect. By default the subject is the principal's name.
        checks:
          max-len: principal-rules-max
      -
        name: data-only
        type: flag
        doc: |
          The listener serves only the requests of producers and consumers. ApiVersions
          offers no others, and a client that sends one is disconnected. Brokers of the
          cluster are exempt.
      -
        name: name
        type: string
        doc: |
          Name of capital letters, digits, "_" and "-". In a cluster, the clients of a
          listener are directed to the listeners of the same name on other brokers,
          which kbrokerd arranges.
        checks:
          max-len: listener-name-max
      -
        name: uid-given
        type: flag
        doc: The listener was added with uid, so its user does not follow the broker's owner.
      -
        name: unix-users
        type: flag
        doc: |
          Each client acts as the process that created its socket, with the permissions that this
          process has on the devices. A client that cannot be identified is refused. The address
          must be a loopback address, and uid, gid, sasl and certificate must be absent (EINVAL).
          Replies have the kernel's overflow ids, usually 65534, in uid and gid. A member of a
          cluster refuses such a listener, and a broker that has one cannot join (EOPNOTSUPP).
      -
        name: unless-acls
        type: flag
        doc: |
          This limits unix-users, which it needs (EINVAL), to the times when the broker uses no
          ACLs. With ACLs, the clients are User:ANONYMOUS. Enabling or disabling ACLs closes the
          listener's connections.
  -
    name: listener-params
    subset-of: listener
    doc: Parameters of a listener.
    attributes:
      -
        name: address
      -
        name: port
      -
        name: advertised-host
      -
        name: advertised-port
      -
        name: uid
      -
        name: gid
      -
        name: certificate
      -
        name: key
      -
        name: client-ca
      -
        name: client-auth
      -
        name: sasl
      -
        name: principal-rules
      -
        name: data-only
      -
        name: name
      -
        name: unix-users
      -
        name: unless-acls
  -
    name: listener-route
    subset-of: listener
    doc: The address at which the clients of this broker's listener id reach another broker.
    attributes:
      -
        name: id
      -
        name: advertised-host
      -
        name: advertised-port
  -
    name: api
    doc: The version in which a client uses an API.
    attributes:
      -
        name: key
        type: u16
        byte-order: big-endian
        doc: Kafka's key of the API.
      -
        name: version
        type: u16
        byte-order: big-endian
        doc: Version of the client's last request.
  -
    name: connection
    doc: A connection of a client.
    attributes:
      -
        name: broker
        type: string
        doc: Name of the broker; requests may omit it.
        checks:
          max-len: broker-name-max
      -
        name: id
        type: u64
        byte-order: big-endian
        doc: Id, unique while the broker runs and never 0.
      -
        name: listener
        type: u32
        byte-order: big-endian
        doc: Id of the listener that has accepted the connection.
      -
        name: peer
        type: string
        doc: Address and port of the client.
      -
        name: local
        type: string
        doc: Address and port that the client has connected to.
      -
        name: client-id
        type: string
        doc: client.id of the last request; unprintable characters are replaced by "?".
      -
        name: software
        type: string
        doc: Name of the client's software, if the client has sent it.
      -
        name: software-version
        type: string
        doc: Version of the client's software, if the client has sent it.
      -
        name: api
        type: nest
        nested-attributes: api
        multi-attr: true
        doc: An API that the client has used.
      -
        name: received-bytes
        type: u64
        byte-order: big-endian
        doc: Number of bytes received from the client.
      -
        name: sent-bytes
        type: u64
        byte-order: big-endian
        doc: Number of bytes sent to the client.
      -
        name: requests
        type: u64
        byte-order: big-endian
        doc: Number of requests received.
      -
        name: in-flight
        type: u32
        byte-order: big-endian
        doc: Number of requests that are not answered yet.
      -
        name: buffered-bytes
        type: u64
        byte-order: big-endian
        doc: Memory used by requests and responses, in bytes.
      -
        name: age-ms
        type: u64
        byte-order: big-endian
        doc: Milliseconds since the connection was accepted.
      -
        name: idle-ms
        type: u64
        byte-order: big-endian
        doc: Milliseconds since the last byte in either direction.
      -
        name: fd
        type: u32
        byte-order: big-endian
        doc: File descriptor of the requesting process.
      -
        name: tls
        type: string
        doc: Version of TLS and cipher, if the connection is encrypted.
        checks:
          max-len: config-name-max
      -
        name: subject
        type: string
        doc: Subject of the client's certificate, which was verified, as in RFC 4514.
        checks:
          max-len: subject-max
      -
        name: principal
        type: string
        doc: The authenticated principal of the client, for example User:alice.
        checks:
          max-len: principal-max
      -
        name: node
        type: u32
        byte-order: big-endian
        doc: node.id of the other broker, if the daemons of both have made the connection.
        checks:
          max: id-max
      -
        name: uid
        type: u32
        byte-order: big-endian
        doc: The client's Unix user, if its listener has unix-users.
  -
    name: group
    doc: A consumer group.
    attributes:
      -
        name: broker
        type: string
        doc: Name of the broker; requests may omit it.
        checks:
          max-len: broker-name-max
      -
        name: name
        type: string
        doc: Name of the group, 1 to 249 bytes.
        checks:
          max-len: group-name-max
      -
        name: kind
        type: u8
        enum: group-kind
        doc: Kind of the group's members.
      -
        name: state
        type: u8
        enum: group-state
        doc: State.
      -
        name: generation
        type: s32
        byte-order: big-endian
        doc: Generation; it rises with each change of the members or of their partitions.
      -
        name: members
        type: u32
        byte-order: big-endian
        doc: Number of members; each open device is a member.
      -
        name: offsets
        type: u32
        byte-order: big-endian
        doc: Number of partitions with a committed offset.
      -
        name: protocol-type
        type: string
        doc: Protocol type of the clients, usually "consumer"; absent without clients.
      -
        name: protocol
        type: string
        doc: |
          Strategy by which the clients assign the partitions, for example
          "range"; absent without clients.
      -
        name: leader
        type: string
        doc: Id of the member that assigns the partitions; absent without clients.
      -
        name: state-ms
        type: u64
        byte-order: big-endian
        doc: Time of the last change of the state, in milliseconds since the epoch.
      -
        name: bytes
        type: u64
        byte-order: big-endian
        doc: Memory used by the group without its offsets, in bytes.
      -
        name: op-id
        type: u32
        byte-order: big-endian
        doc: Id of the operation that the request has started.
      -
        name: event-seq
        type: u64
        byte-order: big-endian
        doc: Number of the event; events of a network namespace are numbered without gaps.
      -
        name: event-reason
        type: u8
        enum: reason
        doc: Reason of the event.
      -
        name: coordinator
        type: s32
        byte-order: big-endian
        doc: |
          node.id of the broker that coordinates the group; absent if the broker
          is in no cluster.
  -
    name: group-member
    doc: |
      A member of a consumer group, which is a client or an open device. A
      member with a long assignment is shown several times in a row, each time
      with a part of it.
    attributes:
      -
        name: broker
        type: string
        doc: Name of the broker; requests may omit it.
        checks:
          max-len: broker-name-max
      -
        name: group
        type: string
        doc: Name of the group. A request without it shows all groups.
        checks:
          max-len: group-name-max
      -
        name: id
        type: string
        doc: |
          Id of the member. For a device it consists of the name and the pid of
          the process that has opened it.
      -
        name: instance-id
        type: string
        doc: group.instance.id of a static member; absent otherwise.
      -
        name: client-id
        type: string
        doc: client.id of the client; absent for a device.
      -
        name: host
        type: string
        doc: Address of the client; absent for a device.
      -
        name: pid
        type: u32
        byte-order: big-endian
        doc: Process that has opened the device, in the initial pid namespace; absent for a client.
      -
        name: comm
        type: string
        doc: Name of the process.
      -
        name: session-timeout-ms
        type: u32
        byte-order: big-endian
        doc: session.timeout.ms of the client; absent for a device.
      -
        name: rebalance-timeout-ms
        type: u32
        byte-order: big-endian
        doc: |
          Time that the client has to rejoin in a rebalance, in milliseconds;
          absent for a device.
      -
        name: topic
        type: string
        doc: Topic that the device reads; absent for a client.
        checks:
          max-len: topic-name-max
      -
        name: partition
        type: u32
        byte-order: big-endian
        multi-attr: true
        doc: Number of a partition that is assigned to the device; absent for a client.
      -
        name: assignment
        type: binary
        doc: |
          Assignment of the client, as the group's leader has sent it. For the
          protocol type "consumer" it is Kafka's ConsumerProtocolAssignment.
      -
        name: node
        type: u32
        byte-order: big-endian
        doc: |
          node.id of the broker whose device it is, on the machine that the pid
          belongs to; absent for a client, and if the broker is in no cluster.
  -
    name: group-offset
    doc: The offset of a consumer group in a partition.
    attributes:
      -
        name: broker
        type: string
        doc: Name of the broker; requests may omit it.
        checks:
          max-len: broker-name-max
      -
        name: group
        type: string
        doc: Name of the group. A request without it shows all groups.
        checks:
          max-len: group-name-max
      -
        name: topic
        type: string
        doc: Name of the topic.
        checks:
          max-len: topic-name-max
      -
        name: partition
        type: u32
        byte-order: big-endian
        doc: Number of the partition.
        checks:
          max: partition-max
      -
        name: offset
        type: s64
        byte-order: big-endian
        doc: |
          Committed offset: that of the next record to be consumed. Absent if
          none is committed.
      -
        name: commit-ms
        type: u64
        byte-order: big-endian
        doc: Time of the commit, in milliseconds since the epoch.
      -
        name: expire-ms
        type: u64
        byte-order: big-endian
        doc: |
          Time at which the offset expires; absent if the broker's
          offsets.retention.minutes decides.
      -
        name: position
        type: s64
        byte-order: big-endian
        doc: |
          Offset of the next record to be consumed. For a group of devices it
          includes what the members have consumed but not committed yet. It is
          never before the log start, and is moved past markers and aborted
          records.
      -
        name: log-start
        type: s64
        byte-order: big-endian
        doc: First offset of the log; absent if the topic or the partition does not exist.
      -
        name: high-watermark
        type: s64
        byte-order: big-endian
        doc: |
          High watermark: consumers can read the records before this offset.
      -
        name: lag-records
        type: u64
        byte-order: big-endian
        doc: Number of records between the position and the last stable offset.
      -
        name: lag-bytes
        type: u64
        byte-order: big-endian
        doc: Estimated number of bytes between the position and the end of the log.
      -
        name: lag-ms
        type: u64
        byte-order: big-endian
        doc: |
          Age of the next batch to be consumed, in milliseconds; 0 at the end,
          absent if unknown. It is a lower bound if the position is before the
          partition's local-start at this broker.
      -
        name: entry
        type: nest
        nested-attributes: group-offset-params
        multi-attr: true
        doc: A partition whose offset is set or deleted.
      -
        name: op-id
        type: u32
        byte-order: big-endian
        doc: Id of the operation that the request has started.
      -
        name: held-records
        type: u64
        byte-order: big-endian
        doc: |
          Number of further records that an open transaction keeps from the
          group; absent if there are none.
      -
        name: share
        type: flag
        doc: |
          The group is a share group. Setting an offset discards the partition's
          unfinished jobs and its counts, and a missing group is created as a queue.
          Deleting one deletes the state of its whole topic.
  -
    name: group-offset-params
    subset-of: group-offset
    doc: A partition and its new offset.
    attributes:
      -
        name: topic
      -
        name: partition
      -
        name: offset
  -
    name: queue
    doc: The jobs of a share group in a partition.
    attributes:
      -
        name: broker
        type: string
        doc: Name of the broker; requests may omit it.
        checks:
          max-len: broker-name-max
      -
        name: group
        type: string
        doc: Name of the group. A request without it shows all share groups.
        checks:
          max-len: group-name-max
      -
        name: topic
        type: string
        doc: Name of the topic.
      -
        name: partition
        type: u32
        byte-order: big-endian
        doc: Number of the partition.
      -
        name: dead-topic
        type: string
        doc: Topic of the dead letters; absent if the group has none.
      -
        name: dead-error
        type: string
        doc: Why the leader cannot write dead letters; absent if it can.
      -
        name: start-offset
        type: u64
        byte-order: big-endian
        doc: All jobs before this offset are finished. Absent until the group has a start offset.
      -
        name: next-offset
        type: u64
        byte-order: big-endian
        doc: First offset that was never delivered. Absent until the group has a start offset.
      -
        name: log-start
        type: u64
        byte-order: big-endian
        doc: |
          First offset of the log; absent if it is known neither to the leader nor to
          this broker.
      -
        name: high-watermark
        type: u64
        byte-order: big-endian
        doc: High watermark; absent if log-start is.
      -
        name: waiting
        type: u64
        byte-order: big-endian
        doc: |
          Number of jobs that wait for a worker; absent if log-start is. Markers,
          aborted records and offsets that compaction has emptied count while they
          follow a job that was never delivered.
      -
        name: waiting-bytes
        type: u64
        byte-order: big-endian
        doc: Estimated number of bytes that were never delivered.
      -
        name: held-records
        type: u64
        byte-order: big-endian
        doc: Number of further records that an open transaction keeps from the group.
      -
        name: working
        type: u64
        byte-order: big-endian
        doc: Number of jobs that workers and clients hold.
      -
        name: delayed
        type: u64
        byte-order: big-endian
        doc: Number of jobs that wait for their time, or pause before a retry.
      -
        name: failed
        type: u64
        byte-order: big-endian
        doc: Number of jobs that wait for their dead letter to be written.
      -
        name: oldest-ms
        type: u64
        byte-order: big-endian
        doc: |
          Age of the batch with the first unfinished job, in milliseconds; 0 without
          jobs, absent if unknown.
      -
        name: accepted
        type: u64
        byte-order: big-endian
        doc: |
          Number of jobs that were done. This and the next five count from the last
          reset.
      -
        name: retries
        type: u64
        byte-order: big-endian
        doc: Number of deliveries after a job's first.
      -
        name: dead
        type: u64
        byte-order: big-endian
        doc: Number of dead letters that were written.
      -
        name: dropped
        type: u64
        byte-order: big-endian
        doc: Number of jobs that were abandoned without a dead letter.
      -
        name: redriven
        type: u64
        byte-order: big-endian
        doc: Number of finished jobs that were made available again.
      -
        name: lost
        type: u64
        byte-order: big-endian
        doc: Number of offsets that retention removed before they were finished.
      -
        name: room
        type: u64
        byte-order: big-endian
        doc: |
          Number of further jobs that share.partition.max.record.locks allows to be
          delivered.
      -
        name: leader-error
        type: u64
        byte-order: big-endian
        doc: |
          Errno with which the request to the partition's leader failed, if any. The
          other figures are then those that the coordinator has stored.
      -
        name: state-error
        type: u64
        byte-order: big-endian
        doc: >-
          Errno with which the leader last failed to load or store the state, if any. It is also
          ENOMEM while there is no memory for the next job.
      -
        name: log-error
        type: u64
        byte-order: big-endian
        doc: |
          Errno with which the leader last failed to read a job, if any. Otherwise it is
          ESHUTDOWN while a planned stop of the leader, or of the broker that was asked,
          or a planned change of the leader withholds the jobs, and EINPROGRESS while
          the next retry is blocked by an open transaction.
      -
        name: paused
        type: u64
        byte-order: big-endian
        doc: |
          1 if share.paused is set at the leader, else 0.
      -
        name: waiting-room
        type: u64
        byte-order: big-endian
        doc: |
          Number of further jobs that share.partition.max.waiting allows the group to
          read.
      -
        name: behind-ms
        type: u64
        byte-order: big-endian
        doc: |
          As oldest-ms; but while jobs are delayed, the age of the batch at next-offset.
      -
        name: blocked
        type: u64
        byte-order: big-endian
        doc: |
          Number of the waiting jobs that wait for an earlier job of their key; absent
          while the queue is not in use.
      -
        name: busy-jobs
        type: u64
        byte-order: big-endian
        doc: |
          Largest number of unfinished jobs with the same key; only while jobs are
          blocked and waiting-room is 0.
      -
        name: busy-offset
        type: u64
        byte-order: big-endian
        doc: |
          Offset of the first of those jobs, whose record has the key.
      -
        name: defaults
        type: u64
        byte-order: big-endian
        enum: defaults
        enum-as-flags: true
        doc: Which defaults apply to the group's configs for this topic.
  -
    name: job
    doc: |
      Jobs with consecutive offsets that one worker or client holds, or that have the
      same stored state.
    attributes:
      -
        name: broker
        type: string
        doc: Name of the broker; requests may omit it.
        checks:
          max-len: broker-name-max
      -
        name: group
        type: string
        doc: Name of the group. A job-get without it shows all share groups.
        checks:
          max-len: group-name-max
      -
        name: topic
        type: string
        doc: Name of the topic.
        checks:
          max-len: topic-name-max
      -
        name: partition
        type: u32
        byte-order: big-endian
        doc: Number of the partition.
        checks:
          max: partition-max
      -
        name: offset
        type: u64
        byte-order: big-endian
        doc: Offset of the first job.
      -
        name: count
        type: u32
        byte-order: big-endian
        doc: Number of jobs.
      -
        name: deliveries
        type: u32
        byte-order: big-endian
        doc: Number of deliveries of each; for job-get including this one.
      -
        name: name
        type: string
        doc: Name of the worker's process, or the member id of a client.
      -
        name: pid
        type: u32
        byte-order: big-endian
        doc: |
          Process that has opened the device, in the initial pid namespace; absent for
          a client.
      -
        name: node
        type: u32
        byte-order: big-endian
        doc: |
          node.id of the broker whose device it is; absent for a client, and if the
          broker is in no cluster.
      -
        name: state
        type: u8
        enum: job-state
        doc: State of the jobs.
      -
        name: due-ms
        type: u64
        byte-order: big-endian
        doc: |
          When delayed jobs become available, in milliseconds since 1970.
  -
    name: cluster
    doc: A broker's membership in a cluster.
    attributes:
      -
        name: broker
        type: string
        doc: Name of the broker; requests may omit it.
        checks:
          max-len: broker-name-max
      -
        name: id
        type: u32
        byte-order: big-endian
        doc: node.id of the broker.
        checks:
          max: id-max
      -
        name: state
        type: u8
        enum: cluster-state
        doc: State of the membership.
      -
        name: cluster-id
        type: binary
        display-hint: uuid
        doc: |
          UUID of the cluster. It can be set once: a broker's directory cannot
          move to another cluster.
        checks:
          exact-len: uuid-size
      -
        name: directory-id
        type: binary
        display-hint: uuid
        doc: directory.id of the broker's meta.properties.
        checks:
          exact-len: uuid-size
      -
        name: secret
        type: binary
        doc: |
          Secret with which the brokers of the cluster authenticate each other.
          It is never in a reply.
        checks:
          min-len: secret-min
          max-len: secret-max
      -
        name: broker-epoch
        type: s64
        byte-order: big-endian
        doc: Epoch of the broker's registration with the controller; -1 if it is not registered yet.
      -
        name: fenced
        type: u8
        doc: 1 if the controller has ended the broker's session.
        checks:
          max: 1
      -
        name: clean
        type: u8
        doc: 1 if the previous run of the broker ended with a clean stop.
      -
        name: previous-epoch
        type: s64
        byte-order: big-endian
        doc: Broker epoch at that clean stop, or -1 if unknown.
      -
        name: incarnation
        type: binary
        display-hint: uuid
        doc: |
          A UUID that the broker chooses at each start. A cluster-set request
          with another one is refused, since it was meant for an earlier run.
        checks:
          exact-len: uuid-size
      -
        name: controller
        type: s32
        byte-order: big-endian
        doc: |
          node.id of the controller, or -1 if there is none or it is unknown; see
          controller-lost.
      -
        name: metadata-offset
        type: u64
        byte-order: big-endian
        doc: |
          Known end of the cluster's log. Setting it confirms that the broker has accepted all
          state up to there. That restarts controller.absence.max.ms, and can make it ready.
      -
        name: rack
        type: string
        doc: Name of the broker's rack.
        checks:
          max-len: rack-max
      -
        name: requests
        type: u32
        byte-order: big-endian
        doc: Number of open requests to the controller.
      -
        name: event-seq
        type: u64
        byte-order: big-endian
        doc: |
          Number of the event; events of a network namespace are numbered without gaps.
      -
        name: event-reason
        type: u8
        enum: reason
        doc: Reason of the event.
      -
        name: op-id
        type: u32
        byte-order: big-endian
        doc: |
          Id of the operation that the request has started; absent if there is
          nothing to wait for.
      -
        name: forwarded
        type: u64
        byte-order: big-endian
        doc: Number of batches from devices that other brokers have acknowledged as leaders.
      -
        name: forward-retries
        type: u64
        byte-order: big-endian
        doc: Number of times that such a batch was sent again.
      -
        name: forward-failed
        type: u64
        byte-order: big-endian
        doc: Number of such batches that have failed; their writers got an error.
      -
        name: daemon
        type: u8
        checks:
          max: 1
        doc: 1 if a daemon has joined the multicast group "daemon". Not in events.
      -
        name: level
        type: u32
        byte-order: big-endian
        doc: |
          Highest level of a cluster that this module supports. Not in events.
      -
        name: disk-full
        type: u8
        checks:
          max: 1
        doc: |
          1 if the disk has no room for the records of a replica. The controller
          does not make such a broker the leader only because it is the preferred
          one. Not in events.
      -
        name: controller-lost
        type: u8
        checks:
          max: 1
        doc: |
          1 if the daemon has set controller to -1: it has reached none for two
          seconds, because its node is cut off or because most of the voting daemons
          cannot reach each other. Not in events.
      -
        name: agreed-level
        type: u32
        byte-order: big-endian
        doc: |
          Level that all nodes of the cluster have agreed on. It is 0 until the broker
          receives it or a broker-epoch after its start. cluster-set refuses a level
          below 10 with EOPNOTSUPP. Not in events.
      -
        name: entries
        type: u64
        byte-order: big-endian
        doc: |
          Index of the last entry-set; 0 if the broker does not have all entries of
          the cluster's metadata yet. Not in events.
      -
        name: tls
        type: u8
        enum: cluster-tls
        doc: |
          Whether connections to other brokers are encrypted; off after each startup.
          Set it together with the secret. Not in events.
      -
        name: stored-epoch
        type: s64
        byte-order: big-endian
        doc: |
          Last broker epoch in which the broker received the state of a partition, or
          -1. Unlike previous-epoch, it is also known after a crash. Not in events.
      -
        name: lacks-topics
        type: u8
        checks:
          max: 1
        doc: |
          1 while the cluster may have topics or partitions that are unknown to the
          broker; 0 after each startup. The daemon sets it before it sends new ones, and
          clears it when the kernel has accepted them. Meanwhile a coordinator of
          transactions does not treat an unknown topic as deleted. Not in events.
      -
        name: voters
        type: binary
        doc: |
          node.ids of the daemons that elect the controller: at most replicas-max
          big-endian 32-bit numbers. They apply only together with controller. The
          broker only reports them to Kafka clients
          (DescribeQuorum). They are never in a reply.
      -
        name: withdrawn
        type: u8
        enum: withdrawn
        doc: |
          "no" after each startup. Another value resets all connections, without waiting
          for the disk. An unhealthy broker steps down where another replica is in sync,
          unless controller-lost is set. It closes a connection after each Metadata or
          FindCoordinator response. An outcast steps down everywhere and answers no
          request, and its devices fail with ENOTRECOVERABLE. Not in events.
      -
        name: drain-ms
        type: u32
        byte-order: big-endian
        doc: |
          group.share.drain.timeout.ms, if a queue was used at this broker since its
          start, or a device is open for writing. Not in events.
      -
        name: drain
        type: binary
        doc: |
          Partitions that are about to get another leader epoch. Each has 28 bytes: the
          topic's id, and three big-endian 32-bit numbers. These are the partition, its
          present leader epoch, and 1 to hold back the writes of devices as well, or else 0.
      -
        name: drained
        type: u8
        doc: |
          1 if no job of a partition that is being drained is held, and all
          acknowledgements of those partitions are stored. Where writes are held back,
          the earlier ones must have ended. If writes are held back in all of those
          partitions, jobs are no longer considered.
      -
        name: readiness
        type: u8
        enum: readiness
        doc: |
          A standalone broker is ready while it runs. A member becomes ready when it
          gets a metadata-offset while it is active and no partition is awaited
          (replica-get). It stays ready until its shutdown begins, unless it is
          withdrawn as an outcast. Not in events.
      -
        name: partial
        type: flag
        doc: |
          With broker-epoch and agreed-level: the cluster's topics and partitions are
          still to come. After startup, a member serves no Kafka client until it gets a
          broker-epoch without this flag. With metadata-offset: only users and permissions are known
          up to there, so it does not become ready.
      -
        name: restored
        type: flag
        doc: |
          Only with broker-epoch: the broker has started from an old copy of its directory, and
          its replicas have not all caught up. Until it gets a broker-epoch without this flag, it
          copies a compacted log again if the leader has compacted records that the log lacks.
  -
    name: link
    doc: An encrypted connection to another broker that the broker requests from the daemon.
    attributes:
      -
        name: broker
        type: string
        doc: Name of the broker; requests may omit it.
        checks:
          max-len: broker-name-max
      -
        name: id
        type: u64
        byte-order: big-endian
        doc: Id of this attempt to connect, unique while the module is loaded and never 0.
      -
        name: peer
        type: u32
        byte-order: big-endian
        doc: node.id of the other broker.
        checks:
          max: id-max
      -
        name: fd
        type: u32
        byte-order: big-endian
        doc: File descriptor of the requesting process; absent if there is no connection.
  -
    name: peer
    doc: A broker of the cluster, which may be this broker itself.
    attributes:
      -
        name: broker
        type: string
        doc: Name of the broker; requests may omit it.
        checks:
          max-len: broker-name-max
      -
        name: id
        type: u32
        byte-order: big-endian
        doc: node.id of the broker.
        checks:
          max: id-max
      -
        name: epoch
        type: s64
        byte-order: big-endian
        doc: Broker epoch.
      -
        name: fenced
        type: u8
        doc: 1 if the broker has no session with the controller.
        checks:
          max: 1
      -
        name: address
        type: string
        doc: IPv4 or IPv6 address at which other brokers reach it.
        checks:
          max-len: address-max
      -
        name: port
        type: u16
        byte-order: big-endian
        doc: TCP port at which other brokers reach it.
        checks:
          min: 1
      -
        name: advertised-host
        type: string
        doc: Host name or address that is advertised to clients. The default is the address.
        checks:
          max-len: host-max
      -
        name: advertised-port
        type: u16
        byte-order: big-endian
        doc: Port that is advertised to clients. The default is the port.
        checks:
          min: 1
      -
        name: rack
        type: string
        doc: Name of the broker's rack.
        checks:
          max-len: rack-max
      -
        name: connected
        type: u8
        doc: 1 if this broker has an authenticated connection to it.
      -
        name: fetches
        type: u64
        byte-order: big-endian
        doc: Number of Fetch requests sent to it.
      -
        name: bytes
        type: u64
        byte-order: big-endian
        doc: Bytes of records received from it.
      -
        name: error
        type: u32
        byte-order: big-endian
        doc: Error number with which the last connection to it has ended, or 0.
      -
        name: followed
        type: u32
        byte-order: big-endian
        doc: Number of partitions that this broker copies from it.
      -
        name: event-seq
        type: u64
        byte-order: big-endian
        doc: |
          Number of the event; events of a network namespace are numbered without gaps.
      -
        name: event-reason
        type: u8
        enum: reason
        doc: Reason of the event.
      -
        name: route
        type: nest
        nested-attributes: listener-route
        multi-attr: true
        doc: |
          What is advertised to the clients of one listener instead of advertised-host
          and advertised-port, in peer-new. It needs all three attributes. A peer has at
          most 64.
      -
        name: late-ms
        type: u64
        byte-order: big-endian
        doc: |
          Total milliseconds for which this broker has waited for the peer to receive records as an
          in-sync follower. Only waits of at least 200 ms count, and overlapping ones count once.
  -
    name: follower
    doc: A follower of a partition, as seen by its leader.
    attributes:
      -
        name: id
        type: u32
        byte-order: big-endian
        doc: node.id of the broker.
      -
        name: in-sync
        type: u8
        doc: 1 if the follower is in sync.
      -
        name: log-end
        type: s64
        byte-order: big-endian
        doc: End of the follower's log, as last reported; -1 if it has not reported yet.
      -
        name: synced-end
        type: s64
        byte-order: big-endian
        doc: |
          Offset up to which the follower's log is on stable storage, as last
          reported; -1 if it has not reported yet.
      -
        name: caught-up-ms
        type: u64
        byte-order: big-endian
        doc: Milliseconds since the follower last had all records of the leader.
  -
    name: replica
    doc: A partition of the cluster, as the controller has sent it to the broker.
    attributes:
      -
        name: broker
        type: string
        doc: Name of the broker; requests may omit it.
        checks:
          max-len: broker-name-max
      -
        name: topic
        type: string
        doc: Name of the topic.
        checks:
          max-len: topic-name-max
      -
        name: topic-id
        type: binary
        display-hint: uuid
        doc: UUID of the topic.
        checks:
          exact-len: uuid-size
      -
        name: partition
        type: u32
        byte-order: big-endian
        doc: Number of the partition.
        checks:
          max: partition-max
      -
        name: role
        type: u8
        enum: replica-role
        doc: Role of this broker.
      -
        name: leader
        type: s32
        byte-order: big-endian
        doc: node.id of the leader, or -1.
      -
        name: leader-epoch
        type: s32
        byte-order: big-endian
        doc: Leader epoch; it rises with each change of the leader.
      -
        name: partition-epoch
        type: s32
        byte-order: big-endian
        doc: Partition epoch; it rises with each change of the leader or the replicas.
      -
        name: replicas
        type: binary
        doc: |
          node.ids of the replicas, as big-endian 32-bit numbers; the preferred
          leader is the first.
      -
        name: isr
        type: binary
        doc: node.ids of the in-sync replicas, in the same form.
      -
        name: elr
        type: binary
        doc: |
          node.ids of the eligible leader replicas, in the same form. They have
          all committed records although they are not in sync.
      -
        name: follower
        type: nest
        nested-attributes: follower
        multi-attr: true
        doc: A follower, if this broker is the leader.
      -
        name: event-seq
        type: u64
        byte-order: big-endian
        doc: |
          Number of the event; events of a network namespace are numbered without gaps.
      -
        name: event-reason
        type: u8
        enum: reason
        doc: Reason of the event.
      -
        name: min-insync-replicas
        type: u32
        byte-order: big-endian
        doc: |
          min.insync.replicas with which the controller decided; absent if the broker
          has not received it.
      -
        name: adding
        type: u16
        byte-order: big-endian
        doc: |
          Replicas that a reassignment adds; bit 0 stands for the first of replicas.
          Absent if there are none.
      -
        name: removing
        type: u16
        byte-order: big-endian
        doc: Replicas that a reassignment will remove, in the same form.
      -
        name: log-end
        type: s64
        byte-order: big-endian
        doc: |
          Offset after the last record that this broker's replica may have acknowledged,
          or -1 if its log is lost. Only while there is no leader.
      -
        name: last-epoch
        type: s32
        byte-order: big-endian
        doc: Leader epoch of that record, or -1. Only with log-end.
      -
        name: high-watermark
        type: s64
        byte-order: big-endian
        doc: |
          Offset below which the replica knows its records to be committed, or
          -1. Only with log-end.
      -
        name: earlier-epochs
        type: binary
        doc: |
          Up to four leader epochs before last-epoch that have records in the log, the
          latest first. Each is two big-endian 64-bit numbers: the epoch, and the offset
          after its last record. Only with log-end.
      -
        name: awaited
        type: u8
        enum: awaited
        doc: |
          Why the partition would keep the broker from becoming ready; absent if it would not. A
          partition without a leader does not, and neither does a replica that a move is adding.
      -
        name: lag
        type: s64
        byte-order: big-endian
        doc: |
          Offsets by which the replica was behind the leader's high watermark after its last
          fetch. Only with awaited, and absent before the first fetch.
  -
    name: replica-item
    doc: A partition of the cluster, as the controller has decided.
    attributes:
      -
        name: topic
        type: string
        doc: Name of the topic.
        checks:
          max-len: topic-name-max
      -
        name: topic-id
        type: binary
        display-hint: uuid
        doc: UUID of the topic.
        checks:
          exact-len: uuid-size
      -
        name: partition
        type: u32
        byte-order: big-endian
        doc: Number of the partition.
        checks:
          max: partition-max
      -
        name: leader
        type: s32
        byte-order: big-endian
        doc: node.id of the leader, or -1.
      -
        name: leader-epoch
        type: s32
        byte-order: big-endian
        doc: Leader epoch; it rises with each change of the leader.
      -
        name: partition-epoch
        type: s32
        byte-order: big-endian
        doc: Partition epoch; it rises with each change of the leader or the replicas.
      -
        name: replicas
        type: binary
        doc: |
          node.ids of the replicas, as big-endian 32-bit numbers; the preferred
          leader is the first.
      -
        name: isr
        type: binary
        doc: node.ids of the in-sync replicas, in the same form.
      -
        name: elr
        type: binary
        doc: |
          node.ids of the eligible leader replicas, in the same form. They have
          all committed records although they are not in sync.
      -
        name: min-insync-replicas
        type: u32
        byte-order: big-endian
        doc: |
          min.insync.replicas with which the controller decided. It replaces the
          topic's config for this partition; 0 or absent: the config applies.
        checks:
          max: replicas-max
      -
        name: adding
        type: u16
        byte-order: big-endian
        doc: |
          Replicas that a reassignment adds; bit 0 stands for the first of replicas.
          Absent if there are none.
      -
        name: removing
        type: u16
        byte-order: big-endian
        doc: Replicas that a reassignment will remove, in the same form.
      -
        name: added-epoch
        type: s32
        byte-order: big-endian
        doc: |
          Leader epoch in which the reassignment added this broker's own replica. If it
          differs from the previous one, the replica was removed and added again. Absent
          if the broker is not being added.
      -
        name: unclean-epoch
        type: s32
        byte-order: big-endian
        doc: |
          The last leader epoch whose leader may have lacked committed records. A
          follower sets aside the records of earlier epochs that it has to truncate.
      -
        name: move-rate
        type: u64
        byte-order: big-endian
        doc: |
          Bytes per second that the broker sends, and that it fetches, for replicas
          that are being added and are not in sync. All partitions with this
          attribute share the limit.
      -
        name: barred
        type: u16
        byte-order: big-endian
        doc: |
          Replicas that the leader must not propose for the ISR; bit 0 is the first of
          replicas.
  -
    name: replica-list
    doc: Several partitions of the cluster.
    attributes:
      -
        name: broker
        type: string
        doc: Name of the broker; requests may omit it.
        checks:
          max-len: broker-name-max
      -
        name: replica
        type: nest
        nested-attributes: replica-item
        multi-attr: true
        doc: A partition.
      -
        name: op-id
        type: u32
        byte-order: big-endian
        doc: Id of the operation that the request has started.
  -
    name: request
    doc: An open request of a broker to its cluster's controller.
    attributes:
      -
        name: broker
        type: string
        doc: Name of the broker; requests may omit it.
        checks:
          max-len: broker-name-max
      -
        name: id
        type: u64
        byte-order: big-endian
        doc: Id of the request, unique while the broker runs.
      -
        name: kind
        type: u8
        enum: request-kind
        doc: Kind of the request.
      -
        name: topic
        type: string
        doc: Name of the topic.
        checks:
          max-len: topic-name-max
      -
        name: topic-id
        type: binary
        display-hint: uuid
        doc: UUID of the topic, if it has one.
        checks:
          exact-len: uuid-size
      -
        name: partition
        type: u32
        byte-order: big-endian
        doc: Number of the partition.
      -
        name: leader-epoch
        type: s32
        byte-order: big-endian
        doc: Leader epoch of the leader that asks.
      -
        name: partition-epoch
        type: s32
        byte-order: big-endian
        doc: Partition epoch that the change is based on.
      -
        name: isr
        type: binary
        doc: Requested in-sync replicas, as big-endian 32-bit node.ids.
        checks:
          max-len: 64
      -
        name: isr-epochs
        type: binary
        doc: Broker epochs of the requested in-sync replicas, as big-endian 64-bit numbers.
        checks:
          max-len: 128
      -
        name: lost
        type: u8
        doc: |
          1 if the broker's own replica has lost records. The controller must
          remove it from the in-sync and the eligible leader replicas; it then
          copies the log again, in a later leader epoch. Ignore isr in such a
          request.
      -
        name: partitions
        type: u32
        byte-order: big-endian
        doc: Requested number of partitions; 0 stands for the configured default.
      -
        name: replication-factor
        type: u16
        byte-order: big-endian
        doc: |
          Requested number of replicas; 0 stands for the configured default. In
          request-set, the number that a validated new topic would get.
      -
        name: assignment
        type: binary
        doc: |
          Requested replicas of each partition, in order. For each partition
          their number and their node.ids, as big-endian 32-bit numbers.
        checks:
          max-len: assignment-max
      -
        name: uid
        type: u32
        byte-order: big-endian
        doc: Requested owner.
      -
        name: gid
        type: u32
        byte-order: big-endian
        doc: Requested group.
      -
        name: mode
        type: u16
        byte-order: big-endian
        doc: Requested mode.
        checks:
          max: mode-max
      -
        name: config
        type: nest
        nested-attributes: config
        multi-attr: true
        doc: A requested config. Without a value, the config is to be reset to its default.
      -
        name: age-ms
        type: u64
        byte-order: big-endian
        doc: Age of the request, in milliseconds.
      -
        name: error
        type: u32
        byte-order: big-endian
        doc: Result in request-set, which is an error number, or 0 for success.
      -
        name: message
        type: string
        doc: Reason for which the controller refuses the request, in request-set.
        checks:
          max-len: 255
      -
        name: event-seq
        type: u64
        byte-order: big-endian
        doc: |
          Number of the event; events of a network namespace are numbered without gaps.
      -
        name: event-reason
        type: u8
        enum: reason
        doc: Reason of the event.
      -
        name: as
        type: string
        doc: New name of the topic, in topic-undel.
        checks:
          max-len: topic-name-max
      -
        name: now
        type: u8
        doc: 1 if the records of the deleted topic are not to be kept.
      -
        name: entry
        type: nest
        nested-attributes: entry
        multi-attr: true
        doc: |
          A requested entry of the cluster's metadata. Without a value, it is to be
          deleted. Only callers with CAP_NET_ADMIN get it.
      -
        name: entries
        type: u64
        byte-order: big-endian
        doc: |
          Index of the entry-set that the broker had received when it made the request.
          The controller refuses to change entries that have changed since.
      -
        name: validate
        type: u8
        doc: |
          1 if the controller must answer as it would otherwise, but change nothing.
  -
    name: entry
    doc: |
      An entry of the cluster's metadata that the controller stores without reading it.
      Its name begins with its kind: "user SCRAM-SHA-256 alice" has the stored
      credential for a password.
    attributes:
      -
        name: name
        type: string
        doc: Name of the entry.
        checks:
          max-len: entry-max
      -
        name: value
        type: string
        doc: Value of the entry; an entry without one is deleted.
        checks:
          max-len: entry-max
      -
        name: created
        type: u64
        byte-order: big-endian
        doc: |
          Position in the controller's log at which the entry was created, in entry-set.
          A different position means a different entry with the same name.
  -
    name: entry-list
    doc: Entries of the cluster's metadata, as the controller sends them to a broker.
    attributes:
      -
        name: broker
        type: string
        doc: Name of the broker; requests may omit it.
        checks:
          max-len: broker-name-max
      -
        name: restart
        type: u8
        doc: |
          1 if the requests from this one to the next that has an index send all
          entries of the cluster. The broker then deletes its others.
        checks:
          max: 1
      -
        name: entry
        type: nest
        nested-attributes: entry
        multi-attr: true
        doc: An entry.
      -
        name: index
        type: u64
        byte-order: big-endian
        doc: |
          Position in the controller's log up to which the broker has all entries
          after this request; never 0.
      -
        name: incarnation
        type: binary
        display-hint: uuid
        doc: |
          Incarnation of the broker that the request is for; see cluster. A different
          incarnation refuses the request.
        checks:
          exact-len: uuid-size
  -
    name: deleted
    doc: |
      A deleted topic, or a replica that was moved to another broker, whose records are
      still on disk.
    attributes:
      -
        name: broker
        type: string
        doc: Name of the broker; requests may omit it.
        checks:
          max-len: broker-name-max
      -
        name: name
        type: string
        doc: Name of the topic.
        checks:
          max-len: topic-name-max
      -
        name: id
        type: binary
        display-hint: uuid
        doc: |
          UUID of the topic. A request with it only concerns the topic that had
          this id.
        checks:
          exact-len: uuid-size
      -
        name: partitions
        type: u32
        byte-order: big-endian
        doc: Number of partitions of the topic; absent for a replica.
      -
        name: partition
        type: u32
        byte-order: big-endian
        doc: Number of the replica's partition; absent for a topic.
      -
        name: bytes
        type: u64
        byte-order: big-endian
        doc: Size of the segments on disk. Absent for some time after startup.
      -
        name: deleted-ms
        type: u64
        byte-order: big-endian
        doc: Time of the deletion, in milliseconds since the epoch; 0 for a stray directory.
      -
        name: until-ms
        type: u64
        byte-order: big-endian
        doc: |
          Time at which the files are removed, unless the disk is full before;
          absent if they do not expire.
      -
        name: as
        type: string
        doc: New name of the topic in topic-undel. The default is its old name.
        checks:
          max-len: topic-name-max
      -
        name: op-id
        type: u32
        byte-order: big-endian
        doc: Id of the operation that the request has started.
      -
        name: diverged
        type: flag
        doc: |
          It is not a whole replica, but the end of one: records that may have been
          committed, and that the leader lacks or that were found after a corrupt batch
          at startup.
      -
        name: stray
        type: flag
        doc: This directory was found without a topic at startup, or it is a replaced metadata log.
      -
        name: pinned
        type: flag
        doc: |
          The files may be the last copy of acknowledged records. They do not expire,
          and a full disk does not remove them.
      -
        name: directory
        type: string
        doc: Name of a replica's directory within the broker's; absent for a topic.
        checks:
          max-len: 255
  -
    name: latency-bucket
    doc: The number of requests whose latency was between two limits.
    attributes:
      -
        name: limit-us
        type: u64
        byte-order: big-endian
        doc: |
          Longest time that it counts, in microseconds; the next smaller limit is
          not in it. Absent for times above all limits.
      -
        name: count
        type: u64
        byte-order: big-endian
        doc: Number of requests since the broker was started or the topic was created.
  -
    name: latency
    doc: How long one kind of request took, as a histogram.
    attributes:
      -
        name: broker
        type: string
        doc: Name of the broker; requests may omit it.
        checks:
          max-len: broker-name-max
      -
        name: topic
        type: string
        doc: Name of the topic; absent for requests that concern no single topic.
        checks:
          max-len: topic-name-max
      -
        name: api
        type: u16
        byte-order: big-endian
        doc: |
          Kafka's key of the API. For a topic it is 0 or 1, which also count devices: 0
          (Produce) is the time from the arrival of a batch to its acknowledgement, 1
          (Fetch) the time to return records, without the wait for new ones.
      -
        name: sum-us
        type: u64
        byte-order: big-endian
        doc: Sum of all times, in microseconds.
      -
        name: bucket
        type: nest
        nested-attributes: latency-bucket
        multi-attr: true
        doc: A part of the histogram, by rising limits; those that have counted nothing are left out.
  -
    name: transaction
    doc: A transactional id and its last transaction.
    attributes:
      -
        name: broker
        type: string
        doc: Name of the broker; requests may omit it.
        checks:
          max-len: broker-name-max
      -
        name: id
        type: string
        doc: Transactional id.
        checks:
          max-len: transactional-id-max
      -
        name: state
        type: u8
        enum: transaction-state
        doc: State.
      -
        name: producer-id
        type: s64
        byte-order: big-endian
        doc: Producer id of the id's producer.
      -
        name: producer-epoch
        type: u16
        byte-order: big-endian
        doc: Its epoch; producers of earlier epochs are refused.
      -
        name: timeout-ms
        type: u32
        byte-order: big-endian
        doc: How long a transaction may stay open, in milliseconds (transaction.timeout.ms).
      -
        name: began-ms
        type: u64
        byte-order: big-endian
        doc: |
          Beginning of the open transaction, in milliseconds since the epoch;
          absent if none is open.
      -
        name: partitions
        type: u32
        byte-order: big-endian
        doc: Number of partitions that belong to the transaction.
      -
        name: partition
        type: string
        multi-attr: true
        doc: One of them, like "orders/0". At most 200 are listed, and only for one id.
      -
        name: pid
        type: u32
        byte-order: big-endian
        doc: |
          Process that has begun the transaction on a device, in the initial pid
          namespace; absent for a Kafka client.
      -
        name: comm
        type: string
        doc: Name of that process.
  -
    name: user
    doc: A user that Kafka clients can authenticate as.
    attributes:
      -
        name: broker
        type: string
        doc: Name of the broker; requests may omit it.
        checks:
          max-len: broker-name-max
      -
        name: name
        type: string
        doc: Name of the user.
        checks:
          max-len: user-name-max
      -
        name: credential
        type: nest
        nested-attributes: credential
        multi-attr: true
        doc: The stored credential for the user's password, once for each mechanism.
      -
        name: mechanism
        type: u8
        enum: sasl-mechanism
        enum-as-flags: true
        doc: |
          Mechanisms whose passwords are deleted. The user exists as long as one is
          left. The default is all of them.
        checks:
          min: 1
          max: 3
      -
        name: op-id
        type: u32
        byte-order: big-endian
        doc: Id of the operation that the request has started.
      -
        name: secrets
        type: flag
        doc: |
          The reply is to have the salts and the keys, for a backup. The sender must
          be root (EPERM).
  -
    name: quota
    doc: |
      Limits for Kafka clients, with Kafka's names. They are for a user, a client id, a
      user with a client id, or an IP address. An empty name stands for all that have no
      quota of their own. A quota for a cgroup limits the processes that use the devices
      instead.
    attributes:
      -
        name: broker
        type: string
        doc: Name of the broker; requests may omit it.
        checks:
          max-len: broker-name-max
      -
        name: user
        type: string
        doc: Name of the user; "ANONYMOUS" if a client does not authenticate.
        checks:
          max-len: quota-name-max
      -
        name: client-id
        type: string
        doc: Client id.
        checks:
          max-len: quota-name-max
      -
        name: ip
        type: string
        doc: IP address.
        checks:
          max-len: quota-name-max
      -
        name: producer-byte-rate
        type: u64
        byte-order: big-endian
        doc: Bytes of Produce requests per second. In quota-set, 0 removes the limit.
      -
        name: consumer-byte-rate
        type: u64
        byte-order: big-endian
        doc: Bytes of Fetch responses per second. In quota-set, 0 removes the limit.
      -
        name: request-percentage
        type: u64
        byte-order: big-endian
        doc: |
          Time for which the broker works for the client, in thousandths of a percent of
          one CPU. In quota-set, 0 removes the limit.
      -
        name: connection-creation-rate
        type: u64
        byte-order: big-endian
        doc: New connections per second. In quota-set, 0 removes the limit. Only for IP addresses.
      -
        name: op-id
        type: u32
        byte-order: big-endian
        doc: Id of the operation that the request has started.
      -
        name: cgroup
        type: string
        doc: |
          Path of a cgroup of version 2, from the root of the machine's hierarchy, at
          most 16 levels deep. It can have producer-byte-rate and consumer-byte-rate:
          bytes that its processes write to the devices, and read from them.
        checks:
          max-len: quota-name-max
      -
        name: controller-mutation-rate
        type: u64
        byte-order: big-endian
        doc: |
          Partitions that clients create and delete per second, in thousandths. In
          quota-set, 0 removes the limit.
  -
    name: acl
    doc: |
      An access control list entry with Kafka's meaning. In acl-del it is a filter:
      what is missing matches everything.
    attributes:
      -
        name: broker
        type: string
        doc: Name of the broker; requests may omit it.
        checks:
          max-len: broker-name-max
      -
        name: resource
        type: u8
        enum: acl-resource
        doc: Type of the resource.
        checks:
          max: 5
      -
        name: pattern
        type: u8
        enum: acl-pattern
        doc: Meaning of name. The default in acl-set is literal.
        checks:
          max: 4
      -
        name: name
        type: string
        doc: Name of the resource.
        checks:
          max-len: transactional-id-max
      -
        name: principal
        type: string
        doc: The clients that it applies to, such as User:alice; User:* means all.
        checks:
          max-len: principal-max
      -
        name: host
        type: string
        doc: IP address of these clients. The default in acl-set is "*", which means all.
        checks:
          max-len: address-max
      -
        name: operation
        type: u8
        enum: acl-operation
        doc: What is allowed or denied.
        checks:
          max: 12
      -
        name: permission
        type: u8
        enum: acl-permission
        doc: Whether it is allowed or denied. The default in acl-set is allow.
        checks:
          max: 3
      -
        name: op-id
        type: u32
        byte-order: big-endian
        doc: Id of the operation that the request has started.
  -
    name: credential
    doc: |
      The stored credential of a password for SCRAM (RFC 5802). The password itself is
      in no message. Replies have the mechanism and the iterations only, unless the
      request has secrets.
    attributes:
      -
        name: mechanism
        type: u8
        enum: sasl-mechanism
        enum-as-flags: true
        doc: One mechanism.
        checks:
          min: 1
          max: 2
      -
        name: iterations
        type: u32
        byte-order: big-endian
        doc: Number of iterations of PBKDF2.
      -
        name: salt
        type: binary
        doc: Salt.
        checks:
          min-len: 1
          max-len: salt-max
      -
        name: stored-key
        type: binary
        doc: "StoredKey: as long as the mechanism's hash."
        checks:
          min-len: 32
          max-len: digest-max
      -
        name: server-key
        type: binary
        doc: "ServerKey: as long as the mechanism's hash."
        checks:
          min-len: 32
          max-len: digest-max
  -
    name: hasher
    doc: The file through which a daemon hashes passwords, verifies tokens or reads remote storage.
    attributes:
      -
        name: broker
        type: string
        doc: Name of the broker; requests may omit it.
        checks:
          max-len: broker-name-max
      -
        name: fd
        type: u32
        byte-order: big-endian
        doc: New file descriptor of the requesting process, with close-on-exec.
  -
    name: mapping
    doc: A principal whose clients act as a Unix user, instead of the user of their listener.
    attributes:
      -
        name: broker
        type: string
        doc: Name of the broker; requests may omit it.
        checks:
          max-len: broker-name-max
      -
        name: principal
        type: string
        doc: One principal, for example User:alice; neither User:* nor User:ANONYMOUS.
        checks:
          max-len: principal-max
      -
        name: uid
        type: u32
        byte-order: big-endian
        doc: User that its clients act as.
      -
        name: gid
        type: u32
        byte-order: big-endian
        doc: Their group.
      -
        name: group
        type: u32
        byte-order: big-endian
        multi-attr: true
        doc: A supplementary group.
      -
        name: op-id
        type: u32
        byte-order: big-endian
        doc: Id of the operation that the request has started.
  -
    name: audit
    doc: |
      A record of the audit trail. Its texts may come from clients: they need not be
      UTF-8, a zero byte in them is replaced by "?", and very long ones are truncated.
    attributes:
      -
        name: broker
        type: string
        doc: Name of the broker.
      -
        name: kind
        type: u8
        enum: audit-kind
        doc: What has happened.
      -
        name: time-ms
        type: u64
        byte-order: big-endian
        doc: When it happened first, in milliseconds since 1970.
      -
        name: principal
        type: string
        doc: The Kafka client that has done it, such as User:alice; after a failed login, who it claimed to be.
      -
        name: host
        type: string
        doc: IP address of that client.
      -
        name: pid
        type: u32
        byte-order: big-endian
        doc: The process that has done it first, in the initial pid namespace.
      -
        name: uid
        type: u32
        byte-order: big-endian
        doc: Its user, in the initial user namespace.
      -
        name: comm
        type: string
        doc: Its name.
      -
        name: operation
        type: string
        doc: |
          What was refused, as in acl-operation, or read-write or authenticate. What was
          requested or changed is set, alter or delete.
      -
        name: resource
        type: string
        doc: |
          What was refused, as in acl-resource, or mechanism. What was requested or
          changed is user, mapping, acl, quota, topic, broker or config.
      -
        name: name
        type: string
        doc: Name of the resource; for an ACL, its principal.
      -
        name: value
        type: string
        doc: |
          For a change, the rest of the ACL, the limits of the quota, owner, group and
          mode, the config's value, the ids of a mapping, or the mechanism of the user's
          password.
      -
        name: op-id
        type: u32
        byte-order: big-endian
        doc: The operation that a request has started.
      -
        name: times
        type: u32
        byte-order: big-endian
        doc: How often this was refused since the last message about it; otherwise 1.
      -
        name: missed
        type: u32
        byte-order: big-endian
        doc: Number of other records of this kind that are not reported, if any.
  -
    name: group-config
    doc: The configs of a group, which need not exist.
    attributes:
      -
        name: broker
        type: string
        doc: Name of the broker; requests may omit it.
        checks:
          max-len: broker-name-max
      -
        name: group
        type: string
        doc: Name of the group, 1 to 249 bytes.
        checks:
          max-len: group-name-max
      -
        name: config
        type: nest
        nested-attributes: config
        multi-attr: true
        doc: A config that is set for the group.
      -
        name: queue
        type: nest
        nested-attributes: config
        multi-attr: true
        doc: An effective config, if a device that root has opened creates the group.
      -
        name: kafka
        type: nest
        nested-attributes: config
        multi-attr: true
        doc: An effective config, if Kafka's clients create the group.
      -
        name: op-id
        type: u32
        byte-order: big-endian
        doc: The operation that a request has started.
  -
    name: daemon
    doc: A running daemon.
    attributes:
      -
        name: group
        type: string
        doc: The daemon's multicast group, which is daemon, tls or links.
        checks:
          max-len: 15

operations:
  list:
    -
      name: module-get
      doc: Show the version and the features of the module, and the brokers that use it.
      attribute-set: module
      do:
        request:
          attributes: []
        reply:
          attributes: [ version, features, major, pin ]
    -
      name: broker-new
      doc: |
        Start a broker in this network namespace. The reply has the id of an operation.
        EEXIST means that a broker is already running here or that its name is in use,
        EAGAIN that the machine is hibernating. Configs and listeners are checked first,
        so EEXIST also implies that they are well-formed.
      attribute-set: broker
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ name, id, dir, uid, gid, mode, config, listener ]
        reply:
          attributes: [ name, op-id ]
    -
      name: broker-set
      doc: |
        Change owner, group, default mode and configs of the broker, or the
        configs that all brokers of its cluster have by default. A config without
        a value is reset.

        In a cluster, a request without a change ends when the broker has the
        controller's decisions.
      attribute-set: broker
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ name, uid, gid, mode, config, default, decided ]
        reply:
          attributes: [ name, op-id ]
    -
      name: broker-get
      doc: Show the broker of this network namespace. The dump is empty if there is none.
      attribute-set: broker
      do:
        request:
          attributes: [ name ]
        reply: &broker-reply
          attributes:
            - name
            - id
            - dir
            - uid
            - gid
            - mode
            - state
            - directory-id
            - cluster-id
            - topics
            - partitions
            - config
            - device
            - fs-type
            - handles
            - unsynced-bytes
            - started-ms
            - sync-rounds
            - sync-writers
            - sync-usecs
            - sync-errors
            - sync-age-ms
            - frozen
            - shortage
            - throttle
            - default
      dump:
        pre: kbroker-nl-dump-start
        post: kbroker-nl-dump-done
        reply: *broker-reply
    -
      name: broker-del
      doc: |
        Stop the broker, even if its devices are open. Their readers get end of file.
        Writers that opened them only for writing wait for the next startup, for at most
        delivery.timeout.ms; the others get ENODEV. Unless now or crash is given, the
        broker first waits for the jobs that workers hold, for at most
        group.share.drain.timeout.ms, and for the writes of devices that are under way.
        In a cluster it then waits until the controller has elected new leaders for its
        partitions, for at most controlled.shutdown.timeout.ms. With return-ms, the stop
        is only a pause for the devices, which the next broker-new of the same name
        ends. A broker-del without return-ms turns the pause into a plain stop, even if
        it fails with EALREADY or ENODEV because the broker is stopping or has stopped.
        One with return-ms restarts the timer of a broker that has stopped for a pause
        with the new value, and fails with ENODEV.
      attribute-set: broker
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ name, now, crash, return-ms ]
        reply:
          attributes: [ name, op-id ]
    -
      name: topic-new
      doc: |
        Create a topic. In a cluster, the broker asks the controller, and the
        operation ends with the controller's answer. If the request has an id,
        it is the controller's decision, and the broker carries it out.
      attribute-set: topic
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ broker, name, id, partitions, replication-factor, uid, gid, mode, config, undeleted ]
        reply:
          attributes: [ name, op-id ]
    -
      name: topic-set
      doc: |
        Change owner, group, mode and configs of a topic, or add partitions. A
        config without a value is reset to the broker's value. If the request
        has an id, it must be the topic's; in a cluster it is then the
        controller's decision, see topic-new. Only such a decision can have
        replication-factor, which moves no replicas.
      attribute-set: topic
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ broker, name, id, partitions, replication-factor, uid, gid, mode, config ]
        reply:
          attributes: [ name, op-id ]
    -
      name: topic-get
      doc: Show one topic, or all topics in the order of their names.
      attribute-set: topic
      do:
        request:
          attributes: [ broker, name ]
        reply: &topic-reply
          attributes:
            - broker
            - name
            - id
            - partitions
            - replication-factor
            - uid
            - gid
            - mode
            - internal
            - state
            - config
            - handles
            - hold-state
            - hold-group
            - overtaken-group
            - overtaken-age-ms
            - pipe-error
            - pipe-error-age-ms
      dump:
        pre: kbroker-nl-dump-start
        post: kbroker-nl-dump-done
        reply: *topic-reply
    -
      name: topic-del
      doc: |
        Delete a topic and all its records. Their files are kept for
        deleted.topic.retention.ms, unless now is given. If the request has an
        id, it must be the topic's; in a cluster it is then the controller's
        decision, see topic-new.
      attribute-set: topic
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ broker, name, id, now ]
        reply:
          attributes: [ name, op-id ]
    -
      name: partition-get
      doc: |
        Show one partition, or the partitions of one or all topics. If the request names a topic, a
        follower first waits up to 100 ms for a high watermark that its leader has deferred.
      attribute-set: partition
      do:
        request:
          attributes: [ broker, topic, index ]
        reply: &partition-reply
          attributes:
            - broker
            - topic
            - index
            - state
            - error
            - damaged-offset
            - leader
            - leader-epoch
            - replica
            - isr
            - log-start
            - high-watermark
            - log-end
            - synced-end
            - segments
            - bytes
            - unsynced-bytes
            - readers
            - writers
            - minor
            - compacted-end
            - compaction-percent
            - last-stable-offset
            - txn-producer
            - txn-offset
            - txn-began-ms
            - oldest-ms
            - append-error
            - append-error-age-ms
            - lost-offset
            - local-start
            - remote-end
            - remote-bytes
            - remote-lag-bytes
            - remote-lag-ms
            - remote-state
            - remote-lost-start
            - remote-lost-end
            - remote-start-unknown
            - remote-history
            - all-compacted-end
      dump:
        pre: kbroker-nl-dump-start
        post: kbroker-nl-dump-done
        reply: *partition-reply
    -
      name: partition-set
      doc: |
        Delete the records of a partition before an offset. In a cluster any broker
        accepts the request, and the partition's leader carries it out.
      attribute-set: partition
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ broker, topic, index, log-start ]
        reply:
          attributes: [ topic, index, op-id ]
    -
      name: op-get
      doc: Show one operation, or all operations that are running or have recently ended.
      attribute-set: op
      do:
        request:
          attributes: [ id ]
        reply: &op-reply
          attributes: [ id, kind, state, object, error, message, done, total ]
      dump:
        pre: kbroker-nl-dump-start
        post: kbroker-nl-dump-done
        reply: *op-reply
    -
      name: handle-get
      doc: |
        Show who has the devices of a topic or a partition open, and how far
        behind each reader is. Needs CAP_NET_ADMIN, since it names processes.
      attribute-set: handle
      flags: [ admin-perm ]
      dump:
        pre: kbroker-nl-dump-start
        post: kbroker-nl-dump-done
        request:
          attributes: [ broker, topic, partition ]
        reply:
          attributes:
            - broker
            - topic
            - partition
            - all
            - pid
            - comm
            - direction
            - format
            - position
            - lag-records
            - lag-bytes
            - lag-ms
            - lost
            - held-records
    -
      name: config-get
      doc: Show all configs of the broker or of a topic, with their effective values.
      attribute-set: config-entry
      dump:
        pre: kbroker-nl-dump-start
        post: kbroker-nl-dump-done
        request:
          attributes: [ broker, topic ]
        reply:
          attributes: [ broker, topic, name, value, source, default ]
    -
      name: broker-ntf
      doc: A broker was started or stopped, or its settings or its state changed.
      attribute-set: broker
      mcgrp: events
      event:
        attributes:
          - event-seq
          - event-reason
          - name
          - id
          - dir
          - uid
          - gid
          - mode
          - state
          - directory-id
          - cluster-id
          - topics
          - partitions
          - config
          - device
          - fs-type
          - handles
          - unsynced-bytes
          - started-ms
          - sync-rounds
          - sync-writers
          - sync-usecs
          - sync-errors
          - sync-age-ms
          - frozen
          - shortage
          - throttle
    -
      name: topic-ntf
      doc: A topic was created, changed or deleted.
      attribute-set: topic
      mcgrp: events
      event:
        attributes:
          - event-seq
          - event-reason
          - broker
          - name
          - id
          - partitions
          - replication-factor
          - uid
          - gid
          - mode
          - internal
          - state
          - config
          - handles
    -
      name: partition-ntf
      doc: The state or the log start of a partition changed.
      attribute-set: partition
      mcgrp: events
      event:
        attributes:
          - event-seq
          - event-reason
          - broker
          - topic
          - index
          - state
          - error
          - damaged-offset
          - leader
          - leader-epoch
          - log-start
          - high-watermark
          - log-end
          - synced-end
    -
      name: op-ntf
      doc: An operation was started, made progress or ended.
      attribute-set: op
      mcgrp: events
      event:
        attributes: [ event-seq, event-reason, id, kind, state, object, error, message, done, total ]
    -
      name: listener-new
      doc: |
        Listen for Kafka's clients at an address, until the listener is deleted
        or the broker stops. The reply shows the listener.
      attribute-set: listener
      flags: [ admin-perm ]
      do:
        request:
          attributes:
            - broker
            - address
            - port
            - advertised-host
            - advertised-port
            - uid
            - gid
            - certificate
            - key
            - client-ca
            - client-auth
            - sasl
            - principal-rules
            - data-only
            - name
            - unix-users
            - unless-acls
        reply: &listener-reply
          attributes:
            - broker
            - id
            - address
            - port
            - advertised-host
            - advertised-port
            - uid
            - gid
            - connections
            - accepted
            - refused
            - malformed
            - certificate
            - key
            - client-ca
            - client-auth
            - state
            - message
            - valid-until-ms
            - sasl
            - principal-rules
            - data-only
            - name
            - uid-given
            - unix-users
            - unless-acls
    -
      name: listener-get
      doc: Show one listener, or all listeners in the order of their ids.
      attribute-set: listener
      do:
        request:
          attributes: [ broker, id ]
        reply: *listener-reply
      dump:
        pre: kbroker-nl-dump-start
        post: kbroker-nl-dump-done
        reply: *listener-reply
    -
      name: listener-del
      doc: Close a listener and its connections.
      attribute-set: listener
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ broker, id ]
        reply:
          attributes: [ broker, id ]
    -
      name: connection-get
      doc: |
        Show one connection, or all connections in the order of their ids. Needs
        CAP_NET_ADMIN, since it shows what clients do.
      attribute-set: connection
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ broker, id ]
        reply: &connection-reply
          attributes:
            - broker
            - id
            - listener
            - peer
            - local
            - client-id
            - software
            - software-version
            - api
            - received-bytes
            - sent-bytes
            - requests
            - in-flight
            - buffered-bytes
            - age-ms
            - idle-ms
            - tls
            - subject
            - principal
            - node
            - uid
      dump:
        pre: kbroker-nl-dump-start
        post: kbroker-nl-dump-done
        reply: *connection-reply
    -
      name: connection-del
      doc: Close a connection.
      attribute-set: connection
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ broker, id ]
        reply:
          attributes: [ broker, id ]
    -
      name: listener-ntf
      doc: A listener was added or closed.
      attribute-set: listener
      mcgrp: events
      event:
        attributes:
          - event-seq
          - event-reason
          - broker
          - id
          - address
          - port
          - advertised-host
          - advertised-port
          - uid
          - gid
          - connections
          - accepted
          - refused
          - malformed
          - certificate
          - key
          - client-ca
          - client-auth
          - state
          - message
          - valid-until-ms
          - sasl
          - principal-rules
          - data-only
          - name
          - unix-users
          - unless-acls
    -
      name: group-get
      doc: |
        Show one consumer group, or all groups in the order of their names.
        EAGAIN means that the broker is still loading its groups. In a cluster,
        the groups that this broker coordinates come first. It then asks the
        other brokers for theirs, one after the other; EAGAIN means that one of
        them cannot be reached now, ETIMEDOUT that it did not answer.
      attribute-set: group
      do:
        request:
          attributes: [ broker, name ]
        reply: &group-reply
          attributes:
            - broker
            - name
            - kind
            - state
            - generation
            - members
            - offsets
            - protocol-type
            - protocol
            - leader
            - state-ms
            - bytes
            - coordinator
      dump:
        pre: kbroker-nl-group-dump-start
        post: kbroker-nl-dump-done
        reply: *group-reply
    -
      name: group-del
      doc: Delete a consumer group and its offsets. The group must have no members.
      attribute-set: group
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ broker, name ]
        reply:
          attributes: [ name, op-id ]
    -
      name: group-member-get
      doc: |
        Show the members of one or all consumer groups. Needs CAP_NET_ADMIN,
        since it shows what clients and processes do.
      attribute-set: group-member
      flags: [ admin-perm ]
      dump:
        pre: kbroker-nl-group-member-dump-start
        post: kbroker-nl-dump-done
        request:
          attributes: [ broker, group ]
        reply:
          attributes:
            - broker
            - group
            - id
            - instance-id
            - client-id
            - host
            - pid
            - comm
            - session-timeout-ms
            - rebalance-timeout-ms
            - topic
            - partition
            - assignment
            - node
    -
      name: group-offset-get
      doc: Show the offsets of one or all consumer groups, by topic and partition.
      attribute-set: group-offset
      dump:
        pre: kbroker-nl-group-offset-dump-start
        post: kbroker-nl-dump-done
        request:
          attributes: [ broker, group ]
        reply:
          attributes:
            - broker
            - group
            - topic
            - partition
            - offset
            - commit-ms
            - expire-ms
            - position
            - log-start
            - high-watermark
            - lag-records
            - lag-bytes
            - lag-ms
            - held-records
    -
      name: group-offset-set
      doc: |
        Commit offsets for a consumer group without members. If the group does
        not exist, it is created. Its name can be empty, as in Kafka, unless it
        is a share group.
      attribute-set: group-offset
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ broker, group, entry, share ]
        reply:
          attributes: [ group, op-id ]
    -
      name: group-offset-del
      doc: Delete committed offsets of a consumer group. No member may be consuming their topics.
      attribute-set: group-offset
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ broker, group, entry, share ]
        reply:
          attributes: [ group, op-id ]
    -
      name: group-ntf
      doc: A consumer group was created or deleted, or its state or its members changed.
      attribute-set: group
      mcgrp: events
      event:
        attributes:
          - event-seq
          - event-reason
          - broker
          - name
          - kind
          - state
          - generation
          - members
          - offsets
          - protocol-type
          - protocol
          - leader
          - state-ms
          - bytes
    -
      name: cluster-get
      doc: |
        Show the cluster membership of the broker in this network namespace. The
        dump is empty if there is no broker.
      attribute-set: cluster
      do:
        request:
          attributes: [ broker ]
        reply: &cluster-reply
          attributes:
            - broker
            - id
            - state
            - cluster-id
            - directory-id
            - broker-epoch
            - fenced
            - clean
            - previous-epoch
            - incarnation
            - controller
            - metadata-offset
            - rack
            - requests
            - forwarded
            - forward-retries
            - forward-failed
            - daemon
            - level
            - disk-full
            - controller-lost
            - agreed-level
            - entries
            - stored-epoch
            - tls
            - lacks-topics
            - withdrawn
            - drain-ms
            - readiness
      dump:
        pre: kbroker-nl-dump-start
        post: kbroker-nl-dump-done
        reply: *cluster-reply
    -
      name: cluster-set
      doc: |
        Change the broker's cluster membership. A cluster-id adds a broker that
        has no topics to that cluster, permanently. This starts an operation,
        and the other attributes take effect when it ends. A member leads no
        partition until it has a broker-epoch, which can only rise.
      attribute-set: cluster
      flags: [ admin-perm ]
      do:
        request:
          attributes:
            - broker
            - cluster-id
            - secret
            - broker-epoch
            - fenced
            - incarnation
            - controller
            - voters
            - metadata-offset
            - rack
            - agreed-level
            - tls
            - lacks-topics
            - withdrawn
            - partial
            - restored
        reply:
          attributes: [ broker, state, op-id ]
    -
      name: cluster-ntf
      doc: The cluster membership of a broker changed.
      attribute-set: cluster
      mcgrp: events
      event:
        attributes:
          - event-seq
          - event-reason
          - broker
          - id
          - state
          - cluster-id
          - directory-id
          - broker-epoch
          - fenced
          - clean
          - previous-epoch
          - incarnation
          - controller
          - metadata-offset
          - rack
          - requests
    -
      name: peer-new
      doc: |
        Tell the broker about a broker of its cluster, which may be itself. The
        attributes replace everything that it knew about that broker.
      attribute-set: peer
      flags: [ admin-perm ]
      do:
        request:
          attributes:
            - broker
            - id
            - epoch
            - fenced
            - address
            - port
            - advertised-host
            - advertised-port
            - rack
            - route
        reply:
          attributes: [ broker, id ]
    -
      name: peer-get
      doc: Show one broker of the cluster, or all of them in the order of their ids.
      attribute-set: peer
      do:
        request:
          attributes: [ broker, id ]
        reply: &peer-reply
          attributes:
            - broker
            - id
            - epoch
            - fenced
            - address
            - port
            - advertised-host
            - advertised-port
            - rack
            - connected
            - fetches
            - bytes
            - error
            - followed
            - late-ms
      dump:
        pre: kbroker-nl-dump-start
        post: kbroker-nl-dump-done
        reply: *peer-reply
    -
      name: peer-del
      doc: Make the broker forget a broker of its cluster.
      attribute-set: peer
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ broker, id ]
        reply:
          attributes: [ broker, id ]
    -
      name: peer-ntf
      doc: A broker of the cluster was added, changed or removed.
      attribute-set: peer
      mcgrp: events
      event:
        attributes:
          - event-seq
          - event-reason
          - broker
          - id
          - epoch
          - fenced
          - address
          - port
          - advertised-host
          - advertised-port
          - rack
    -
      name: request-get
      doc: Show one open request to the controller, or all of them in the order of their ids.
      attribute-set: request
      do:
        request:
          attributes: [ broker, id ]
        reply: &request-reply
          attributes:
            - broker
            - id
            - kind
            - topic
            - topic-id
            - partition
            - leader-epoch
            - partition-epoch
            - isr
            - isr-epochs
            - lost
            - partitions
            - replication-factor
            - assignment
            - uid
            - gid
            - mode
            - config
            - as
            - now
            - entry
            - entries
            - validate
            - age-ms
      dump:
        pre: kbroker-nl-request-dump-start
        post: kbroker-nl-dump-done
        reply: *request-reply
    -
      name: request-set
      doc: Answer an open request to the controller, which closes it.
      attribute-set: request
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ broker, id, error, message, replication-factor ]
        reply:
          attributes: [ broker, id ]
    -
      name: request-ntf
      doc: A request to the controller was opened or closed. Use request-get to read the open ones.
      attribute-set: request
      mcgrp: events
      event:
        attributes: [ event-seq, event-reason, broker, id, kind, topic, partition ]
    -
      name: replica-get
      doc: |
        Show the broker's role for one or all partitions, and the followers of
        those that it leads. The dump is empty if the broker is in no cluster.
      attribute-set: replica
      do:
        request:
          attributes: [ broker, topic, partition ]
        reply: &replica-reply
          attributes:
            - broker
            - topic
            - topic-id
            - partition
            - role
            - leader
            - leader-epoch
            - partition-epoch
            - replicas
            - isr
            - elr
            - min-insync-replicas
            - adding
            - removing
            - log-end
            - last-epoch
            - high-watermark
            - earlier-epochs
            - awaited
            - lag
            - follower
      dump:
        request:
          attributes: [ broker, topic, partition ]
        pre: kbroker-nl-dump-start
        post: kbroker-nl-dump-done
        reply: *replica-reply
    -
      name: replica-set
      doc: |
        Apply the controller's decisions about partitions, which name their
        leader, replicas and in-sync replicas. The broker creates and removes
        logs, and leads or follows, accordingly. ESTALE means that the broker
        already knows a newer decision. The reply has the id of an operation.
      attribute-set: replica-list
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ broker, replica ]
        reply:
          attributes: [ broker, op-id ]
    -
      name: topic-undel
      doc: |
        Restore the topic that was last deleted under a name, with its id, configs,
        owner and records. In a cluster, the broker asks the controller.
      attribute-set: deleted
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ broker, name, id, as ]
        reply:
          attributes: [ name, op-id ]
    -
      name: deleted-get
      doc: Show the deleted topics and replicas whose records are still on disk, oldest first.
      attribute-set: deleted
      dump:
        pre: kbroker-nl-dump-start
        post: kbroker-nl-dump-done
        request:
          attributes: [ broker ]
        reply:
          attributes: [ broker, name, id, partitions, partition, bytes, deleted-ms, until-ms,
                        diverged, stray, pinned, directory ]
    -
      name: deleted-del
      doc: |
        Remove the files of all topics and replicas that were deleted under a
        name. In a cluster, the broker asks the controller, and all brokers remove
        theirs. If the request has an id, it is the controller's decision.
        With a directory, the request removes only that one, on this broker.
        No other request removes a stray directory.
      attribute-set: deleted
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ broker, name, id, directory ]
        reply:
          attributes: [ name, op-id ]
    -
      name: latency-get
      doc: |
        Show how long requests took: those that concern no single topic by their
        API, then those of each topic. Fetches by followers, and writes that
        devices forward to other brokers, do not count.
      attribute-set: latency
      dump:
        pre: kbroker-nl-dump-start
        post: kbroker-nl-dump-done
        request:
          attributes: [ broker, topic ]
        reply:
          attributes: [ broker, topic, api, sum-us, bucket ]
    -
      name: listener-set
      doc: |
        Report whether a TLS listener accepts clients. Sent by the TLS daemon, which
        opens the listening socket. An event with the reason state follows.
      attribute-set: listener
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ broker, id, port, state, message, valid-until-ms ]
        reply:
          attributes: [ broker, id ]
    -
      name: connection-new
      doc: |
        Serve the client of a connected TCP socket on which the kernel encrypts and
        decrypts (setsockopt TLS_TX and TLS_RX). Sent by the TLS daemon after the
        handshake. The broker keeps the socket open after the daemon has closed it. A
        socket that the module already uses is refused (EBUSY), and so is one that the
        client has reset (ENOTCONN). The daemon of a cluster gives node instead of
        listener: the connection then belongs to the listener with which this broker is
        registered in the cluster. The default of principal is "User:" and the subject.
      attribute-set: connection
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ broker, listener, fd, tls, subject, node, principal ]
        reply:
          attributes: [ broker, id ]
    -
      name: transaction-get
      doc: |
        Show one transactional id, or all that this broker coordinates in the order of
        their names. Needs CAP_NET_ADMIN, since anybody who knows an id and its producer
        can end its transaction. EAGAIN means that the broker is still loading them,
        EREMOTE that another broker coordinates the id.
      attribute-set: transaction
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ broker, id ]
        reply: &transaction-reply
          attributes:
            - broker
            - id
            - state
            - producer-id
            - producer-epoch
            - timeout-ms
            - began-ms
            - partitions
            - partition
            - pid
            - comm
      dump:
        pre: kbroker-nl-dump-start
        post: kbroker-nl-dump-done
        request:
          attributes: [ broker ]
        reply: *transaction-reply
    -
      name: transaction-abort
      doc: |
        Abort the open transaction of a transactional id, and refuse its producer
        from then on. The reply comes when the transaction has ended.
      attribute-set: transaction
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ broker, id ]
        reply:
          attributes: [ broker, id ]
    -
      name: user-set
      doc: |
        Create a user, or replace the passwords that are in the request. If a replaced one has
        the same salt and iterations as the user's other one, that is deleted.
      attribute-set: user
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ broker, name, credential ]
        reply:
          attributes: [ name, op-id ]
    -
      name: user-get
      doc: Show all users in the order of their names.
      attribute-set: user
      flags: [ admin-perm ]
      dump:
        pre: kbroker-nl-dump-start
        post: kbroker-nl-dump-done
        request:
          attributes: [ broker, secrets ]
        reply:
          attributes: [ broker, name, credential ]
    -
      name: user-del
      doc: |
        Delete a user, or its passwords for some mechanisms. Connections that were
        made with them are closed.
      attribute-set: user
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ broker, name, mechanism ]
        reply:
          attributes: [ name, op-id ]
    -
      name: quota-set
      doc: |
        Change the limits that are in the request, and leave the others of the entity as
        they are.
      attribute-set: quota
      flags: [ admin-perm ]
      do:
        request:
          attributes:
            - broker
            - user
            - client-id
            - ip
            - producer-byte-rate
            - consumer-byte-rate
            - request-percentage
            - connection-creation-rate
            - cgroup
            - controller-mutation-rate
        reply:
          attributes: [ broker, op-id ]
    -
      name: quota-get
      doc: Show all quotas.
      attribute-set: quota
      flags: [ admin-perm ]
      dump:
        pre: kbroker-nl-dump-start
        post: kbroker-nl-dump-done
        request:
          attributes: [ broker ]
        reply:
          attributes:
            - broker
            - user
            - client-id
            - ip
            - producer-byte-rate
            - consumer-byte-rate
            - request-percentage
            - connection-creation-rate
            - cgroup
            - controller-mutation-rate
    -
      name: entry-set
      doc: |
        Send entries of the cluster's metadata to a broker. Sent by the cluster's
        daemon. After an error the broker refuses further ones until all are sent again
        (restart).
      attribute-set: entry-list
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ broker, restart, entry, index, incarnation ]
        reply:
          attributes: [ broker ]
    -
      name: acl-set
      doc: Create an ACL. If it exists, nothing changes.
      attribute-set: acl
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ broker, resource, pattern, name, principal, host, operation, permission ]
        reply:
          attributes: [ principal, op-id ]
    -
      name: acl-get
      doc: Show all ACLs, ordered by resource.
      attribute-set: acl
      flags: [ admin-perm ]
      dump:
        pre: kbroker-nl-dump-start
        post: kbroker-nl-dump-done
        request:
          attributes: [ broker ]
        reply:
          attributes: [ broker, resource, pattern, name, principal, host, operation, permission ]
    -
      name: acl-del
      doc: Delete all ACLs that have the attributes of the request.
      attribute-set: acl
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ broker, resource, pattern, name, principal, host, operation, permission ]
        reply:
          attributes: [ principal, op-id ]
    -
      name: audit-ntf
      doc: |
        A record of the audit trail. Per second there are at most 16 of each kind of
        refusal, 256 requests and 256 changes.
      attribute-set: audit
      mcgrp: audit
      event:
        attributes:
          - broker
          - kind
          - time-ms
          - principal
          - host
          - pid
          - uid
          - comm
          - operation
          - resource
          - name
          - value
          - op-id
          - times
          - missed
    -
      name: link-ntf
      doc: |
        The broker needs an encrypted connection to another broker. It waits three
        seconds for link-set, and asks again with a new id if none comes.
      attribute-set: link
      mcgrp: links
      event:
        attributes: [ broker, id, peer ]
    -
      name: link-set
      doc: |
        Answer link-ntf with a connected TCP socket on which the kernel encrypts and
        decrypts, or without fd if the daemon could not connect. The broker keeps the
        socket open after the daemon has closed it.
      attribute-set: link
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ broker, id, fd ]
        reply:
          attributes: [ broker, id ]
    -
      name: hasher-new
      doc: |
        Open the file that linux/kbroker_hasher.h describes. Sent by the TLS daemon.
        Refused while the file is open (EBUSY), and if no listener offers PLAIN (ENOENT).
      attribute-set: hasher
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ broker ]
        reply:
          attributes: [ broker, fd ]
    -
      name: mapping-set
      doc: |
        Map a principal to a Unix user, or to another one. The change applies to open
        connections.
      attribute-set: mapping
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ broker, principal, uid, gid, group ]
        reply:
          attributes: [ principal, op-id ]
    -
      name: mapping-get
      doc: Show all mappings in the order of their principals.
      attribute-set: mapping
      flags: [ admin-perm ]
      dump:
        pre: kbroker-nl-dump-start
        post: kbroker-nl-dump-done
        request:
          attributes: [ broker ]
        reply:
          attributes: [ broker, principal, uid, gid, group ]
    -
      name: mapping-del
      doc: Delete the mapping of a principal. The change applies to open connections.
      attribute-set: mapping
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ broker, principal ]
        reply:
          attributes: [ principal, op-id ]
    -
      name: found-get
      doc: |
        Show the topics of a member of a cluster, then the deleted ones that it has
        kept, and how far their logs go. A topic with many partitions comes in
        several messages. The daemon needs this to recover from an old copy of its
        log. The logs must not change, so a broker that has an epoch refuses (EBUSY).
        The dump is empty if the broker is in no cluster.
      attribute-set: topic
      flags: [ admin-perm ]
      dump:
        pre: kbroker-nl-dump-start
        post: kbroker-nl-dump-done
        request:
          attributes: [ broker ]
        reply:
          attributes: [ name, id, partitions, replication-factor, uid, gid, mode, config, deleted, logs ]
    -
      name: queue-get
      doc: |
        Show the partitions of one or all share groups. In a cluster the broker asks
        the coordinators, as for group-get, and then the leaders.
      attribute-set: queue
      dump:
        pre: kbroker-nl-queue-dump-start
        post: kbroker-nl-dump-done
        request:
          attributes: [ broker, group ]
        reply:
          attributes:
            - broker
            - group
            - topic
            - partition
            - dead-topic
            - dead-error
            - start-offset
            - next-offset
            - log-start
            - high-watermark
            - waiting
            - waiting-bytes
            - held-records
            - working
            - delayed
            - failed
            - oldest-ms
            - accepted
            - retries
            - dead
            - dropped
            - redriven
            - lost
            - room
            - leader-error
            - state-error
            - log-error
            - paused
            - waiting-room
            - behind-ms
            - blocked
            - busy-jobs
            - busy-offset
            - defaults
    -
      name: job-get
      doc: |
        Show the jobs that are being worked on, in one or all share groups: the
        first 256 ranges of each partition. Needs CAP_NET_ADMIN, since it shows what
        clients and processes do.
      attribute-set: job
      flags: [ admin-perm ]
      dump:
        pre: kbroker-nl-queue-dump-start
        post: kbroker-nl-dump-done
        request:
          attributes: [ broker, group ]
        reply:
          attributes:
            - broker
            - group
            - topic
            - partition
            - offset
            - count
            - deliveries
            - name
            - pid
            - node
    -
      name: group-config-get
      doc: Show all configs of a group. The dump shows those that are set, of all groups.
      attribute-set: group-config
      do:
        request:
          attributes: [ broker, group ]
        reply:
          attributes: [ broker, group, config, queue, kafka ]
      dump:
        pre: kbroker-nl-dump-start
        post: kbroker-nl-dump-done
        reply:
          attributes: [ broker, group, config ]
    -
      name: group-config-set
      doc: Set or reset configs of a group. In a cluster they apply to all brokers.
      attribute-set: group-config
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ broker, group, config ]
        reply:
          attributes: [ group, op-id ]
    -
      name: backlog-get
      doc: |
        Show the unfinished jobs of a share group in one partition, by offset, as the
        coordinator has stored them. The request needs group, topic and partition. The
        last message has only an offset: the first one that the group has not reached.
        The dump is empty if the group has no start offset in the partition.
      attribute-set: job
      dump:
        pre: kbroker-nl-backlog-dump-start
        post: kbroker-nl-dump-done
        request:
          attributes: [ broker, group, topic, partition ]
        reply:
          attributes: [ offset, count, deliveries, state, due-ms ]
    -
      name: daemon-new
      doc: |
        Declare that this socket, which also joins the group, belongs to a daemon
        until it is closed. Before Linux 6.8 that is needed in the network namespace
        of a container, whose root can join the group too.
      attribute-set: daemon
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ group ]
    -
      name: cluster-drain
      doc: |
        Prepare a planned change of leaders. For the next three seconds, queues deliver
        no jobs of the named partitions in the named leader epochs. The daemon repeats
        the request until the change is made. Unknown partitions are ignored.
      attribute-set: cluster
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ broker, drain ]
        reply:
          attributes: [ drained ]
    -
      name: verifier-new
      doc: |
        Open the file that linux/kbroker_verifier.h describes. Sent by kbroker-tokend.
        Refused while the file is open (EBUSY), and if no listener offers OAUTHBEARER (ENOENT).
      attribute-set: hasher
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ broker ]
        reply:
          attributes: [ broker, fd ]
    -
      name: tier-new
      doc: |
        Open the file that linux/kbroker_tier.h describes. Sent by "kbroker tier run".
        Refused while the file is open (EBUSY).
      attribute-set: hasher
      flags: [ admin-perm ]
      do:
        request:
          attributes: [ broker ]
        reply:
          attributes: [ broker, fd ]

mcast-groups:
  list:
    -
      name: events
    -
      name: daemon
    -
      name: tls
    -
      name: audit
    -
      name: links
