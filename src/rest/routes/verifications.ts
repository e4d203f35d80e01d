/** Verify: comparisons of mirrors with their sources, begun, watched and cancelled. */

import type { FastifyReply, FastifyRequest } from 'fastify'
import type { VerificationView, VerifiedPartitionView } from '../../link/api/engine-api.ts'
import { admitWhenReady, isAllowed, type RestApp, type RestContext } from '../context.ts'
import { EventStream } from '../event-stream.ts'
import { fromView, resource } from '../from-view.ts'
import { operationsOf } from '../operation.ts'
import { alterCluster, describeCluster } from '../ports.ts'
import { commonErrors, LinkParams, listOf } from '../schemas/envelope.ts'
import {
  VerificationData,
  VerificationDataList,
  VerificationParams,
  VerifyMirrorsBody,
} from '../schemas/verification.ts'
import { selectionOf } from './mirrors.ts'

const operation = operationsOf('mirrors')
const LINK = '/kafka/v3/clusters/:cluster_id/links/:link_name'
const PROGRESS_MS = 500

export function verificationRoutes(app: RestApp, context: RestContext): void {
  app.post(
    `${LINK}/mirrors::verify`,
    {
      schema: {
        summary:
          'Compare mirrors with their sources, batch by batch. With Accept: text/event-stream, ' +
          'progress and result are streamed, and disconnecting cancels the verification',
        tags: ['mirrors'],
        params: LinkParams,
        body: VerifyMirrorsBody,
        response: { 202: VerificationData, ...commonErrors },
      },
    },
    async (request, reply) => {
      const base = admitWhenReady(context, request, [alterCluster])
      const { link_name: link } = request.params
      const { body } = request
      const verification = context.engine.verifications.begin(link, {
        selection: selectionOf(body),
        partitions: body.partitions ?? undefined,
        fromOffset: body.from_offset ?? undefined,
        toOffset: body.to_offset ?? undefined,
        ...(body.last_offsets && { lastOffsets: body.last_offsets }),
        maxBytesPerSecond: body.max_bytes_per_second ?? undefined,
      })
      if (!(request.headers.accept ?? '').includes('text/event-stream'))
        return reply.status(202).send(verificationData(verification, base))
      void stream(context, { request, reply, base }, verification)
      return reply
    },
  )

  app.get(
    `${LINK}/verifications`,
    operation('List running and recent verifications of a link, newest first', LinkParams, VerificationDataList),
    request => {
      const base = admitWhenReady(context, request, [describeCluster])
      const { link_name: link } = request.params
      const data = context.engine.verifications.list(link).map(view => verificationData(view, base))
      return listOf('KafkaMirrorVerificationList', `${base}/links/${link}/verifications`, data)
    },
  )
  app.get(
    `${LINK}/verifications/:verification_id`,
    operation('Describe a verification', VerificationParams, VerificationData),
    request => {
      const base = admitWhenReady(context, request, [describeCluster])
      const { link_name: link, verification_id: id } = request.params
      return verificationData(context.engine.verifications.describe(link, id), base)
    },
  )

  cancelRoute(app, context)
}

/** Progress until the end, then the result. */
async function stream(
  context: RestContext,
  { request, reply, base }: { request: FastifyRequest; reply: FastifyReply; base: string },
  { id, linkName }: VerificationView,
): Promise<void> {
  const { verifications } = context.engine
  const events = new EventStream(request, reply, () => isAllowed(context, request, [alterCluster]))
  const report = () => {
    const view = verifications.describe(linkName, id)
    events.send({ event: 'progress', data: progressData(verificationData(view, base)) })
  }
  events.closed.addEventListener('abort', () => void verifications.cancel(linkName, id).catch(() => {}))
  const timer = setInterval(() => {
    try {
      report()
    } catch {
      events.end()
    }
  }, PROGRESS_MS)
  try {
    report()
    await verifications.ended(linkName, id)
    events.send({ event: 'result', data: verificationData(verifications.describe(linkName, id), base) })
  } catch (error) {
    context.logger.warn('could not send the progress of a verification', { error })
  } finally {
    clearInterval(timer)
    events.end()
  }
}

function cancelRoute(app: RestApp, context: RestContext): void {
  app.delete(
    `${LINK}/verifications/:verification_id`,
    operation('Cancel a verification; has no effect if it has finished', VerificationParams, VerificationData),
    async request => {
      const base = admitWhenReady(context, request, [alterCluster])
      const { link_name: link, verification_id: id } = request.params
      return verificationData(await context.engine.verifications.cancel(link, id), base)
    },
  )
}

function verificationData(view: VerificationView, base: string): VerificationData {
  const partitions = view.topics.flatMap(topic => topic.partitions)
  const sum = (of: (partition: VerifiedPartitionView) => number) => partitions.reduce((all, one) => all + of(one), 0)
  return fromView(VerificationData, {
    ...view,
    ...resource('KafkaMirrorVerification', `${base}/links/${view.linkName}/verifications/${view.id}`),
    verificationId: view.id,
    totalOffsets: sum(({ fromOffset, toOffset }) => (toOffset ?? 0) - (fromOffset ?? 0)),
    doneOffsets: sum(({ fromOffset, nextOffset }) => (nextOffset ?? 0) - (fromOffset ?? 0)),
    comparedBytes: sum(({ comparedBytes }) => comparedBytes),
    comparedBatches: sum(({ comparedBatches }) => comparedBatches),
    comparedRecords: sum(({ comparedRecords }) => comparedRecords),
    topics: view.topics.map(topic => ({ ...topic, partitions: topic.partitions.map(withNamedRanges) })),
  })
}

/** Figures of all, but by name only partitions that are at work or have something to tell. */
function progressData(data: VerificationData): VerificationData {
  const quiet: ReadonlySet<string> = new Set(['WAITING', 'EQUAL'])
  const topics = data.topics.map(topic => ({
    ...topic,
    partitions: topic.partitions.filter(({ state }) => !quiet.has(state)),
  }))
  return { ...data, topics: topics.filter(topic => topic.error_code !== null || topic.partitions.length > 0) }
}

const withNamedRanges = (partition: VerifiedPartitionView) => ({
  ...partition,
  notCompared: partition.notCompared.map(({ from, to, reason }) => ({ fromOffset: from, toOffset: to, reason })),
})
