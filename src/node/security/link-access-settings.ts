/** The node properties that limit what links may read and call. Where Kafka has such a list, they have its name. */
import { isAbsolute } from 'node:path'
import { type ConfigRow, listRow, stringRow } from '../../core/config-rows.ts'
import { messageOf } from '../../core/errors.ts'
import { NODE_IDENTITIES } from '../../kafka/client/security/link-access.ts'

const pathsRow = (doc: string): ConfigRow<readonly string[]> =>
  listRow({
    mutable: false,
    doc,
    check: paths => (paths.every(path => isAbsolute(path)) ? undefined : 'must list absolute paths'),
  })

export const linkAccessProperties = {
  'config.providers.file.param.allowed.paths': pathsRow(
    'Files and directories that link properties may name: in file references, and as key stores, trust stores, ' +
      'keytabs and ticket caches. Not set: none.',
  ),
  'config.providers.env.param.allowlist.pattern': stringRow({
    mutable: false,
    doc:
      'Regular expression for the whole names of the environment variables that link properties may read. ' +
      'Not set: none.',
    check: patternProblem,
  }),
  'lockstep.link.allowed.identities': listRow({
    mutable: false,
    doc:
      "The node's own identities with which links may authenticate: aws (its variables, profiles and role) and " +
      'kerberos (its default ticket cache). Not set: none.',
    check: names =>
      names.every(name => NODE_IDENTITIES.some(known => known === name))
        ? undefined
        : `must list ${NODE_IDENTITIES.join(' or ')}`,
  }),
  'org.apache.kafka.sasl.oauthbearer.allowed.urls': listRow({
    mutable: false,
    doc:
      'Exact OAuth token URLs that links may use. Not set: any, with file: URLs limited like file references. ' +
      'Empty: none.',
    check: urls => (urls.every(url => URL.canParse(url)) ? undefined : 'must list URLs such as https://host/token'),
  }),
  'org.apache.kafka.sasl.oauthbearer.allowed.files': pathsRow(
    'Files and directories that sasl.oauthbearer.assertion.* properties of links may name. ' +
      'Not set: limited like file references.',
  ),
  'lockstep.schema.registry.allowed.urls': listRow({
    mutable: false,
    doc: 'Exact schema registry URLs that links may use. Not set: any. Empty: none.',
    check: urls => (urls.every(url => URL.canParse(url)) ? undefined : 'must list URLs such as https://host:8081'),
  }),
} as const

function patternProblem(pattern: string): string | undefined {
  try {
    new RegExp(pattern)
    return undefined
  } catch (error) {
    return `must be a regular expression (${messageOf(error)})`
  }
}
