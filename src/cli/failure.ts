/** How an invocation ends badly: kinds of failures, their exit codes and what is printed. Called by the program. */

import { NodeUnreachable, RestFailure } from '../admin/rest-failure.ts'
import { messageOf } from '../core/errors.ts'
import { UsageError } from './usage-error.ts'

/** 0 ok, 1 failed, 2 usage, 3 partly failed or differences found, 4 cannot reach the node, 130 ended by Ctrl-C. */
export const EXIT = { ok: 0, failed: 1, usage: 2, partly: 3, unreachable: 4, interrupted: 130 } as const

/** Some of several things failed: what was printed says which; exit code 3. */
export class PartlyFailed extends Error {
  constructor(message: string) {
    super(message)
    this.name = 'PartlyFailed'
  }
}

/** Somebody pressed Ctrl-C while the command waited; the message says what goes on without it. */
export class Interrupted extends Error {
  constructor(message: string) {
    super(message)
    this.name = 'Interrupted'
  }
}

/** A command cannot do without the nodes of one cluster, so neither another node nor the kill switch would help. */
export class NodesNeeded extends Error {
  readonly hint: string

  constructor(cause: NodeUnreachable, cluster: string | undefined) {
    super(cause.message, { cause })
    this.name = 'NodesNeeded'
    this.hint = `start the Lockstep nodes of ${cluster === undefined ? 'that cluster' : `"${cluster}"`}, and repeat the command`
  }
}

/** The exit code that stands for `error`. */
export function exitCodeOf(error: unknown): number {
  if (error instanceof UsageError) return EXIT.usage
  if (error instanceof PartlyFailed) return EXIT.partly
  if (error instanceof Interrupted) return EXIT.interrupted
  return error instanceof NodeUnreachable || error instanceof NodesNeeded ? EXIT.unreachable : EXIT.failed
}

/** What standard error gets: what happened, and what can be done about it. */
export function failureText(error: unknown): string {
  if (error instanceof Interrupted) return `${error.message}\n`
  const message = error instanceof RestFailure ? withFlags(error.message) : messageOf(error)
  const text = `Error: ${message}\n`
  if (error instanceof NodeUnreachable) return `${text}Hint: ${UNREACHABLE_HINT}\n`
  if (error instanceof NodesNeeded) return `${text}Hint: ${error.hint}\n`
  return error instanceof RestFailure && error.hint ? `${text}Hint: ${withFlags(error.hint)}\n` : text
}

const UNREACHABLE_HINT =
  'select another node with --context, --url or LOCKSTEP_URL, or start one with `lockstep server`. ' +
  'If no node of a joined cluster can run, `lockstep kill-switch` makes its mirror topics writable'

/** REST parameters that the node's errors name, and the flags that set them. */
const FLAGS: Readonly<Record<string, string>> = {
  'validate_link=false': '--no-validate',
  'force=true': '--fail-over-mirrors',
  source_cluster_id: '--source-cluster',
  destination_cluster_id: '--destination-cluster',
  remote_cluster_id: '--remote-cluster',
}

/** Quoted words are the user's own names, and stay unchanged. */
const PARAMETER = new RegExp(`(?<=^|[ (])(${Object.keys(FLAGS).join('|')})\\b`, 'g')

export const withFlags = (text: string): string => text.replace(PARAMETER, parameter => FLAGS[parameter] ?? parameter)
