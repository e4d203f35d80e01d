/** Gives a working link properties with which it cannot connect. */
import type { LockstepNode } from '../lockstep-process.ts'

/** A node up to 0.6.0 applies them at once, and refuses the field `accept`. */
export async function breakConnection(
  { rest }: LockstepNode,
  link: string,
  configs: Readonly<Record<string, string>>,
): Promise<void> {
  const data = Object.entries(configs).map(([name, value]) => ({ name, value }))
  const alter = (more = {}) => rest.call('PUT', `/links/${link}/configs:alter`, { data, ...more })
  await alter().catch(() => alter({ accept: ['SOURCE_CONNECTION'] }))
}
