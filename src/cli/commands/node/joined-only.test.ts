/** An operator who knows joined mode tries to drain or unregister a dead node of client mode. */
import { rejects } from 'node:assert/strict'
import { test } from 'node:test'
import type { CommandContext } from '../../context.ts'
import { requireJoinedNode } from './joined-only.ts'

const listing = (mode: string): CommandContext => {
  const data = [{ node_id: 1, mode }]
  return { rest: { get: async () => ({ data }) } } as unknown as CommandContext
}

test('a node that has left in client mode needs no drain, and the error says so', async () => {
  await rejects(requireJoinedNode(listing('CLIENT'), '2', 'drain'), /no node 2.*not possible in client mode.*SIGTERM/)
  await rejects(requireJoinedNode(listing('JOINED'), '2', 'drain'), /no node 2; see/)
})
