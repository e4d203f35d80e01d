/** Keeps admin requests in `src/kafka/client`, so that each is built, and its results are read, in one place. */
import { deepStrictEqual } from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { test } from 'node:test'
import { parseSync } from 'oxc-parser'

/** The client, the layers below it, and the broker's handlers. */
const EXEMPT = /^src\/(kafka|broker\/server)\/|\.test\.ts$|\/fakes\//

/** The protocols of producers, consumers and brokers. Every other API counts as an admin request. */
const NOT_ADMIN = [
  /^(Produce|AddPartitionsToTxn|AddOffsetsToTxn|TxnOffsetCommit|EndTxn|WriteTxnMarkers)$/,
  /^(Fetch|OffsetForLeaderEpoch|(Join|Sync|Leave)Group|Heartbeat)$/,
  /^(Broker(Registration|Heartbeat)|AlterPartition|AllocateProducerIds|AssignReplicasToDirs|FetchSnapshot|Envelope)$/,
]

const JOINED = 'src/broker/controller/joined'

/** The other places, by their reason. */
const ALLOWED: Record<string, Record<string, string>> = {
  "sends to the controllers' listener, which the client does not reach": {
    [`${JOINED}/cluster-membership.ts`]: 'UnregisterBroker',
    [`${JOINED}/joined-cluster-commands.ts`]:
      'ElectLeaders AlterPartitionReassignments DescribeQuorum UpdateFeatures UnregisterBroker',
    [`${JOINED}/joined-controller.ts`]: 'CreateTopics DeleteTopics CreatePartitions IncrementalAlterConfigs',
    [`${JOINED}/joined-quota-commands.ts`]: 'AlterClientQuotas',
    [`${JOINED}/joined-security-commands.ts`]: 'CreateAcls DeleteAcls AlterUserScramCredentials',
    [`${JOINED}/joining-check.ts`]: 'DescribeCluster',
    [`${JOINED}/node-id.ts`]: 'DescribeQuorum',
    'src/node/joined/authorizer-check.ts': 'DescribeAcls',
    'src/node/joined/check-own-topics.ts': 'CreateTopics',
  },
  "proxies a client's request unchanged": { 'src/node/joined/broker-defaults.ts': 'DescribeConfigs' },
  'produces in version 2 of the transaction protocol': { 'src/tools/demo/transfers.ts': 'InitProducerId' },
}

/** The admin APIs that a file uses as a whole. A member, such as the key, sends nothing. */
function adminApis(path: string, text: string): string[] {
  return parseSync(path, text).module.staticImports.flatMap(({ moduleRequest, entries, end }) =>
    entries.flatMap(({ importName, localName, isType }) => {
      if (isType || !/\/protocol\/messages\/\d/.test(moduleRequest.value)) return []
      const api = importName.name === null ? '*' : /^(.+)Api$/.exec(importName.name)?.[1]
      if (api === undefined || NOT_ADMIN.some(names => names.test(api))) return []
      return api === '*' || new RegExp(`\\b${localName.value}\\b(?!\\.)`).test(text.slice(end)) ? api : []
    }),
  )
}

test('only the client and the listed places build admin requests', () => {
  const found = globSync('src/**/*.{ts,tsx}')
    // That file only declares the APIs that a link may use.
    .filter(path => !EXEMPT.test(path) && path !== 'src/adapters/source/source-apis.ts')
    .map(path => [path, adminApis(path, readFileSync(path, 'utf8')).join(' ')])
  deepStrictEqual(Object.fromEntries(found.filter(([, apis]) => apis)), Object.assign({}, ...Object.values(ALLOWED)))
})

test('a planted request is found, also under another name', () => {
  const text = `
    import { DeleteAclsApi as Removal } from '../kafka/protocol/messages/31-delete-acls.ts'
    import { MetadataApi } from '../kafka/protocol/messages/03-metadata.ts'
    export const remove = to => to.versionFor(MetadataApi.key) && to.send(Removal, {})`
  deepStrictEqual(adminApis('src/node/planted.ts', text), ['DeleteAcls'])
})
