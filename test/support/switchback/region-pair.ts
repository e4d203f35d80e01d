/** Two regions with a bidirectional link that syncs offsets, configs and ACLs in both directions. */
import { JavaDriver } from '../java/driver.ts'
import { Opened } from '../opened.ts'
import { Region, type RegionShape } from './region.ts'

type Properties = Readonly<Record<string, string>>

export interface RegionPair {
  /** The first primary. */
  readonly east: Region
  readonly west: Region
  readonly syncsAcls: boolean
  readonly diagnosis: () => Promise<string>
  readonly close: () => Promise<void>
}

export interface RegionPairOptions {
  readonly east?: RegionShape
  readonly west?: RegionShape
  /** Default: true. */
  readonly syncsAcls?: boolean
  /** Further properties of each half of the link. */
  readonly linkConfigs?: Readonly<Record<'east' | 'west', Properties>>
}

const SYNCS = {
  'metadata.max.age.ms': '1000',
  'topic.config.sync.ms': '1000',
  'consumer.offset.sync.enable': 'true',
  'consumer.offset.sync.ms': '1000',
  'consumer.offset.group.filters': JSON.stringify({
    groupFilters: [{ name: '*', patternType: 'LITERAL', filterType: 'INCLUDE' }],
  }),
}

const ACL_SYNC = {
  'acl.sync.enable': 'true',
  'acl.sync.scope': 'ALL',
  'acl.sync.ms': '1000',
  'acl.filters': JSON.stringify({ aclFilters: [{ resourceFilter: { resourceType: 'any' } }] }),
}

export async function startRegionPair(options: RegionPairOptions = {}): Promise<RegionPair> {
  const { syncsAcls = true, linkConfigs } = options
  const opened = new Opened()
  try {
    const driver = await opened.add(JavaDriver.start({ version: '4.3.1', heapMb: 384 }))
    const starts = [
      Region.start(opened, driver, 'east', options.east ?? {}),
      Region.start(opened, driver, 'west', options.west ?? {}),
    ] as const
    await Promise.allSettled(starts)
    const [east, west] = await Promise.all(starts)
    const configs = { ...SYNCS, ...(syncsAcls && ACL_SYNC) }
    await west.linkTo(east, { ...configs, ...linkConfigs?.west })
    await east.linkTo(west, { ...configs, ...linkConfigs?.east })
    const diagnosis = async () => `${await east.diagnosis()}\n${await west.diagnosis()}`
    return { east, west, syncsAcls, diagnosis, close: () => opened.close() }
  } catch (error) {
    await opened.close()
    throw error
  }
}
