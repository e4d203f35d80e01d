/** The suites that CI runs beside the fixed set, because their folders have changed. Used by scripts/test.ts. */
import { spawnSync } from 'node:child_process'
import { repositoryRoot } from '../cache.ts'
import { reachedFrom, readSourceTree } from '../source-tree.ts'
import { allSuites, EVERY_COMMIT, fileOf, labelOf, type PlannedSuite, SHORT_FORMS, shortFormOf } from './suite-plan.ts'
import { secondsOf } from './suite-seconds.ts'

const JOINED = ['src/controller/joined/', 'src/destination/joined/', 'src/node/joined/', 'src/broker/joined/']
const CLIENT_MODE = ['src/destination/client/', 'src/node/client/']
const BROKER = ['src/broker/', 'src/coordinator/', 'src/controller/local/', 'src/protocol/']

/** The paths that the suites depend on most, by a prefix of their names. The longest prefix applies. */
export const WATCHED_PATHS: Readonly<Record<string, readonly string[]>> = {
  'broker/': [...BROKER, 'src/replica/'],
  'client/': CLIENT_MODE,
  'client/client-connections': ['src/client/', 'src/node/client/'],
  'client/managed-services': [...CLIENT_MODE, 'src/destination/accepted-configs', 'test/support/managed/'],
  'conformance/': [...BROKER, 'src/metadata/', 'test/support/conformance/', 'test/support/parity/'],
  'degraded/': [...CLIENT_MODE, 'test/support/degraded/'],
  'distribution/': [
    'deploy/',
    'src/bin/',
    'src/node/',
    'src/plan/',
    'package',
    'scripts/bootstrap',
    'scripts/build-package',
    'test/support/deployment/',
  ],
  'distribution/chart-': ['deploy/helm/', 'test/support/kubernetes/'],
  'failback/': [
    'src/link/operations/restore/',
    'src/link/tasks/reversal/',
    'src/link/remote/',
    'src/destination/joined/topic-takeover',
  ],
  'failback/client-switchback': [...CLIENT_MODE, 'src/link/operations/restore/', 'src/link/tasks/reversal/'],
  'failback/tail-produce': ['src/tail-produce/', 'src/cli/commands/tail/'],
  'failover/': [
    'src/link/operations/cutover/',
    'src/link/operations/stop/',
    'src/link/tasks/promotion/',
    'src/host-cluster/',
    'src/kill-switch/',
    'src/migration/',
  ],
  'interfaces/': ['src/cli/', 'src/rest/', 'src/admin/', 'src/node/rest', 'src/link/api/', 'src/link/views/'],
  'interfaces/config-files': ['src/core/', 'src/node/settings'],
  'interfaces/import-mirror-maker': ['src/mirror-maker/'],
  'joined/': [...JOINED, 'src/replica/'],
  'joined/joined-cordon': ['src/controller/joined/cordon', 'src/controller/joined/placement/'],
  'joined/joined-demo': ['src/demo/'],
  'joined/joined-old-clients': ['src/broker/joined/', 'src/protocol/old-messages/'],
  'joined/joined-placement': ['src/controller/joined/placement/', 'src/metadata/placement/'],
  'joined/mutation-quota': [
    'src/network/mutation-quota',
    'src/client/topic-requests',
    'src/controller/joined/joined-controller',
    'src/destination/client/topic-admin',
    'src/destination/client/members/remote-topic',
    'src/link/operations/mirrors/creat',
    'src/link/operations/mirrors/unfinished-creations',
  ],
  'mirroring/': ['src/source/', 'src/link/', 'src/destination/'],
  'security/': ['src/network/', 'src/node/security/', 'src/metadata/acl', 'src/metadata/authoriz'],
  'sources/': ['src/source/', 'src/link/mirror/', 'src/client/'],
  'sources/kerberos': ['src/client/security/kerberos/'],
  'sources/tunnel': ['src/tunnel/'],
  'storage/': [
    'src/log/',
    'src/protocol/batches/',
    'src/controller/local/',
    'src/controller/metadata-',
    'src/controller/replay-',
    'src/controller/snapshot-',
  ],
  'sync/': [
    'src/link/tasks/acls/',
    'src/link/tasks/groups/',
    'src/link/tasks/topics/',
    'src/destination/groups/',
    'src/schema-registry/',
  ],
  'web-ui/': ['src/ui/', 'test/support/ui/'],
}

/** The time that these suites may add to a run, if they ran one after the other. */
export const CHANGED_SECONDS_MAX = 240

export function watchedPathsOf(name: string): readonly string[] {
  const [prefix = ''] = Object.keys(WATCHED_PATHS)
    .filter(each => name.startsWith(each))
    .sort((a, b) => b.length - a.length)
  return WATCHED_PATHS[prefix] ?? []
}

/** By suite, the number of changed support files that it imports and no suite of every commit does. */
function supportCounter(files: readonly string[]): (name: string) => number {
  const changed = files.filter(file => file.startsWith('test/support/'))
  if (changed.length === 0) return () => 0
  const tree = readSourceTree(['test/**/*.ts'])
  const covered = new Set(EVERY_COMMIT.flatMap(name => [...reachedFrom(tree, fileOf(name))]))
  // A Java, Go or Python program is started by a TypeScript file of its subject's folder.
  const folders = changed.filter(file => !file.endsWith('.ts')).map(file => `${file.split('/', 3).join('/')}/`)
  const isChanged = (path: string): boolean => changed.includes(path) || folders.some(each => path.startsWith(each))
  return name => [...reachedFrom(tree, fileOf(name))].filter(path => !covered.has(path) && isChanged(path)).length
}

/**
 * Takes the suites whose own file has changed, in full, and then those with the most changed files for their time.
 * Those that exceed the time limit are `postponed` to a long run.
 */
export function suitesOfChange(files: readonly string[]): { chosen: PlannedSuite[]; postponed: PlannedSuite[] } {
  const sources = files.filter(file => !/\.test\.ts$|\/fakes\//.test(file))
  const supportFilesOf = supportCounter(files)
  const isEdited = (name: string): boolean => files.includes(`test/suites/${name}.suite.ts`)
  const weightOf = (name: string): number =>
    files.includes(fileOf(name))
      ? sources.length + 1
      : supportFilesOf(name) + sources.filter(file => watchedPathsOf(name).some(path => file.startsWith(path))).length
  const costOf = (suite: PlannedSuite): number => secondsOf(labelOf(suite))
  const affected = allSuites()
    .filter(name => !EVERY_COMMIT.includes(name) || (isEdited(name) && name in SHORT_FORMS))
    .map(name => (isEdited(name) ? { name } : shortFormOf(name)))
    .map(suite => ({ suite, rank: Number(isEdited(suite.name)), value: weightOf(suite.name) / costOf(suite) }))
    .filter(({ value }) => value > 0)
    .sort((a, b) => b.rank - a.rank || b.value - a.value)
    .map(({ suite }) => suite)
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

export const untrackedFiles = (): string[] => linesOf(git('ls-files', '--others', '--exclude-standard'))

const linesOf = (text = ''): string[] => text.split('\n').filter(Boolean)

/**
 * The files that differ from `since`. By default, that is the last commit shared with origin/main, or the parent.
 * Undefined if there is no such commit, as in a shallow clone.
 */
export function changedFiles(since: string | undefined): string[] | undefined {
  const shared = git('merge-base', 'HEAD', 'origin/main')
  const base = since ?? (shared === undefined || shared === git('rev-parse', 'HEAD') ? 'HEAD~1' : shared)
  const changed = git('diff', '--name-only', '--no-renames', base, '--')
  if (changed === undefined && since !== undefined) throw new Error(`--since must name a commit, not "${since}"`)
  return changed === undefined ? undefined : [...linesOf(changed), ...untrackedFiles()]
}
