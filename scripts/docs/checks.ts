/** docs/generated/checks.md. The compiler asks for a row for each new check. */
import { type LinkCheckName, linkCheckNames } from '../../src/link/api/check-list.ts'
import type { ReadinessCheckName } from '../../src/link/api/cutover-api.ts'
import { code, type Page, table } from './markdown.ts'

const PREFLIGHT: Readonly<Record<LinkCheckName, string>> = {
  PROPERTIES: "The link's properties are valid.",
  DNS: 'The bootstrap addresses resolve.',
  TCP: 'A bootstrap server accepts connections.',
  TLS: 'The TLS handshake succeeds.',
  LOGIN: 'The source accepts the credentials.',
  API_VERSIONS: 'The source has the requests that the link needs.',
  CLUSTER_ID: 'The source is the expected cluster, and not this one.',
  ADVERTISED_LISTENERS: 'The node reaches every broker at its advertised address.',
  DESCRIBE_TOPICS: 'The link can list topics.',
  READ_TOPICS: 'The link may read topics.',
  WRITE_TOPICS: 'With produce forwarding, the link may write to topics.',
  DESCRIBE_CONFIGS: 'The link may read topic configs.',
  STATUS_TOPIC: 'The link can read `__lockstep_status`, if the source has it.',
  PEER_LINK: 'The other half of a bidirectional link matches.',
  GROUPS: 'With offset sync, the link can list groups.',
  ACLS: 'With ACL sync, the link can read ACLs.',
  SCHEMA_REGISTRIES: 'With schema sync, both registries respond, and the destination keeps schema ids.',
}

const READINESS: Readonly<Record<ReadinessCheckName, string>> = {
  mirrors:
    'Mirrors that are not `ACTIVE`, lack records of their source or cannot be promoted, source topics that are deleted or unreadable, errors of sync ' +
    'tasks, and the write block of an earlier cutover. It warns of markers that some clients deliver as messages.',
  topics: 'New source topics, and those that are not migrated',
  lag: 'Lag. More than `--max-lag` (10 s) fails.',
  producers: 'Topics that were written in the last minute. A quiet period that cannot elapse within `--timeout` fails.',
  forwarding:
    'Direct and forwarded records per topic, and the topics that only the destination has. Direct writes in the last ' +
    'minute, unknown traffic, a missing WRITE permission and a missing follower node are warnings.',
  groups:
    'Active groups, the other topics that they read, and groups that are not or cannot be synced. A group that would skip records or has other configs fails. An offline source ' +
    'coordinator fails. So does a backlog that would outlast `--timeout`: stop that consumer, and let it catch up at ' +
    'the destination. A group that runs at the destination with other offsets fails until you stop or exclude it.',
  transactions:
    'Open transactions. One that hangs, or is idle for longer than `--timeout`, fails. With DESCRIBE on them, it ' +
    "names the transactional ids that wrote within the source's `producer.id.expiration.ms`.",
  configs:
    'Topic configs that differ. One that the destination would refuse fails: change it at the source, or run ' +
    '`lockstep mirror promote` to accept the nearest value.',
  acls: 'Clients that lose or gain [access](../reference/cutover.md#access). A certain lockout fails, unless you pass `--allow-lockout`.',
  users:
    "SCRAM users that the destination lacks, and client quotas that differ. The link's own user is exempt, except with OAuth, IAM or a source-initiated link.",
  schemas: 'With schema sync, a missing schema or an unavailable registry fails.',
  'write-block':
    'If the cutover sets a write block: a missing authorizer or permission, readers that the block would lock out, and producers ' +
    'that it may not bind',
}

export const checksPage = (): Page => ({
  name: 'checks.md',
  title: 'Checks',
  sources: ['src/link/api/check-list.ts', 'src/link/api/cutover-api.ts', 'scripts/docs/checks.ts'],
  body: [
    '## Preflight',
    '`lockstep link preflight` lists these checks, and `lockstep link create` runs them. ' +
      'If the source sends no response, they give up after 13 seconds.',
    table(
      ['check', 'passes if'],
      linkCheckNames.map(name => [code(name), PREFLIGHT[name]]),
    ),
    '## Readiness',
    '`lockstep cutover --dry-run` prints this report. It may watch groups and transactions for 6 seconds, and waits up ' +
      'to 10 seconds for mirrors and tasks that have just had an error. It fails if the source sends no response for ' +
      '10 seconds. While any broker responds, a check may take about `default.api.timeout.ms`.',
    table(
      ['check', 'reports'],
      Object.entries(READINESS).map(([name, text]) => [code(name), text]),
    ),
  ].join('\n\n'),
})
