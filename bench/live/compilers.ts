/** The compiler threads of JVMs. A JVM is warm when they have nothing left to do. */
import { readdirSync, readFileSync } from 'node:fs'
import { constants, setPriority } from 'node:os'

const TICKS_PER_SECOND = 100

function compilersOf(pid: number): { id: number; cpuSeconds: number }[] {
  return readdirSync(`/proc/${pid}/task`).flatMap(id => {
    const [, fields] = /\(C\d Compiler.*\) (.*)/.exec(statOf(pid, id)) ?? []
    const [user, kernel] = fields?.split(' ').slice(11, 13) ?? []
    return fields ? [{ id: Number(id), cpuSeconds: (Number(user) + Number(kernel)) / TICKS_PER_SECOND }] : []
  })
}

/** Empty for a thread that has ended. */
function statOf(pid: number, threadId: string): string {
  try {
    return readFileSync(`/proc/${pid}/task/${threadId}/stat`, 'utf8')
  } catch {
    return ''
  }
}

export const compilerSecondsOf = (pids: readonly number[]): number =>
  pids.flatMap(compilersOf).reduce((sum, { cpuSeconds }) => sum + cpuSeconds, 0)

/** On saturated cores, the compilers would otherwise need many minutes. Only root may do this. */
export function preferCompilers(pids: readonly number[]): void {
  if (process.getuid?.() !== 0) return
  for (const { id } of pids.flatMap(compilersOf)) setPriority(id, constants.priority.PRIORITY_HIGHEST)
}
