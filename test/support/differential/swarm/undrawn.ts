/**
 * The properties that the swarm does not draw, by reason. A pattern carries the number of properties that it matches, so
 * that a new one fails `test/checks/swarm.check.ts` until its author has drawn it in `options.ts` or accepted the reason.
 */
export type Undrawn = Readonly<Record<string, readonly (string | readonly [pattern: RegExp, count: number])[]>>

export const UNDRAWN_OF_NODES: Undrawn = {
  'They place or identify the node, and the site sets those that it needs.': [
    [/^(cluster|node|broker)\.id$|listener|^controller\.quorum\.|^(metadata\.)?log\.dirs?$/, 16],
    'process.roles',
    'broker.rack',
    'lockstep.client.status.topic',
  ],
  'They decide who may connect or act.': [
    [/^(ssl|sasl|security|config\.providers|org\.apache)\.|^rest\.(?!.*listeners)/, 38],
    [/^lockstep\.(bootstrap|secret|tls|schema)\./, 4],
    'lockstep.link.allowed.identities',
    'allow.everyone.if.no.acl.found',
    'authorizer.class.name',
    'super.users',
    'destination.principal',
    'lockstep.client.acl.fence.enable',
    'lockstep.client.unsigned.state.policy',
    'auto.create.topics.enable',
    'delete.topic.enable',
  ],
  'They limit connections, memory or rates, or time a retry or a takeover.': [
    [/^(max\.)?connections?\.|quota\.window|^log\.cleaner\.(io|dedupe|threads)|\.per\.second$/, 17],
    [/^(queued|socket)\.|^lockstep\.answers\.|^max\.incremental\./, 4],
    [/^replica\.(fetch\.(backoff|min|wait)|lag)|heartbeat\.interval\.ms$(?<!^group.*)|^initial\.broker\./, 6],
    'max.connections',
    'lockstep.client.session.timeout.ms',
    'lockstep.log.level',
  ],
  'They concern the coordinators or the metadata log, which hold no mirrored records.': [
    [/^(group|offsets?|share|transaction(al)?|add\.partitions)\./, 41],
    [/^metadata\.(?!log\.dir)/, 6],
  ],
  'They are defaults for topics that are not mirrors, or for configs that the swarm draws for each mirror.': [
    'default.replication.factor',
    'num.partitions',
    'log.cleaner.enable',
  ],
  "It must repeat the brokers' value.": ['lockstep.client.producer.id.expiration.ms'],
  'They concern a restore or a reverse, which the failback suites run.': [
    'lockstep.export.directory',
    'mirror.reverse.transaction.wait.ms',
  ],
}

export const UNDRAWN_OF_LINKS: Undrawn = {
  'They decide how the link reaches its source.': [
    [/^(ssl|sasl|security|local|tunnel|remote|client|socket|reconnect)\./, 97],
    [/^(max\.)?connections?\./, 3],
    'bootstrap.servers',
  ],
  'They copy ACLs or schemas, and no records.': [[/^(acl|schema)\./, 46]],
  'It changes only the checks of access before a move.': ['cutover.allow.lockout'],
  'They time a request, a retry or a periodic task.': [
    [
      /^availability\.|timeout\.ms$(?<!^(schema|sasl|local|socket)\..*)|^replica\.(fetch\.(min|wait|backoff)|socket\.receive)/,
      11,
    ],
    'retry.backoff.ms',
    'metadata.max.age.ms',
    'topic.config.sync.ms',
    'auto.create.mirror.topics.interval.ms',
    'group.sync.state.max.age.ms',
  ],
  'They need transactional applications, which the exactly-once suites and the simulator of cuts run.': [
    [/^mirror\.consistency\./, 3],
  ],
  'It only adds to mirror.progress.topics, which the swarm draws.': ['mirror.progress.topics.detect.enable'],
  'A wave sets it for one round.': ['cluster.link.paused'],
  'It concerns a restore or a reverse, which the failback suites run.': ['link.mode'],
}

export const UNDRAWN_OF_TOPICS: Undrawn = {
  'They change the size of a batch or a file, or the rate of a reassignment.': [
    [/^compression\..*\.level$|\.throttled\.replicas$/, 5],
    'preallocate',
  ],
  'They only narrow what a power loss takes, or decide which records the source accepts.': [
    [/^flush\.|^message\.timestamp\.(after|before)\./, 4],
  ],
  'They apply only when an operator turns tiered storage off.': [[/^remote\.log\./, 2]],
  'It permits the loss of committed records.': ['unclean.leader.election.enable'],
}
