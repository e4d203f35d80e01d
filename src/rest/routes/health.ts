/** Process-level endpoints: /healthz, /readyz, /metrics and /openapi.json. */

import { Type } from 'typebox'
import { hasMetricsPassword } from '../authentication.ts'
import { type RestApp, type RestContext, requireAccess } from '../context.ts'
import { linkMetrics } from '../metrics.ts'
import { describeCluster } from '../ports.ts'
import { Flag } from '../schemas/envelope.ts'

export function healthRoutes(app: RestApp, context: RestContext): void {
  app.get('/healthz', { schema: { summary: 'Check that the process is running', tags: ['node'] } }, () => ({
    status: 'up',
  }))

  app.get(
    '/readyz',
    {
      schema: {
        summary: 'Check that metadata and link state are caught up',
        tags: ['node'],
        querystring: Type.Object({ check_credentials: Flag }),
      },
    },
    async (request, reply) => {
      const checked = request.query.check_credentials === 'true' ? context.credentials : undefined
      await checked?.check()
      const reasons = context.health.notReadyReasons()
      if (reasons.length > 0) reply.status(503).header('retry-after', '1')
      const warnings = [context.health.warnings?.() ?? [], checked?.warning() ?? []].flat()
      const status = reasons.length === 0 ? 'ready' : 'not ready'
      return reply.send({
        status,
        reasons,
        ...(warnings.length > 0 && { warnings }),
        credentials_error: context.credentials?.error(),
      })
    },
  )

  app.get(
    '/metrics',
    {
      schema: {
        summary: 'Get metrics in the Prometheus text format; per_partition=false aggregates them by topic',
        tags: ['node'],
        querystring: Type.Object({ per_partition: Flag }),
      },
    },
    async (request, reply) => {
      if (!context.authenticator.metricsOpen && !hasMetricsPassword(request))
        requireAccess(context, request, [describeCluster])
      const perPartition = request.query.per_partition !== 'false'
      const parts = await Promise.all(context.metrics.map(source => source.text()))
      const text = [linkMetrics(context.engine, { perPartition }), ...parts].map(part => part.trimEnd()).join('\n')
      return reply.type('text/plain; version=0.0.4; charset=utf-8').send(`${text}\n`)
    },
  )

  app.get('/openapi.json', { schema: { summary: 'Get the OpenAPI document', tags: ['node'] } }, () => app.swagger())
}
