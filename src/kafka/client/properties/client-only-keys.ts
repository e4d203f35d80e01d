/**
 * Valid properties of Kafka clients that a link does not need. They are listed by name, so that a misspelt key stays
 * an error. A property that restricts whom a client trusts never belongs here: ignoring it would weaken the link.
 */

const JAVA = `
  acks allow.auto.create.topics auto.commit.interval.ms auto.include.jmx.reporter auto.offset.reset batch.size
  bootstrap.controllers buffer.memory check.crcs compression.gzip.level compression.lz4.level compression.type
  compression.zstd.level config.providers delivery.timeout.ms enable.auto.commit enable.idempotence enable.metrics.push
  exclude.internal.topics fetch.max.bytes fetch.max.wait.ms fetch.min.bytes group.id group.instance.id group.protocol
  group.remote.assignor heartbeat.interval.ms interceptor.classes isolation.level key.deserializer key.serializer
  linger.ms max.block.ms max.in.flight.requests.per.connection max.partition.fetch.bytes max.poll.interval.ms
  max.poll.records max.request.size metadata.max.idle.ms metadata.recovery.rebootstrap.trigger.ms
  metadata.recovery.strategy metric.reporters metrics.num.samples metrics.recording.level metrics.sample.window.ms
  partition.assignment.strategy partitioner.adaptive.partitioning.enable partitioner.availability.timeout.ms
  partitioner.class partitioner.ignore.keys receive.buffer.bytes retries
  retry.backoff.max.ms send.buffer.bytes session.timeout.ms share.acknowledgement.mode share.acquire.mode
  transaction.timeout.ms transaction.two.phase.commit.enable transactional.id value.deserializer value.serializer
  bootstrap.resolve.timeout.ms buffer.memory.allocation.strategy internal.throw.on.fetch.stable.offset.unsupported
  metadata.cluster.check.enable partitioner.rack.aware

  sasl.kerberos.kinit.cmd sasl.kerberos.min.time.before.relogin sasl.kerberos.ticket.renew.jitter
  sasl.kerberos.ticket.renew.window.factor sasl.login.class sasl.login.refresh.buffer.seconds
  sasl.login.refresh.min.period.seconds sasl.login.refresh.window.factor sasl.login.refresh.window.jitter
  sasl.login.retry.backoff.max.ms sasl.login.retry.backoff.ms sasl.oauthbearer.clock.skew.seconds
  sasl.oauthbearer.expected.audience sasl.oauthbearer.expected.issuer sasl.oauthbearer.jwks.endpoint.refresh.ms
  sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms sasl.oauthbearer.jwks.endpoint.retry.backoff.ms
  sasl.oauthbearer.jwks.endpoint.url sasl.oauthbearer.jwt.validator.class sasl.oauthbearer.scope.claim.name
  sasl.oauthbearer.sub.claim.name security.providers ssl.keymanager.algorithm ssl.provider
  ssl.secure.random.implementation ssl.trustmanager.algorithm sasl.oauthbearer.allow.unverified.audience
  sasl.oauthbearer.allow.unverified.issuer`

const LIBRDKAFKA = `
  api.version.fallback.ms api.version.request api.version.request.timeout.ms auto.commit.enable batch.num.messages
  broker.address.family broker.address.ttl broker.version.fallback client.software.name client.software.version
  compression.codec compression.level coordinator.query.interval.ms debug delivery.report.only.error
  enable.auto.offset.store enable.gapless.guarantee enable.partition.eof enable.random.seed
  enable.ssl.certificate.verification fetch.error.backoff.ms fetch.message.max.bytes fetch.queue.backoff.ms
  fetch.wait.max.ms group.protocol.type log.connection.close log.queue log.thread.name log_level max.in.flight
  message.copy.max.bytes message.max.bytes message.send.max.retries message.timeout.ms offset.store.method partitioner
  plugin.library.paths queue.buffering.backpressure.threshold queue.buffering.max.kbytes queue.buffering.max.messages
  queue.buffering.max.ms queued.max.messages.kbytes queued.min.messages receive.message.max.bytes
  reconnect.backoff.jitter.ms request.required.acks sasl.oauthbearer.method socket.blocking.max.ms
  socket.keepalive.enable socket.max.fails socket.nagle.disable socket.receive.buffer.bytes socket.send.buffer.bytes
  socket.timeout.ms ssl.providers statistics.interval.ms sticky.partitioning.linger.ms
  topic.metadata.propagation.max.ms topic.metadata.refresh.fast.interval.ms topic.metadata.refresh.interval.ms
  topic.metadata.refresh.sparse`

/** Kafka Streams and Schema Registry serializers share the client's file. */
const LIBRARIES = `
  application.id auto.register.schemas commit.interval.ms default.key.serde default.value.serde
  key.subject.name.strategy num.stream.threads processing.guarantee specific.avro.reader state.dir use.latest.version
  value.subject.name.strategy`

const PREFIXES = ['config.providers.', 'schema.registry.', 'basic.auth.', 'bearer.auth.']

export const clientOnlyKeys: ReadonlySet<string> = new Set(`${JAVA}${LIBRDKAFKA}${LIBRARIES}`.trim().split(/\s+/))

export const isClientOnly = (key: string): boolean =>
  clientOnlyKeys.has(key) || PREFIXES.some(prefix => key.startsWith(prefix))
