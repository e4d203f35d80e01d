/** Warns of JAAS options that a link would ignore. Only the request shows them, because the stored text is sealed. */
import { JaasError, parseJaas } from '../../../core/jaas.ts'
import { ignoredByClient, ignoredOptionsWarnings } from '../../../core/jaas-options.ts'

type Properties = ReadonlyMap<string, string>

export function jaasWarnings(given: Properties, overrides: Properties): string[] {
  return ['', 'local.'].flatMap(prefix => {
    const key = `${prefix}sasl.jaas.config`
    try {
      const { options } = parseJaas(given.get(key) ?? '')
      return ignoredOptionsWarnings(
        key,
        ignoredByClient(options, name => overrides.get(prefix + name)),
      )
    } catch (error) {
      // The text is absent, sealed or a reference. The node checks such a text when it connects.
      if (error instanceof JaasError) return []
      throw error
    }
  })
}
