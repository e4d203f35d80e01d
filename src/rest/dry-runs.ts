/** Makes sure that a request with `validate_only` changes nothing, wherever its route expects that field. */
import type { FastifyInstance } from 'fastify'
import { restError } from './errors.ts'

const KEY = 'validate_only'
/** These routes never change anything. */
const CHECKS = /:(check|preflight)$/

const fieldsOf = (value: unknown): Record<string, unknown> | undefined =>
  typeof value === 'object' && value !== null && !Array.isArray(value) ? (value as Record<string, unknown>) : undefined

const declares = (schema: unknown): boolean => KEY in (fieldsOf(fieldsOf(schema)?.['properties']) ?? {})

export function guardDryRuns(app: FastifyInstance): void {
  app.addHook('preValidation', async request => {
    const { schema, url } = request.routeOptions
    if (request.method === 'GET' || request.method === 'HEAD' || url === undefined || CHECKS.test(url)) return
    const body = fieldsOf(request.body)
    const inQuery = fieldsOf(request.query)?.[KEY] ?? 'false'
    if (body?.[KEY] && !declares(schema?.body))
      throw restError('NO_DRY_RUN', { alternative: declares(schema?.querystring) ? 'the query' : undefined })
    if (inQuery === 'false' || declares(schema?.querystring)) return
    if (!declares(schema?.body)) throw restError('NO_DRY_RUN', { alternative: undefined })
    if (inQuery !== 'true' || !body) throw restError('NO_DRY_RUN', { alternative: 'the body' })
    body[KEY] = true
  })
}
