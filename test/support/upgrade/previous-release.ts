// The releases that upgrades are tested from: taken from the git history into .cache, with their own dependencies.
import { execFile, spawnSync } from 'node:child_process'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { cached, repositoryRoot } from '../cache.ts'
import type { LockstepNode } from '../lockstep-process.ts'

export const RELEASES = {
  '0.1.0': '361a86f400a95b5548d34772f0cfc0ac6c74fa6b',
  '0.2.0': 'a277404911fab962f42b5d0afacedcc4ac1b4c78',
  '0.3.0': '506358f9abbae7d9510d0632d9181bd40906b44c',
  '0.4.0': '4661eed281c271c326c3404c2d35f1276a3384c1',
  '0.5.0': '2c02ff88bbe70d6a0c051b47a6d3a8ca6d9d04c6',
  '0.6.0': '3bd65e9abebdc155f736d8d29f89a897ab87129b',
} as const
export type Release = keyof typeof RELEASES

/** Oldest first. */
export const RELEASE_NAMES = Object.keys(RELEASES) as Release[]

export const NEWEST_RELEASE: Release = RELEASE_NAMES.reduce((_, later) => later)
/** Oldest first. */
export const OLDER_RELEASES: readonly Release[] = RELEASE_NAMES.slice(0, -1)

/** Only the newest release may run beside this version. The nodes of the others all stop before the upgrade. */
export const isRolling = (release: Release): boolean => release === NEWEST_RELEASE

export const isBefore = (release: Release, other: Release): boolean =>
  RELEASE_NAMES.indexOf(release) < RELEASE_NAMES.indexOf(other)

const PATHS = ['src', 'scripts', 'docs/generated', 'package.json', 'package-lock.json', '.npmrc']
const run = promisify(execFile)

/** For the `skip` option of a test. Shallow clones and source archives do not have the release. */
export function skipWithoutHistory(): string | false {
  const oldest = RELEASES['0.1.0']
  const { status } = spawnSync('git', ['cat-file', '-e', `${oldest}^{tree}`], { cwd: repositoryRoot })
  return status !== 0 && `release ${oldest.slice(0, 7)} is not in the git history; use a full clone`
}

/** The root of the release's source tree. */
export function previousRelease(release: Release = '0.1.0'): Promise<string> {
  const commit = RELEASES[release]
  // A plan checks its values against the chart, and `apply` checks a file against its schema.
  const more = isBefore(release, '0.5.0') ? [] : ['deploy']
  return cached([`releases/${commit.slice(0, 7)}`, ...more].join('-'), async folder => {
    const archive = join(folder, 'release.tar')
    await run('git', ['archive', '--output', archive, commit, ...PATHS, ...more], { cwd: repositoryRoot })
    await run('tar', ['-xf', archive], { cwd: folder })
    await rm(archive)
    await run('npm', ['ci', '--omit=dev', '--ignore-scripts'], { cwd: folder })
  })
}

/** Starts a stopped node with this version. */
export async function startUpgraded(node: LockstepNode): Promise<void> {
  node.root = repositoryRoot
  await node.start()
}
