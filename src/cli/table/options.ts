/** Options that several commands have; used by the tables beside. */
import { itemsOf } from '../../core/properties.ts'
import { ACCEPT_SUMMARY } from '../../core/vocabulary/losses.ts'
import type { OptionRow } from '../command-row.ts'

export const FORCE: OptionRow = { flags: '--force', text: 'skip the confirmation prompt' }
export const DRY_RUN: OptionRow = { flags: '--dry-run', text: 'show what would happen and change nothing' }

export const CONFIG_FORM = '<k=v,...|file>'

/** `--config`, with what it sets. */
export const config = (what: string): OptionRow => ({
  flags: `--config ${CONFIG_FORM}`,
  text: `${what}, or a .properties file; repeatable`,
  repeatable: true,
  completes: 'files',
})

export const CONFIG_FILE: OptionRow = {
  flags: '--config-file <file>',
  text: 'a .properties file; repeatable',
  repeatable: true,
  completes: 'files',
}

export const RESET: OptionRow = {
  flags: '--reset <name>',
  text: 'reset a property to its default; repeatable',
  repeatable: true,
}

/** The link that is meant, which must be named if there are several. */
export const link = (text: string): OptionRow => ({
  flags: '--link <name>',
  text: `${text} (default: the only one)`,
  isOnlyLinkByDefault: true,
  completes: 'links',
})
/** The link that is meant, which may be left out. */
export const maybeLink = (text: string): OptionRow => ({ flags: '--link <name>', text, completes: 'links' })

const names = (flag: string, text: string): OptionRow => ({
  flags: `--${flag} <name,...>`,
  text: `${text}; repeatable`,
  repeatable: true,
})

/** Options that select topics and groups without JSON. */
export const SELECTION: readonly OptionRow[] = [
  names('topics', "mirror these topics automatically: names, prefixes such as 'shop.*', or '*'"),
  names('exclude-topics', 'do not mirror these topics automatically'),
  names(
    'groups',
    'sync the offsets of these groups, written as for --topics (default for a new link with --topics: all)',
  ),
  names('exclude-groups', 'do not sync these groups'),
]

export const ACCEPT: OptionRow = {
  flags: '--accept <code,...>',
  text: `${ACCEPT_SUMMARY}; repeatable`,
  repeatable: true,
  itemsOf: codes => itemsOf(codes.toUpperCase()),
}
