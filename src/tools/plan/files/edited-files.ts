/** Keeps the operator's edits when `grants.sh` plans again. A plan records a checksum of each file that it writes. */
import { createHash } from 'node:crypto'
import { CHECKSUM_FILE, NEW_SUFFIX, withoutTrailingBlanks } from './earlier-files.ts'

type Texts = ReadonlyMap<string, string>

export interface Replacement {
  /** What to write, with the checksums. */
  readonly files: Texts
  /** The earlier files that stay as they are. */
  readonly kept: readonly string[]
}

const checksumOf = (text: string): string => createHash('sha256').update(withoutTrailingBlanks(text)).digest('hex')

/**
 * `earlier` are the files whose edits are to stay. If the plan's own text of such a file has changed, it goes into
 * NAME.new. A new `uninstall.sh` takes over the earlier one's revocations as they were edited.
 */
export function keepingEdits(planned: Texts, earlier: Texts): Replacement {
  const lines = (earlier.get(CHECKSUM_FILE) ?? '').matchAll(/^([0-9a-f]{64}) {2}(.+)$/gm)
  const edited = new Map(
    lines.flatMap(([, checksum = '', name = '']) => {
      const text = name === 'uninstall.sh' ? undefined : earlier.get(name)
      return text === undefined || checksumOf(text) === checksum ? [] : [[name, checksum] as const]
    }),
  )
  const files = new Map<string, string>()
  const checksums = new Map(edited)
  for (const [name, text] of planned) {
    if (!edited.has(name)) {
      files.set(name, text)
      checksums.set(name, checksumOf(text))
    } else if (edited.get(name) !== checksumOf(text)) files.set(name + NEW_SUFFIX, text)
  }
  files.set(CHECKSUM_FILE, [...checksums].map(([name, checksum]) => `${checksum}  ${name}\n`).join(''))
  return { files, kept: [...edited.keys()] }
}
