/** Shows a mirror's intended configs in place of those of its fence, so that `export` and `apply` work with them. */
import type { ConfigView } from '../../../rest/cluster-ports.ts'

export interface IntendedConfigs {
  /** Only the keys that the fence overrides. Null if the topic is meant to have no override. */
  readonly overrides: ReadonlyMap<string, string | null>
  /** Kafka omits some broker properties from the synonyms, so those do not always show the inherited value. */
  defaultOf(key: string): string | null | undefined
}

const OVERRIDE = 'DYNAMIC_TOPIC_CONFIG'

export function asIntended(config: ConfigView, { overrides, defaultOf }: IntendedConfigs): ConfigView {
  const { name } = config
  const override = overrides.get(name)
  if (override === undefined) return config
  const inherited = config.synonyms.filter(({ source }) => source !== OVERRIDE)
  if (override !== null) {
    const own = { name, value: override, source: OVERRIDE } as const
    return { ...config, ...own, isDefault: false, synonyms: [own, ...inherited] }
  }
  const source = inherited[0]?.source ?? 'DEFAULT_CONFIG'
  const isDefault = source === 'DEFAULT_CONFIG'
  return { ...config, value: defaultOf(name) ?? null, source, isDefault, synonyms: inherited }
}
