/** Reads JSON and YAML for `lockstep import mirror-maker`, with the values that Connect and Kubernetes give them. */
import type { ScalarTag } from 'yaml'
import { UsageError } from '../usage-error.ts'
import { readYaml, UnrenderedTemplate, type YamlDocument, YamlError } from './apply/yaml-reader.ts'

function integerOf(text: string): bigint {
  const digits = text.replace(/^[-+]|_/g, '').replace(/^0(?=[0-7]+$)/, '0o')
  return text.startsWith('-') ? -BigInt(digits) : BigInt(digits)
}

/** Kubernetes reads YAML 1.1, so a connector receives an unquoted `off` as false, and `010` as 8. */
const TAGS: readonly ScalarTag[] = [
  {
    tag: 'tag:yaml.org,2002:bool',
    default: true,
    test: /^(y|Y|[yY]es|YES|[oO]n|ON|[tT]rue|TRUE|n|N|[nN]o|NO|[oO]ff|OFF|[fF]alse|FALSE)$/,
    resolve: text => /^(y|on|t)/i.test(text),
  },
  {
    tag: 'tag:yaml.org,2002:int',
    default: true,
    test: /^[-+]?(\d[\d_]*|0x[\da-f][\da-f_]*|0o[0-7][0-7_]*|0b[01][01_]*)$/i,
    resolve: integerOf,
  },
  { tag: 'tag:yaml.org,2002:float', resolve: text => text },
]

/** Makes one array of the successive values that jq or several requests print. Every line keeps its number. */
function withOneRoot(text: string): string {
  if (!/^\s*[[{]/.test(text)) return text
  const joined = text.replace(/"(?:[^"\\]|\\.)*"|([}\]])(?=\s*[[{])/g, (token, end) => (end ? `${end},` : token))
  return joined === text ? text : `[${joined}\n]`
}

/** Throws UsageError. */
export function readDocuments(file: string, text: string): YamlDocument[] {
  try {
    return readYaml(withOneRoot(text), { tags: TAGS, isLastKeyKept: true })
  } catch (error) {
    if (!(error instanceof YamlError)) throw error
    const place = `${file}:${error.line}`
    if (error instanceof UnrenderedTemplate)
      throw new UsageError(`${place}: {{ … }} is an unrendered template; render the file first`)
    if (/^\s*\/\//.test(text.split('\n')[error.line - 1] ?? ''))
      throw new UsageError(`${place}: JSON has no comments; remove this line`)
    // The parser's messages can end with text of the file, which may be a secret.
    const [cause] = error.message
      .replace('invalid YAML: ', '')
      .replace('closing "', 'closing ')
      .split(/: |"|\\/)
    throw new UsageError(`${place}: invalid JSON or YAML: ${cause}`)
  }
}
