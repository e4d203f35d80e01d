/** Plays a demo, ends what it started and says how it went; called by those who choose the demo. */
import { RestFailure } from '../../admin/rest-failure.ts'
import { messageOf } from '../../core/errors.ts'
import { DemoStage } from './demo-stage.ts'
import type { DemoIo } from './live-view.ts'

export interface Demo {
  /** The script that has the `server` command. */
  readonly entry: string
  /** It is ended by hand: an interruption is no failure. */
  readonly endless: boolean
  /** Failures for which nobody has to look into logs. */
  readonly explainsItself: (error: unknown) => boolean
  /** Resolves to the line to end with, if there is one. */
  readonly play: (stage: DemoStage) => Promise<string | undefined>
}

const EXIT = { ok: 0, failed: 1, interrupted: 130 } as const
const END_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

/** Resolves to the exit code; nothing that the demo started runs any more then. */
export async function perform(io: DemoIo, demo: Demo): Promise<number> {
  const stage = await DemoStage.set(io, demo.entry)
  const end = () => stage.end()
  for (const signal of END_SIGNALS) process.on(signal, end)
  try {
    return await performOn(stage, demo)
  } finally {
    for (const signal of END_SIGNALS) process.off(signal, end)
  }
}

async function performOn(stage: DemoStage, demo: Demo): Promise<number> {
  const { io } = stage
  try {
    const lastLine = await demo.play(stage)
    await stage.close({ keepFolder: false })
    io.out(`${lastLine ?? `Stopped; the data in ${stage.folder} was removed.`}\n`)
    return EXIT.ok
  } catch (error) {
    if (stage.signal.aborted) {
      await stage.close({ keepFolder: false })
      io.err(`Interrupted; the data in ${stage.folder} was removed.\n`)
      return demo.endless ? EXIT.ok : EXIT.interrupted
    }
    const keepFolder = !demo.explainsItself(error)
    await stage.close({ keepFolder })
    io.err(`Error: ${messageOf(error)}\n`)
    if (error instanceof RestFailure && error.hint !== undefined) io.err(`Hint: ${error.hint}\n`)
    if (keepFolder) io.err(`The nodes were stopped; their logs (node.log) and data are kept in ${stage.folder}\n`)
    return EXIT.failed
  }
}
