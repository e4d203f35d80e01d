/** The suites that CI runs beside the fixed set, because their folders have changed. Used by scripts/test.ts. */
import { spawnSync } from 'node:child_process'
import { repositoryRoot } from '../cache.ts'
import { allSuites, EVERY_COMMIT, fileOf, labelOf, type PlannedSuite, shortFormOf } from './suite-plan.ts'
import { secondsOf } from './suite-seconds.ts'

const JOINED = ['src/controller/joined/', 'src/destination/joined/', 'src/node/joined/', 'src/broker/joined/']
const CLIENT_MODE = ['src/destination/client/', 'src/node/client/']
const SOURCE = ['src/source/', 'src/link/mirror/']
const BROKER = ['src/broker/', 'src/coordinator/', 'src/controller/local/', 'src/protocol/']

/** The paths that the suites depend on most, by a prefix of their names. The longest prefix applies. */
export const WATCHED_PATHS: Readonly<Record<string, readonly string[]>> = {
  'broker/': [...BROKER, 'src/replica/'],
  'client/': CLIENT_MODE,
  'client/client-connections': ['src/client/', 'src/node/client/'],
  'client/managed-services': [...CLIENT_MODE, 'src/destination/accepted-configs', 'test/support/managed/'],
  'conformance/': [...BROKER, 'src/metadata/', 'test/support/conformance/', 'test/support/parity/'],
  'degraded/': [...CLIENT_MODE, 'test/support/degraded/'],
  'distribution/': ['deploy/', 'package', 'scripts/bootstrap', 'scripts/build-package', 'test/support/deployment/'],
  'distribution/chart-': ['deploy/helm/', 'test/support/kubernetes/'],
  'failback/': ['src/link/operations/restore/', 'src/link/tasks/reversal/', 'src/destination/joined/topic-takeover'],
  'failover/': ['src/link/operations/cutover/', 'src/link/operations/stop/', 'src/link/tasks/promotion/'],
  'interfaces/': ['src/cli/', 'src/rest/', 'src/admin/'],
  'interfaces/config-files': ['src/core/', 'src/node/settings'],
  'interfaces/import-mirror-maker': ['src/mirror-maker/'],
  'joined/': [...JOINED, 'src/replica/'],
  'joined/joined-cordon': ['src/controller/joined/cordon', 'src/controller/joined/placement/'],
  'joined/joined-demo': ['src/demo/'],
  'joined/joined-placement': ['src/controller/joined/placement/', 'src/metadata/placement/'],
  'mirroring/': SOURCE,
  'security/': ['src/network/', 'src/node/security/', 'src/metadata/acl', 'src/metadata/authoriz'],
  'sources/': [...SOURCE, 'src/client/'],
  'sources/kerberos': ['src/client/security/kerberos/'],
  'sources/tunnel': ['src/tunnel/'],
  'storage/': ['src/log/', 'src/protocol/batches/', 'src/controller/local/'],
  'sync/': ['src/link/tasks/acls/', 'src/link/tasks/groups/', 'src/link/tasks/topics/', 'src/destination/groups/'],
  'web-ui/': ['src/ui/', 'test/support/ui/'],
}

/** The time that these suites may add to a run, if they ran one after the other. */
export const CHANGED_SECONDS_MAX = 480

export function watchedPathsOf(name: string): readonly string[] {
  const [prefix = ''] = Object.keys(WATCHED_PATHS)
    .filter(each => name.startsWith(each))
    .sort((a, b) => b.length - a.length)
  return WATCHED_PATHS[prefix] ?? []
}

/**
 * Takes the suites whose own file has changed, and then those with the most changed files for their time. Those that
 * exceed the time limit are `postponed` to a long run.
 */
export function suitesOfChange(files: readonly string[]): { chosen: PlannedSuite[]; postponed: PlannedSuite[] } {
  const sources = files.filter(file => !/\.test\.ts$|\/fakes\//.test(file))
  const weightOf = ({ name }: PlannedSuite): number =>
    files.includes(fileOf(name))
      ? sources.length + 1
      : sources.filter(file => watchedPathsOf(name).some(path => file.startsWith(path))).length
  const costOf = (suite: PlannedSuite): number => secondsOf(labelOf(suite))
  const isEdited = ({ name }: PlannedSuite): number => Number(files.includes(`test/suites/${name}.suite.ts`))
  const affected = allSuites()
    .filter(name => !EVERY_COMMIT.includes(name))
    .map(shortFormOf)
    .filter(suite => weightOf(suite) > 0)
    .sort((a, b) => isEdited(b) - isEdited(a) || weightOf(b) / costOf(b) - weightOf(a) / costOf(a))
  let seconds = 0
  const { chosen = [], postponed = [] } = Object.groupBy(affected, suite => {
    if (seconds + costOf(suite) > CHANGED_SECONDS_MAX) return 'postponed'
    seconds += costOf(suite)
    return 'chosen'
  })
  return { chosen, postponed }
}

/** Undefined if the command fails, as it does without a repository. */
export function git(...args: readonly string[]): string | undefined {
  const { status, stdout } = spawnSync('git', args, { cwd: repositoryRoot, encoding: 'utf8', maxBuffer: 2 ** 28 })
  return status === 0 ? stdout.trim() : undefined
}

/** The files that differ from `since`. By default, that is the last commit shared with origin/main, or the parent. */
export function changedFiles(since: string | undefined): string[] {
  const shared = git('merge-base', 'HEAD', 'origin/main')
  const base = since ?? (shared === undefined || shared === git('rev-parse', 'HEAD') ? 'HEAD~1' : shared)
  const changed = git('diff', '--name-only', '--no-renames', base, '--')
  if (changed === undefined && since !== undefined) throw new Error(`--since must name a commit, not "${since}"`)
  return `${changed ?? ''}\n${git('ls-files', '--others', '--exclude-standard') ?? ''}`.split('\n').filter(Boolean)
}
