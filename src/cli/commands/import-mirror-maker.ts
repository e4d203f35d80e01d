/** `lockstep import mirror-maker`: prints a links file for the flows of MirrorMaker 2, and what it cannot express. */
import type { YAMLMap } from 'yaml'
import { readArgumentFile, readStdin } from '../argument-file.ts'
import type { CommandAction } from '../command-row.ts'
import { PartlyFailed } from '../failure.ts'
import { ImportError, placeText } from '../mirror-maker/flow.ts'
import { type ImportResult, importLinks } from '../mirror-maker/import-links.ts'
import { printData } from '../output.ts'
import { singleLine, wrapText } from '../text-width.ts'
import { UsageError } from '../usage-error.ts'
import { counted } from '../words.ts'
import { formatYaml } from '../yaml-output.ts'
import { pastingProblems } from './apply/yaml-reader.ts'
import { readDocuments } from './connector-documents.ts'

interface Options {
  readonly target?: string
  readonly kafkaVersion?: string
  readonly secretsDir?: string
}

const COMMENT_COLUMNS = 78
const HEADING =
  'Imported from MirrorMaker 2. The topics that it has written cannot become mirrors, and are copied again.'
/** A no-break space is no mistake in a comment of a properties file, or between the words of a value. */
const FREE_TEXT = /^[ \t]*!.*|\u00a0(?<=[=:].*[^\s,=:]\u00a0)(?=[^\s,])/gm

export const importMirrorMaker: CommandAction<Options> = async (context, paths, options) => {
  const { terminal } = context
  const files = new Map<string, string>()
  for (const path of paths)
    files.set(path === '-' ? 'stdin' : path, path === '-' ? await readStdin() : readArgumentFile(path))
  const result = translate(files, options)
  const { links, findings } = result
  if (context.format === 'json') printData(context, { links })
  else {
    const comment = [wrapText(HEADING, COMMENT_COLUMNS), ...reportOf(result, COMMENT_COLUMNS)].join('\n\n')
    terminal.out(formatYaml({ links }, { lineWidth: 0, comment, isInline: isFilter }))
  }
  terminal.err(
    reportOf(result, terminal.columns())
      .map(paragraph => `${paragraph}\n`)
      .join(''),
  )
  const errors = findings.filter(({ level }) => level === 'Error').length
  if (errors > 0)
    throw new PartlyFailed(
      wrapText(
        `the import has ${counted(errors, 'error')}.\nCorrect the links file, and enable what the import has left disabled.`,
        terminal.columns(),
      ),
    )
}

function translate(files: ReadonlyMap<string, string>, options: Options): ImportResult {
  const { target, kafkaVersion: version, secretsDir = '/etc/lockstep/links' } = options
  if (version !== undefined && !/^([2-9]|[1-9]\d)(\.\d+){0,2}$/.test(version))
    throw new UsageError(`--kafka-version must be a version such as 3.9, not "${version}"`)
  if (!/^\/[^:{}"\\]*$/.test(secretsDir))
    throw new UsageError('--secrets-dir must be an absolute path without : { } " or \\')
  const [pasted] = [...files].flatMap(([file, text]) => pastingProblems(text.replace(FREE_TEXT, ''), file))
  if (pasted) throw new UsageError(pasted)
  try {
    return importLinks(files, { target, version, secretsDir: secretsDir.replace(/\/+$/, ''), readDocuments })
  } catch (error) {
    throw error instanceof ImportError ? new UsageError(error.message) : error
  }
}

/** One paragraph for each finding, and for each reason why settings are unused. */
function reportOf({ findings, unused }: ImportResult, columns: number): string[] {
  const indented = (text: string): string => wrapText(singleLine(text), columns - 2).replaceAll('\n', '\n  ')
  return [
    ...findings.map(finding => indented(`${finding.level}: ${placeText(finding)}: ${finding.text}`)),
    ...unused.map(({ heading, entries }) => [heading, ...entries].map(indented).join('\n  ')),
  ]
}

/** True for a name filter, and for each half of an ACL filter. */
const isFilter = (mapping: YAMLMap): boolean => mapping.has('patternType') || mapping.has('permissionType')
