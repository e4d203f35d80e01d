/**
 * The server properties of Kafka that have an effect in this node (beyond those behind topic configs), with a line of
 * documentation; read by the catalog of broker configs.
 */
export const appliedProperties: Readonly<Record<string, string>> = {
  'add.partitions.to.txn.retry.backoff.max.ms':
    'How long records of a new transaction wait for the previous transaction to complete.',
  'advertised.listeners': 'Addresses advertised to clients. Default: the listeners.',
  'allow.everyone.if.no.acl.found': 'Allows all users to access a resource that has no ACL.',
  'authorizer.class.name':
    'Set to org.apache.kafka.metadata.authorizer.StandardAuthorizer to enforce ACLs. ' +
    'If not set, all requests are allowed.',
  'auto.create.topics.enable': 'Creates a missing topic when a client requests its metadata.',
  'broker.heartbeat.interval.ms': 'Interval between heartbeats to the controller (joined mode).',
  'broker.id': 'Older name of node.id.',
  'broker.rack': 'Rack of this node, used by clients and for replica placement.',
  'connection.failed.authentication.delay.ms':
    'Delay before the node responds to a failed authentication and closes the connection.',
  'connections.max.idle.ms': 'Idle time after which a client connection is closed.',
  'connections.max.reauth.ms': 'Time after which a client must re-authenticate (KIP-368); 0 = never.',
  'controller.listener.names': 'Listeners of the controller role; a standalone node serves its controller in-process.',
  'controller.quorum.bootstrap.servers': 'Controllers of the cluster to join, as host:port.',
  'controller.quorum.request.timeout.ms': 'Timeout of requests to the controller (joined mode).',
  'controller.quota.window.num': 'Number of samples for controller mutation quotas.',
  'controller.quota.window.size.seconds': 'Duration of each quota sample.',
  'controller.quorum.voters':
    'Controller quorum of the cluster to join, as id@host:port. A standalone node may list only itself.',
  'default.replication.factor': 'Replication factor of topics created without one.',
  'delete.topic.enable': 'Allows topic deletion.',
  'fetch.max.bytes': 'Maximum size of a fetch response.',
  'group.consumer.assignment.interval.ms': 'Minimum interval between assignments of a consumer group (KIP-848).',
  'group.consumer.assignors': 'Server-side assignors for consumer groups: uniform, range. The first is the default.',
  'group.consumer.heartbeat.interval.ms': 'Heartbeat interval of consumer group members (KIP-848).',
  'group.consumer.max.size': 'Maximum number of members in a consumer group (KIP-848).',
  'group.consumer.migration.policy':
    'Whether non-empty groups can migrate between the classic and the consumer protocol.',
  'group.consumer.regex.refresh.interval.ms': 'Interval between refreshes of regular expression subscriptions.',
  'group.consumer.session.timeout.ms': 'Session timeout of consumer group members (KIP-848).',
  'group.coordinator.rebalance.protocols':
    'Enabled rebalance protocols, such as consumer (KIP-848). The classic protocol is always enabled.',
  'group.initial.rebalance.delay.ms': 'How long the first rebalance of an empty group waits for more members.',
  'group.max.session.timeout.ms': 'Maximum session timeout of classic group members.',
  'group.max.size': 'Maximum number of members in a classic group.',
  'group.min.session.timeout.ms': 'Minimum session timeout of classic group members.',
  'group.share.delivery.count.limit': 'Maximum delivery attempts for a record in a share group (KIP-932).',
  'group.share.max.share.sessions': 'Maximum number of share sessions. Each share group member uses one.',
  'group.share.partition.max.record.locks': 'Maximum in-flight records per share partition.',
  'group.share.record.lock.duration.ms': 'Duration of a record lock in a share group.',
  'initial.broker.registration.timeout.ms':
    'How long startup waits for the controllers and for the previous session to expire (joined mode).',
  'inter.broker.listener.name': 'Listener for traffic between brokers (joined mode).',
  'listener.security.protocol.map': 'Security protocol of each listener name.',
  listeners: 'Names, hosts and ports to listen on. The default of a standalone node has the host 127.0.0.1.',
  'log.cleaner.backoff.ms': 'How long the log cleaner waits when no log needs cleaning.',
  'log.cleaner.dedupe.buffer.size': 'Total memory for the offset maps of all cleaner threads.',
  'log.cleaner.enable': 'Enables compaction of topics with cleanup.policy=compact.',
  'log.cleaner.io.buffer.load.factor': "Maximum load factor of the cleaner's offset map.",
  'log.cleaner.io.buffer.size': 'Total memory for the read buffers of all cleaner threads.',
  'log.cleaner.io.max.bytes.per.second': 'Maximum bytes per second that the cleaner reads and writes.',
  'log.cleaner.threads': 'Number of logs that are cleaned concurrently.',
  'log.dir': 'Data directory, if log.dirs is not set.',
  'log.dirs': 'Data directory. Only one is supported.',
  'log.retention.check.interval.ms': 'Interval between retention checks.',
  'max.connection.creation.rate':
    'Maximum new connections per second, per node or listener. Further connections wait. ' +
    'To limit one address, use the quota connection_creation_rate.',
  'max.connections': 'Maximum client connections, per node or listener. Further connections wait.',
  'max.connections.per.ip': 'Maximum connections per IP address. Further connections are closed.',
  'max.connections.per.ip.overrides': 'Connection limits for individual addresses, as ADDRESS:NUMBER.',
  'max.incremental.fetch.session.cache.slots': 'Maximum number of cached fetch sessions.',
  'metadata.log.dir': 'Directory of the metadata log; default: the data directory.',
  'metadata.log.max.record.bytes.between.snapshots': 'Bytes of metadata log after which a snapshot is written.',
  'metadata.log.max.snapshot.interval.ms': 'Time after which the next change of metadata causes a snapshot; 0 = never.',
  'metadata.log.segment.bytes': 'Size at which the metadata log rolls a new segment.',
  'metadata.log.segment.ms': 'Age at which the metadata log rolls a new segment.',
  'metadata.max.retention.bytes':
    'Maximum size of the metadata log and snapshots. The oldest are deleted once a newer snapshot covers them.',
  'metadata.max.retention.ms': 'Retention time of old metadata snapshots and log segments.',
  'node.id': 'Id of this node in the cluster.',
  'num.partitions': 'Default number of partitions for new topics.',
  'offset.metadata.max.bytes': 'Maximum size of the metadata in an offset commit.',
  'offsets.retention.check.interval.ms': 'Interval between checks for expired offsets.',
  'offsets.retention.minutes': 'Retention time of the offsets of empty groups.',
  'offsets.topic.compression.codec':
    'Compression codec of __consumer_offsets (0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd).',
  'offsets.topic.num.partitions': 'Partitions of __consumer_offsets when it is created.',
  'offsets.topic.replication.factor':
    'Replication factor of __consumer_offsets at creation, capped at the number of brokers.',
  'offsets.topic.segment.bytes': 'Segment size of __consumer_offsets when it is created.',
  'process.roles': 'broker,controller (or not set) for standalone mode; broker for joined mode.',
  'producer.id.expiration.ms': 'Idle time after which the state of an idempotent producer expires.',
  'quota.window.num': 'Number of samples for client quotas.',
  'quota.window.size.seconds': 'Duration of each quota sample.',
  'queued.max.request.bytes': 'Memory for in-flight requests larger than 64 KiB; -1 = unlimited.',
  'replica.fetch.backoff.ms': 'Backoff after a follower fetch fails for a partition (joined mode).',
  'replica.fetch.max.bytes': 'Maximum bytes per partition in a follower fetch (joined mode).',
  'replica.fetch.min.bytes': 'Minimum size of a follower fetch response (joined mode).',
  'replica.fetch.response.max.bytes': 'Maximum size of a follower fetch response (joined mode).',
  'replica.fetch.wait.max.ms': 'Maximum time that a follower fetch waits for data (joined mode).',
  'replica.lag.time.max.ms': 'How long a follower of a joined node may lag behind before it leaves the ISR.',
  'sasl.enabled.mechanisms': 'Enabled SASL mechanisms: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER.',
  'sasl.jaas.config':
    'JAAS configuration of a mechanism (listener.name.X.mechanism.sasl.jaas.config). For PLAIN, it lists the users.',
  'sasl.mechanism.controller.protocol':
    'SASL mechanism for connections to controllers: PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512 (joined mode).',
  'sasl.mechanism.inter.broker.protocol':
    'SASL mechanism for connections to other brokers: PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512 (joined mode).',
  'sasl.oauthbearer.clock.skew.seconds': 'Allowed clock skew between the token issuer and this node.',
  'sasl.oauthbearer.expected.audience': 'Accepted token audiences. If empty, any audience is accepted.',
  'sasl.oauthbearer.expected.issuer': 'Required token issuer. If not set, any issuer is accepted.',
  'sasl.oauthbearer.jwks.endpoint.refresh.ms': 'Interval between JWKS refreshes.',
  'sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms': 'Maximum backoff after a failed JWKS request.',
  'sasl.oauthbearer.jwks.endpoint.retry.backoff.ms': 'Initial backoff after a failed JWKS request.',
  'sasl.oauthbearer.jwks.endpoint.url': 'URL of the JWKS that verifies tokens: file:, http: or https:.',
  'sasl.oauthbearer.scope.claim.name': 'Claim of a token that lists its scopes.',
  'sasl.oauthbearer.sub.claim.name': 'Claim of a token that names the user.',
  'sasl.server.max.receive.size': 'Maximum request size before authentication completes.',
  'security.inter.broker.protocol':
    'Security protocol and name of the inter-broker listener, if inter.broker.listener.name is not set.',
  'share.coordinator.cold.partition.snapshot.interval.ms':
    'Idle time after which a share partition gets a new snapshot, so that older records can be deleted.',
  'share.coordinator.snapshot.update.records.per.snapshot': 'Number of updates between snapshots of a share partition.',
  'share.coordinator.state.topic.compression.codec': 'Compression codec of __share_group_state, as a number.',
  'share.coordinator.state.topic.min.isr': 'min.insync.replicas of __share_group_state when it is created.',
  'share.coordinator.state.topic.num.partitions': 'Partitions of __share_group_state when it is created.',
  'share.coordinator.state.topic.prune.interval.ms': 'How often redundant records of __share_group_state are deleted.',
  'share.coordinator.state.topic.replication.factor':
    'Replication factor of __share_group_state. A single node uses 1.',
  'share.coordinator.state.topic.segment.bytes': 'Segment size of __share_group_state when it is created.',
  'socket.request.max.bytes': 'Maximum request size.',
  'ssl.cipher.suites': 'Enabled cipher suites, by IANA or OpenSSL name. If empty, the defaults apply.',
  'ssl.client.auth': 'Client certificate authentication on TLS listeners: none, requested or required.',
  'ssl.enabled.protocols': 'Enabled TLS versions. All versions from the lowest to the highest listed are enabled.',
  'ssl.key.password': 'Password of the private key (PEM).',
  'ssl.keystore.certificate.chain': 'Certificate chain of a listener as PEM.',
  'ssl.keystore.key': 'Private key of a listener as PEM.',
  'ssl.keystore.location': 'Key store file of a listener: PEM, PKCS12 or JKS. Reloaded when it changes.',
  'ssl.keystore.password': 'Password of the key store.',
  'ssl.keystore.type': 'PEM, PKCS12 or JKS. Detected from the content if not set.',
  'ssl.principal.mapping.rules': 'Rules that map the subject of a client certificate to a principal.',
  'ssl.truststore.certificates': 'Trusted certificates as PEM.',
  'ssl.truststore.location': 'Trust store file: PEM, PKCS12 or JKS. Reloaded when it changes.',
  'ssl.truststore.password': 'Password of the trust store.',
  'ssl.truststore.type': 'PEM, PKCS12 or JKS. Detected from the content if not set.',
  'super.users': 'Principals with all permissions, separated by semicolons: User:admin;User:CN=ops.',
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': 'Interval between checks for timed-out transactions.',
  'transaction.max.timeout.ms': 'Maximum transaction timeout that a producer can request.',
  'transaction.partition.verification.enable':
    'Verifies with the coordinator that a partition belongs to a transaction before the first append (clients ' +
    'before transaction version 2).',
  'transaction.remove.expired.transaction.cleanup.interval.ms':
    'Interval between checks for expired transactional ids.',
  'transaction.state.log.min.isr': 'min.insync.replicas of __transaction_state.',
  'transaction.state.log.num.partitions': 'Partitions of __transaction_state when it is created.',
  'transaction.state.log.replication.factor':
    'Replication factor of __transaction_state at creation, capped at the number of brokers.',
  'transaction.state.log.segment.bytes': 'segment.bytes of __transaction_state.',
  'transactional.id.expiration.ms': 'Idle time after which a transactional id expires.',
}

/** Where this node's default is not Kafka's (docs/decisions/0005). */
export const ownDefaults: Readonly<Record<string, string>> = {
  'auto.create.topics.enable': 'false',
  'queued.max.request.bytes': '268435456',
  'log.dir': './lockstep-data',
}

/**
 * Topic configs that are kept and told but have no effect in this node yet; neither have the server properties behind
 * them.
 */
export const topicConfigsWithoutEffect: ReadonlySet<string> = new Set([
  'compression.lz4.level',
  'file.delete.delay.ms',
  'follower.replication.throttled.replicas',
  'leader.replication.throttled.replicas',
  'local.retention.bytes',
  'local.retention.ms',
  'preallocate',
  'remote.log.copy.disable',
  'remote.log.delete.on.disable',
  'remote.storage.enable',
])
