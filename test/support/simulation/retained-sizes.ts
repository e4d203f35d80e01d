/** Counts what an engine keeps in its fields. Only the inspector can read private ones. Closures are not followed. */
import { type Runtime, Session } from 'node:inspector'

const scope = globalThis as { inspected?: unknown }

function privateFieldsOf(session: Session, object: object): [string, unknown][] {
  // A session of this thread responds before `post` returns.
  const post = <T>(method: string, parameters: object): T => {
    let response: unknown
    session.post(method, parameters, (error, result) => {
      response = error ?? result
    })
    if (response instanceof Error) throw response
    return response as T
  }
  scope.inspected = object
  const { objectId } = post<Runtime.EvaluateReturnType>('Runtime.evaluate', { expression: 'inspected' }).result
  const { privateProperties = [] } = post<{ privateProperties?: Runtime.InternalPropertyDescriptor[] }>(
    'Runtime.getProperties',
    { objectId, ownProperties: true },
  )
  return privateProperties.flatMap(({ name, value }): [string, unknown][] => {
    if (value?.type !== 'object' || !value.objectId) return []
    const functionDeclaration = 'function () { globalThis.inspected = this }'
    post('Runtime.callFunctionOn', { objectId: value.objectId, functionDeclaration })
    return [[name, scope.inspected]]
  })
}

/** The entries of all maps, sets and arrays that `root` reaches, by the class and field that hold them. */
export function retainedSizes(root: object): Map<string, number> {
  const sizes = new Map<string, number>()
  const session = new Session()
  session.connect()
  const paths = new Map<unknown, string>([[root, '']])
  for (const [value, path] of paths) {
    if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) continue
    const kind = value.constructor?.name ?? 'Object'
    if (/Simulated|Shared|Fake|Fenced/.test(kind)) continue
    const reach = (child: unknown, childPath: string) => paths.has(child) || paths.set(child, childPath)
    if (value instanceof Map || value instanceof Set || Array.isArray(value)) {
      const entries = [...value.values()]
      sizes.set(path, (sizes.get(path) ?? 0) + entries.length)
      for (const entry of entries) reach(entry, `${path}[]`)
    } else if (kind === 'Object') for (const [name, child] of Object.entries(value)) reach(child, `${path}.${name}`)
    else
      for (const [name, child] of [...Object.entries(value), ...privateFieldsOf(session, value)])
        reach(child, `${kind}.${name}`)
  }
  session.disconnect()
  scope.inspected = undefined
  return sizes
}
