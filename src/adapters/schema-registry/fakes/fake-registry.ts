/** A schema registry on a local port. It enforces the preconditions of IMPORT mode, references and deletes. */
import { hash } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { createServer as createTlsServer, type ServerOptions } from 'node:https'
import type { AddressInfo } from 'node:net'
import { json } from 'node:stream/consumers'
import { FakeSchemas, Refusal, type Registration, type StoredVersion } from './fake-schemas.ts'

export interface FakeRegistryOptions {
  readonly tls?: ServerOptions
  /** The required Authorization header. */
  readonly authorization?: string
}

export class FakeRegistry extends FakeSchemas {
  url = ''
  /** `METHOD /path?query` of every request. */
  readonly requests: string[] = []
  /** Returns true if it has taken over the request. */
  intercept: ((request: IncomingMessage, response: ServerResponse) => boolean) | undefined
  /** How `GET /schemas` behaves. */
  listing: 'paged' | 'unpaged' | 'without deleted' | 'absent' = 'paged'
  pageSizeMax = 1000
  hasContexts = true
  close: () => void = () => {}

  respond(method: string, url: URL, body: Registration & { mode: string; compatibility: string }): unknown {
    const [root, subject = '', ...rest] = url.pathname.split('/').slice(1).map(decodeURIComponent)
    const flag = (name: string) => url.searchParams.get(name) === 'true'
    const visible = (name?: string) => this.versionsOf(name).filter(one => flag('deleted') || !one.isDeleted)
    const shown = ({ isDeleted: _, ...fields }: StoredVersion) => {
      const content = JSON.stringify([fields.schema, fields.references ?? [], fields.metadata, fields.ruleSet])
      return this.hasGuids ? { ...fields, guid: hash('md5', content) } : fields
    }
    const page = <T>(items: T[]) => {
      if (this.listing === 'unpaged') return items
      const offset = Number(url.searchParams.get('offset'))
      return items.slice(offset, offset + Math.min(Number(url.searchParams.get('limit') ?? 1000), this.pageSizeMax))
    }
    const route = [root, subject && 'S', ...rest.map(part => part.replace(/^\d+$/, 'N'))].filter(Boolean).join('/')
    switch (`${method} ${route}`) {
      case 'GET contexts':
        return found(this.hasContexts ? ['.'] : undefined, 404)
      case 'GET subjects':
        return page([...new Set(visible().map(one => one.subject))])
      case 'GET schemas': {
        const isListed = ({ subject, isDeleted }: StoredVersion) =>
          (url.searchParams.has('subjectPrefix') || subject[0] !== ':') &&
          !(isDeleted && this.listing === 'without deleted')
        return found(this.listing === 'absent' ? undefined : page(visible().filter(isListed)).map(shown), 404)
      }
      case 'GET schemas/S/N/versions': {
        const holders = this.holdersOf(Number(rest[0]), url.searchParams.get('subject') ?? '')
        return found(holders[0] && holders.map(({ subject, version }) => ({ subject, version })), 40403)
      }
      case 'GET subjects/S/versions':
        return found(visible(subject)[0] && visible(subject).map(one => one.version), 40401)
      case 'GET subjects/S/versions/N':
        return shown(
          found(
            visible(subject).find(one => one.version === Number(rest[1])),
            40402,
          ),
        )
      case 'POST subjects/S':
        return shown(
          found(
            visible(subject).find(one => this.isEqual(one, body)),
            40403,
          ),
        )
      case 'POST subjects/S/versions':
        return { id: this.register(subject, body) }
      case 'DELETE subjects/S':
        return this.deleteSubject(subject, flag('permanent'))
      case 'DELETE subjects/S/versions/N':
        return this.softDelete(subject, Number(rest[1]))
      case 'GET config':
      case 'GET config/S':
        inherited(this.levels, subject, flag('defaultToGlobal'), 40408)
        return this.configOf(subject)
      case 'PUT config/S': {
        const { compatibility, ...others } = body
        this.levels.set(subject, compatibility)
        this.configs.set(subject, { ...this.configs.get(subject), ...others })
        return body
      }
      case 'GET mode/S':
        return { mode: inherited(this.modes, subject, flag('defaultToGlobal'), 40409) }
      case 'PUT mode/S':
        if (body.mode === 'IMPORT' && !flag('force') && this.versionsOf(subject).length > 0)
          throw new Refusal(42205, 'the subject is not empty')
        this.modes.set(subject, body.mode)
        return body
      case 'DELETE mode/S':
        return found(this.modes.delete(subject) ? {} : undefined, 40401)
      default:
        throw new Refusal(404, 'no such route')
    }
  }
}

function found<T>(value: T | undefined, code: number): T {
  if (value === undefined) throw new Refusal(code, 'not found')
  return value
}

const inherited = (settings: ReadonlyMap<string, string>, subject: string, orGlobal: boolean, code: number): string =>
  found(settings.get(subject) ?? (orGlobal ? settings.get('') : undefined), code)

export async function startFakeRegistry({ tls, authorization }: FakeRegistryOptions = {}): Promise<FakeRegistry> {
  const registry = new FakeRegistry()
  const serve = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const { method = '', url = '' } = request
    registry.requests.push(`${method} ${url}`)
    const body = await json(request).catch(() => undefined)
    if (registry.intercept?.(request, response)) return
    try {
      if (request.headers.authorization !== authorization) throw new Refusal(401, 'unauthorized')
      response.end(JSON.stringify(registry.respond(method, new URL(url, registry.url), Object(body))))
    } catch (error) {
      if (!(error instanceof Refusal)) throw error
      response.writeHead(Number(String(error.code).slice(0, 3)))
      response.end(JSON.stringify({ error_code: error.code, message: error.message }))
    }
  }
  const server = tls ? createTlsServer(tls, serve) : createServer(serve)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  registry.url = `${tls ? 'https' : 'http'}://127.0.0.1:${(server.address() as AddressInfo).port}`
  registry.close = () => {
    server.close()
    server.closeAllConnections()
  }
  return registry
}
