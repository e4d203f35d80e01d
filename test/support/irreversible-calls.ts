/** Finds the calls that remove or overwrite something, and the functions that make them. */
import { parseSync } from 'oxc-parser'

/** A place is a path and the outermost function or method, such as `src/a.ts deleteBelow`. */
export interface FileCalls {
  readonly calls: readonly { readonly place: string; readonly call: string }[]
  /** The places that call a check of `src/core/vocabulary/evidence.ts`. */
  readonly checking: readonly string[]
}

interface Node {
  readonly type: string
  readonly [field: string]: unknown
}

/** The link engine cannot import the log, and has a `truncateTo` of its own. */
const OF_LOGS = {
  outside: /^src\/(broker\/log|link)\//,
  members: /^(raiseLogStartOffset|truncate(To|AsLeader|FullyAndStartAt)|deleteLog|tail\.(drop|startAt)|log\.delete)$/,
  imports: /^(truncateLog|truncateTo|beginAt|restartAsTail|startFullyAt|raiseLogStart|removeSegments(Below|Above))$/,
}
const REQUESTS = /^(Delete(Records|Topics|Acls|Groups|ShareGroupOffsets)|OffsetDelete|CreateAcls|UnregisterBroker)Api$/
const PORTS = /^(deleteRecords|deleteTopics?|deleteAcls|createAcls|#(create|delete)Acl|deleteGroup|purge)$/
/** Functions that send such requests for their callers, and take no evidence. */
const SENDERS = /^(aclCreations|aclDeletions)$/
/** The same in the client. They count also in the file that declares them. */
const OF_CLIENT = ['createAcls', 'deleteAcls', 'deleteGroup', 'deleteOffsets', 'deleteRecords', 'unregisterBroker']
const FILE_FUNCTIONS = /^(rm|rmdir|unlink|rename|f?truncate|writeFile|copyFile|cp|createWriteStream)(Sync)?$/
const FILE_PORT = /^fs\.(remove|removeDirectory|rename)$/
const EVIDENCE_MODULE = /\/core\/vocabulary\/evidence\.ts$/

const isNode = (value: unknown): value is Node => typeof value === 'object' && value !== null && 'type' in value
const childOf = (node: Node | undefined, field: string): Node | undefined => {
  const child = node?.[field]
  return isNode(child) ? child : undefined
}
const childrenOf = (node: Node): Node[] => Object.values(node).flat().filter(isNode)

/** The name of an identifier, of a string, or of the last member of an expression. */
function nameOf(node: Node | undefined): string {
  if (node?.type === 'MemberExpression') return nameOf(childOf(node, 'property'))
  if (node?.type === 'PrivateIdentifier') return `#${node['name']}`
  return String(node?.['name'] ?? node?.['value'] ?? '')
}

/** A write with the flag `wx` fails if the file exists. */
const createsOnly = (call: Node, text: string): boolean =>
  nameOf(childOf(call, 'callee')) === 'writeFile' &&
  text.slice(Number(call['start']), Number(call['end'])).includes("flag: 'wx'")

export function irreversibleCalls({ path, text }: { path: string; text: string }): FileCalls {
  const { program, module } = parseSync(path, text)
  const mayReachLogs = !OF_LOGS.outside.test(path)
  const isClient = path.startsWith('src/kafka/client/')
  const imported = new Map(isClient ? OF_CLIENT.map(name => [name, name]) : [])
  const checks = new Set<string>()
  for (const { moduleRequest, entries } of module.staticImports)
    for (const { importName, localName, isType } of entries) {
      const [from, name] = [moduleRequest.value, importName.name ?? '*']
      if (isType) continue
      if (EVIDENCE_MODULE.test(from) && /^(check|coveredBy)/.test(name)) checks.add(localName.value)
      const isOfFiles = /^(node:)?fs\b/.test(from) && (FILE_FUNCTIONS.test(name) || /^(\*|promises)$/.test(name))
      const isOfLogs = mayReachLogs && from.includes('/log/') && OF_LOGS.imports.test(name)
      if (((isClient && from.startsWith('.')) || from.includes('kafka/client/')) && [...OF_CLIENT, '*'].includes(name))
        imported.set(localName.value, name)
      if ((isOfFiles && !path.startsWith('src/broker/log/')) || isOfLogs || REQUESTS.test(name) || SENDERS.test(name))
        imported.set(localName.value, name)
    }
  const isIrreversible = (name: string): boolean =>
    PORTS.test(name) ||
    (mayReachLogs && OF_LOGS.members.test(name)) ||
    (FILE_PORT.test(name) && !path.startsWith('src/broker/log/'))
  const found = new Map<string, { place: string; call: string }>()
  const checking = new Set<string>()
  const visit = (node: Node, owner: string | undefined): void => {
    const isNamed = /^(FunctionDeclaration|VariableDeclarator|MethodDefinition|PropertyDefinition)$/.test(node.type)
    const within = owner ?? (isNamed ? nameOf(childOf(node, 'id') ?? childOf(node, 'key')) : undefined)
    const place = `${path} ${within ?? ''}`.trim()
    const note = (call: string | undefined) => call && found.set(`${place} ${call}`, { place, call })
    if (node.type === 'ImportDeclaration' || /^TS(Type|Interface)/.test(node.type)) return
    if (node.type === 'CallExpression' && createsOnly(node, text)) return
    if (node.type === 'Identifier') note(imported.get(nameOf(node)))
    if (node.type === 'CallExpression' && checks.has(nameOf(childOf(node, 'callee')))) checking.add(place)
    if (node.type === 'ObjectPattern')
      note(
        childrenOf(node)
          .map(property => nameOf(childOf(property, 'key')))
          .find(isIrreversible),
      )
    if (node.type === 'MemberExpression') {
      const [object, name] = [childOf(node, 'object'), nameOf(node)]
      // An API's key sends nothing.
      if (name === 'key' && object?.type === 'Identifier') return
      note([name, `${nameOf(object)}.${name}`].find(isIrreversible))
      if (!node['computed']) return void (object && visit(object, within))
    }
    for (const child of childrenOf(node)) visit(child, within)
  }
  if (isNode(program)) visit(program, undefined)
  return { calls: [...found.values()], checking: [...checking] }
}
