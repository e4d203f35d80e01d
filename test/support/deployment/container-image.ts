/** Runs the instructions of deploy/Containerfile on a scratch machine, in place of a container engine. */
import { equal, match } from 'node:assert/strict'
import { copyFileSync, globSync } from 'node:fs'
import { join } from 'node:path'
import { type Confinement, DEFAULT_PATH, type ScratchMachine } from './scratch-machine.ts'

export interface Image {
  /** As with `--read-only`: only the volumes are writable. */
  readonly confinement: Confinement
  readonly entrypoint: readonly string[]
  readonly command: readonly string[]
}

/** `context` is the folder of the build. Rejects on an instruction that is not implemented here. */
export async function buildImage(machine: ScratchMachine, containerfile: string, context: string): Promise<Image> {
  const env: Record<string, string> = { PATH: DEFAULT_PATH }
  const settings = new Map<string, string>()
  for (const line of containerfile.replaceAll('\\\n', '').split('\n')) {
    if (line === '' || line.startsWith('#')) continue
    const [, instruction = '', text = ''] = /^(\w+) (.*)$/.exec(line) ?? []
    if (instruction === 'FROM') {
      match(text, /^node:26-\w+-slim$/)
      // The slim image lacks Kerberos, which this machine may have.
      await machine.administer('dpkg --purge --force-depends libgssapi-krb5-2')
    } else if (instruction === 'RUN') {
      equal(settings.get('USER'), undefined, 'RUN is implemented only for root')
      await machine.administer(text, env)
    } else if (instruction === 'COPY') {
      const [pattern = '', target = ''] = text.split(' ')
      const sources = globSync(pattern, { cwd: context })
      equal(sources.length, 1, line)
      copyFileSync(join(context, sources.join()), machine.pathOf(target))
    } else if (instruction === 'ENV') env[text.slice(0, text.indexOf('='))] = text.slice(text.indexOf('=') + 1)
    else {
      match(instruction, /^(USER|VOLUME|EXPOSE|STOPSIGNAL|ENTRYPOINT|CMD)$/)
      settings.set(instruction, text)
    }
  }
  const [uid = '', gid = uid] = settings.get('USER')?.split(':') ?? ['0']
  return {
    confinement: { uid, gid, env: { HOME: '/home/node', ...env }, writable: settings.get('VOLUME')?.split(' ') ?? [] },
    entrypoint: JSON.parse(settings.get('ENTRYPOINT') ?? '[]'),
    command: JSON.parse(settings.get('CMD') ?? '[]'),
  }
}
