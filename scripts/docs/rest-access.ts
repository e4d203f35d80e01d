/**
 * docs/generated/rest-access.md: what each route of REST needs, found out by asking each route with an access port that
 * writes down what it is asked.
 */
import type { FastifyInstance, InjectOptions } from 'fastify'
import { isOpenPath } from '../../src/rest/authentication.ts'
import { FAKE_CLUSTER_ID, FakeEngine, fakeContext } from '../../src/rest/fakes/fake-engine.ts'
import { type Need, noAuthentication } from '../../src/rest/ports.ts'
import { buildRestApplication } from '../../src/rest/server.ts'
import { code, type Page, table } from './markdown.ts'

interface Schema {
  readonly anyOf?: readonly Schema[]
  readonly properties?: Readonly<Record<string, Schema>>
  readonly required?: readonly string[]
  readonly type?: string
  readonly items?: Schema
}

interface Operation {
  readonly parameters?: readonly {
    readonly in: string
    readonly name: string
    readonly required?: boolean
    readonly schema?: { readonly pattern?: string }
  }[]
  readonly requestBody?: { readonly content: Readonly<Record<string, { readonly schema: Schema }>> }
}

/** The page. */
export async function restAccessPage(): Promise<Page> {
  const requested: Need[] = []
  const access = {
    firstDenied(_client: unknown, needs: readonly Need[]) {
      requested.push(...needs)
      return undefined
    },
  }
  const app = await buildRestApplication(
    fakeContext(new FakeEngine(), { access, authenticator: { ...noAuthentication, metricsOpen: false } }),
  )
  const rows: string[][] = []
  try {
    for (const { method, path, operation } of routesOf(app)) {
      const cells: string[] = []
      for (const payload of bodiesOf(operation)) {
        requested.length = 0
        // Some answers have no end: their beginning is enough.
        const url = urlOf(path, operation)
        const response = await app.inject({ method, url, payloadAsStream: true, ...(payload ? { payload } : {}) })
        response.stream().destroy()
        cells.push([...new Set(requested.map(textOf))].join(', ') || 'authentication')
      }
      rows.push([method, code(path), isOpenPath(path) ? 'no authentication' : cells.join('; or ')])
    }
  } finally {
    await app.close()
  }
  return {
    name: 'rest-access.md',
    title: 'REST API permissions',
    sources: ['src/rest/routes'],
    body: [
      'The table lists the Kafka ACLs that each route requires. Names in braces come from the path or the ' +
        'body. A batch request is authorized for each named topic. The permission after "or" applies when a ' +
        'pattern selects the topics. Without an authorizer, every authenticated user has full access.',
      table(['method', 'path', 'needs'], rows),
    ].join('\n\n'),
  }
}

const METHODS = ['GET', 'POST', 'PUT', 'PATCH', 'DELETE'] as const

function routesOf(app: FastifyInstance): { method: (typeof METHODS)[number]; path: string; operation: Operation }[] {
  const paths = app.swagger().paths as Readonly<Record<string, Readonly<Record<string, Operation>>>>
  // A verb behind a name is told as a parameter.
  const listed = Object.entries(paths).map(([path, found]) => [path.replace(/:\{(\w+)\}/g, ':$1'), found] as const)
  return listed.flatMap(([path, operations]) =>
    METHODS.flatMap(method => {
      const operation = operations[method.toLowerCase()]
      return operation ? [{ method, path, operation }] : []
    }),
  )
}

/** Parameters stand for themselves, in braces, but for those that have to be numbers. */
function urlOf(path: string, { parameters = [] }: Operation): string {
  const isNumber = (name: string) =>
    parameters.some(parameter => parameter.name === name && parameter.schema?.pattern?.includes('0-9'))
  const filled = path.replace(/\{(\w+)\}/g, (whole, name: string) =>
    name === 'cluster_id' ? FAKE_CLUSTER_ID : isNumber(name) ? '0' : encodeURIComponent(whole),
  )
  const query = parameters.filter(({ in: place, required }) => place === 'query' && required)
  return `${filled}?${query.map(({ name }) => `${name}=${isNumber(name) ? '0' : encodeURIComponent(`{${name}}`)}`).join('&')}`
}

/** A body with what is required; where topics are named or selected, one of each. */
function bodiesOf({ requestBody }: Operation): (NonNullable<InjectOptions['payload']> | undefined)[] {
  const schema = requestBody?.content['application/json']?.schema
  if (!schema) return [undefined]
  const selections = ['mirror_topic_names', 'mirror_topic_name_pattern'].filter(name => schema.properties?.[name])
  const required = Object.fromEntries(
    (schema.required ?? []).map(name => [name, sampleOf(schema.properties?.[name] ?? {}, name)]),
  )
  if (selections.length === 0) return [required]
  return selections.map(name => ({ ...required, [name]: name.endsWith('s') ? [`{${name}}`] : '.*' }))
}

function sampleOf({ type, anyOf }: Schema, name: string): unknown {
  if (anyOf?.[0]) return sampleOf(anyOf[0], name)
  return type === 'array' ? [] : type === 'integer' ? 1 : `{${name}}`
}

const textOf = ({ operation, resource, name }: Need): string =>
  `${operation.toUpperCase()} on ${resource}${resource === 'cluster' ? '' : ` ${code(name)}`}`
