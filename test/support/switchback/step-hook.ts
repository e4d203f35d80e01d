/**
 * Preloaded into a client-mode node. While the file in LOCKSTEP_STEPS_FILE exists, the node kills itself at each durable
 * step that the file does not list yet, and adds that step.
 */
import { appendFileSync, existsSync, readFileSync } from 'node:fs'
import { StoredFacts } from '../../../src/adapters/destination/client/append/stored-facts.ts'
import { AclCache } from '../../../src/adapters/destination/client/cache/acl-cache.ts'
import { ConfigCache } from '../../../src/adapters/destination/client/cache/config-cache.ts'
import { ClientTakeover } from '../../../src/adapters/destination/client/client-takeover.ts'
import { TopicAdmin } from '../../../src/adapters/destination/client/topic-admin.ts'
import { MirrorChanges } from '../../../src/link/state/mirror-changes.ts'
import type { MirrorRecord } from '../../../src/link/state/records/mirror-record.ts'

const file = process.env['LOCKSTEP_STEPS_FILE'] ?? ''

function reach(step: string | false | undefined): void {
  if (!step || !existsSync(file) || readFileSync(file, 'utf8').split('\n').includes(step)) return
  appendFileSync(file, `${step}\n`)
  process.kill(process.pid, 'SIGKILL')
}

type Method = (...args: never[]) => Promise<unknown>

/** `stepOf` names the step that a successful call has completed. */
function after<Name extends string, Target extends Record<Name, Method>>(
  prototype: Target,
  name: Name,
  stepOf: (target: Target, ...args: Parameters<Target[Name]>) => string | false | undefined,
): void {
  const method = prototype[name]
  async function hooked(this: Target, ...args: Parameters<Target[Name]>): Promise<unknown> {
    const result = await method.apply(this, args)
    reach(stepOf(this, ...args))
    return result
  }
  Object.assign(prototype, { [name]: hooked })
}

function progressOf({ state, reversal, stopping, stopPoints }: MirrorRecord): string {
  const ofSource = [
    reversal?.writers,
    reversal?.closed && 'closed',
    reversal?.sealedOffsets.length && 'sealed',
    reversal?.windowMs !== undefined && 'taken over',
  ]
  const ofStop = ['stopping', stopPoints.length && 'stop points', stopping?.handOver && 'handover']
  return [state, ...(state === 'PENDING_MIRROR' ? ofSource : []), ...(stopping ? ofStop : [])]
    .filter(Boolean)
    .join(', ')
}

function recorded(changes: MirrorChanges, id: Parameters<MirrorChanges['current']>[0] | undefined): string | undefined {
  try {
    return id && progressOf(changes.current(id))
  } catch {
    return 'record removed'
  }
}

after(MirrorChanges.prototype, 'create', (changes, record) => recorded(changes, record))
after(MirrorChanges.prototype, 'transition', (changes, id) => recorded(changes, id))
after(MirrorChanges.prototype, 'update', (changes, id) => recorded(changes, id))
after(MirrorChanges.prototype, 'updateTogether', (changes, [id]) => recorded(changes, id))
after(MirrorChanges.prototype, 'accept', () => 'replacement recorded')
after(StoredFacts.prototype, 'save', (_, name) => (name === 'adopted' || name === 'finished') && name)
after(AclCache.prototype, 'create', (_, acls) => acls.length > 0 && 'ACLs created')
after(AclCache.prototype, 'delete', (_, [acl]) => acl && `ACLs of ${acl.principal} deleted`)
after(ConfigCache.prototype, 'send', (_, __, changes) => `${changes.has('cleanup.policy') ? 'policy' : 'configs'} set`)
after(ClientTakeover.prototype, 'removeReplaced', () => 'topic deleted')
after(TopicAdmin.prototype, 'create', (_, __, { validateOnly }) => !validateOnly && 'topic created')
