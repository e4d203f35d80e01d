/** `lockstep mirror move` */

import { mirrorsPath } from '../../../admin/resource-paths.ts'
import type { MoveMirrorsResponse } from '../../../rest/schemas/placement.ts'
import type { CommandAction } from '../../command-row.ts'
import { wholeNumber } from '../../number-option.ts'
import { announceDryRun } from '../../output.ts'
import { printMoved } from '../moved-partitions.ts'

interface Options {
  readonly link: string
  readonly to: string
  readonly partition?: string
  readonly dryRun?: boolean
}

export const moveMirrors: CommandAction<Options> = async (context, names, { link, to, partition, dryRun }) => {
  const only = wholeNumber('--partition', partition)
  const body = {
    mirror_topic_names: names,
    node_id: to === 'any' ? to : wholeNumber('--to', to),
    ...(only === undefined ? {} : { partition_id: only }),
  }
  const path = `${mirrorsPath(link)}:move${dryRun === true ? '?validate_only=true' : ''}`
  const { data } = await context.rest.post<MoveMirrorsResponse>(path, { body })
  if (dryRun === true) announceDryRun(context)
  const unpinned = `The selected partitions ${dryRun === true ? 'would no longer be' : 'are no longer'} pinned to a node.`
  printMoved(context, data, to === 'any' ? unpinned : `Node ${to} already leads all selected partitions.`)
}
