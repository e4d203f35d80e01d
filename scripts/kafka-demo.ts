/**
 * `npm start -- --join` and `--client`: the demos with Apache Kafka as the destination. They need Java 25 and Maven.
 */
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { perform } from '../src/tools/demo/perform-demo.ts'
import { hasJava } from '../test/support/requirements.ts'
import { playClientOnce } from './client-demo/once-demo.ts'
import { playJoinedLive } from './joined-demo/live-demo.ts'
import { playJoinedOnce } from './joined-demo/once-demo.ts'

const usage =
  'usage: npm start -- --join [--once]\n' +
  '       npm start -- --client --once\n' +
  '  --join  run a source Kafka cluster and a Kafka cluster with a joined Lockstep node, until Ctrl-C\n' +
  '  --once  mirror 200,000 old and new records, promote, let retention run, compare every replica and exit\n' +
  '  --records <count>  number of records (default: 200000)\n' +
  '  --client --once  mirror a transactional and a compacted topic in client mode, promote, compare and exit'
const WITHOUT_JAVA =
  'The demo with Apache Kafka needs Java 25 or newer (java and javac) and Maven 3.10 (mvn) on the PATH, ' +
  'which fetches Apache Kafka 4.4.0.'
const RECORDS_DEFAULT = '200000'
const RECORDS_MAX = 10_000_000

process.exitCode = await run()
process.exit()

async function run(): Promise<number> {
  const io = {
    out: (text: string) => process.stdout.write(text),
    err: (text: string) => process.stderr.write(text),
    interactive: process.stdout.isTTY === true,
    columns: () => process.stdout.columns ?? 80,
    rows: () => process.stdout.rows ?? 24,
  }
  const options = readOptions()
  if (options === undefined) {
    io.err(`${usage}\n`)
    return 2
  }
  if (!hasJava()) {
    io.err(`Error: ${WITHOUT_JAVA}\nWithout --${options.client ? 'client' : 'join'} the demo needs neither.\n`)
    return 1
  }
  const { client, once, records } = options
  return await perform(io, {
    entry: fileURLToPath(new URL('../src/bin/lockstep.ts', import.meta.url)),
    endless: !once,
    explainsItself: () => false,
    play: client ? playClientOnce : once ? stage => playJoinedOnce(stage, records) : playJoinedLive,
  })
}

/** Undefined if they are invalid. */
function readOptions(): { client: boolean; once: boolean; records: number } | undefined {
  try {
    const { values } = parseArgs({
      options: {
        join: { type: 'boolean' },
        client: { type: 'boolean', default: false },
        once: { type: 'boolean', default: false },
        records: { type: 'string' },
      },
    })
    const { join, client, once } = values
    if (client && (join || !once || values.records !== undefined)) return undefined
    const records = Number(values.records ?? RECORDS_DEFAULT)
    const valid = Number.isSafeInteger(records) && records >= 1 && records <= RECORDS_MAX
    return valid ? { client, once, records } : undefined
  } catch {
    return undefined
  }
}
