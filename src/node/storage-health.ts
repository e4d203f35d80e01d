/** The state of a node's disk and replicas for /readyz, node health, /metrics and `server --check`, in both modes. */

import { statfs } from 'node:fs/promises'
import { DiskMonitor, type DiskSpace } from '../broker/log/disk-monitor.ts'
import type { ReplicaSet } from '../broker/replica/replica-set.ts'
import type { MetricsSource } from '../rest/ports.ts'
import type { StorageOptions } from './node-storage.ts'
import { sampledMetrics } from './sampled-metrics.ts'
import type { Startup } from './startup.ts'

export interface StorageHealth {
  readonly disk: Pick<DiskMonitor, 'problem' | 'space' | 'errorsTotal'>
  readonly replicas: Pick<ReplicaSet, 'problems' | 'damagedTotal'>
}

const NAMED_PARTITIONS_MAX = 3

export function monitorDisk(
  { settings, fs, clock, logger }: StorageOptions,
  startup: Startup,
  changed: (hasFailed: boolean) => void = () => {},
): DiskMonitor {
  const directory = settings.dataDirectory
  const space = async (): Promise<DiskSpace> => {
    const { blocks, bavail, bsize } = await statfs(directory)
    return { totalBytes: blocks * bsize, freeBytes: bavail * bsize }
  }
  const disk = new DiskMonitor({ directory, fs, space, changed, clock, logger })
  startup.onStop('disk monitor', () => disk.close())
  return disk
}

/** True if the data directory exists on a file system without free space. */
export const isDiskFull = (directory: string): Promise<boolean> =>
  statfs(directory).then(
    ({ blocks, bavail }) => blocks > 0 && bavail === 0,
    () => false,
  )

/** Empty while the storage is healthy. */
export function storageProblems({ disk, replicas }: StorageHealth): string[] {
  if (disk.problem !== undefined) return [disk.problem]
  const problems = replicas.problems()
  const more = problems.splice(NAMED_PARTITIONS_MAX).length
  return more > 0 ? [...problems, `further affected partitions: ${more}`] : problems
}

export function storageMetrics({ disk, replicas }: StorageHealth): MetricsSource {
  return sampledMetrics(({ gauge, counter }) => {
    gauge('disk_size_bytes', 'Size of the file system that holds the data directory').set(disk.space?.totalBytes ?? 0)
    gauge('disk_free_bytes', 'Space on that file system that the node can use').set(disk.space?.freeBytes ?? 0)
    gauge('disk_failed', '1 while the disk is full, fails or hangs. A joined node then leads no partitions').set(
      disk.problem === undefined ? 0 : 1,
    )
    counter('disk_errors_total', 'Log operations and probes that failed with a file system error').inc(disk.errorsTotal)
    gauge(
      'replicas_impaired',
      'Local replicas that are offline, or that reject the fetches of a follower to protect its records',
    ).set(replicas.problems().length)
    counter(
      'damaged_leader_total',
      'Times that this node, as leader, detected from a follower that its log had lost records',
    ).inc(replicas.damagedTotal)
  })
}
