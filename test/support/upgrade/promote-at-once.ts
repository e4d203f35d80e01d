/** Promotes mirrors without a wait for their producers, whichever release the link coordinator runs. */
import { RestError } from '../rest-client.ts'
import type { AlterMirrorRow, MirrorLink } from '../scenarios/mirror-link.ts'

/** A coordinator from before 0.7.0 refuses the field `accept`, and never waits for producers. */
export const promoteAtOnce = (link: MirrorLink, topics: readonly string[]): Promise<AlterMirrorRow[]> =>
  link.promoteAtOnce(topics).catch(error => {
    if (error instanceof RestError && error.response.status === 400) return link.must('promote', topics)
    throw error
  })
