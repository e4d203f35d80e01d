/**
 * `npm run chaos`: the suite of chaos with one seed after the other, each printed and in clusters of its own. Needs
 * Java, Maven and Python.
 */

import { spawn, spawnSync } from 'node:child_process'
import { randomInt } from 'node:crypto'
import { once } from 'node:events'
import { tmpdir } from 'node:os'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'

const usage = `usage: npm run chaos -- [options]
  --client    test client mode instead of joined mode
  --kafka V   with --client, the Kafka version of the destination, such as 3.9.2 (default: the newest)
  --seeds N   how many seeds, each in new clusters (default 3)
  --faults N  faults per seed (default 12)
  --blows N   the same as --faults
  --java-only read with the Java consumers only, which needs less CPU time; client mode always does
  --from S    the first seed; the others follow it (default: by chance)
To repeat a run: --seeds 1 --from SEED and the same other options.`

const { values } = parseArgs({
  options: {
    client: { type: 'boolean', default: false },
    kafka: { type: 'string' },
    seeds: { type: 'string', default: '3' },
    faults: { type: 'string' },
    blows: { type: 'string', default: '12' },
    from: { type: 'string', default: String(randomInt(2 ** 31)) },
    'java-only': { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
})
if (values.help) {
  console.log(usage)
  process.exit(0)
}
const [seeds, from, faults] = [Number(values.seeds), Number(values.from), Number(values.faults ?? values.blows)]
if (![seeds, from, faults].every(Number.isSafeInteger) || seeds < 1 || faults < 1) {
  console.error(`--seeds and --faults must be positive integers, and --from an integer\n${usage}`)
  process.exit(2)
}
if (values.kafka !== undefined && !values.client) {
  console.error(`--kafka needs --client\n${usage}`)
  process.exit(2)
}
// Mounts in a private namespace need no privileges and end with the process.
const namespace = ['--user', '--map-root-user', '--mount']
const mayMount =
  !values.client && spawnSync('unshare', [...namespace, 'mount', '-t', 'tmpfs', 'tmpfs', tmpdir()]).status === 0
if (!values.client)
  console.log(mayMount ? 'Full disks are real (tmpfs).' : 'Full disks are simulated: mount namespaces are unavailable.')
const [command, ...prefix] = mayMount
  ? (['unshare', ...namespace, process.execPath] as const)
  : ([process.execPath] as const)
const cwd = fileURLToPath(new URL('..', import.meta.url))
const suite = values.client ? 'client/client-chaos' : 'joined/joined-chaos'
const args = ['--test', '--test-isolation=none', '--test-force-exit', `test/suites/${suite}.suite.ts`]
const mode = `${values.client ? ' --client' : ''}${values.kafka ? ` --kafka ${values.kafka}` : ''}`
const failed: string[] = []
for (let index = 0; index < seeds; index++) {
  const chosen = { LOCKSTEP_SEED: String(from + index), LOCKSTEP_ROUNDS: String(faults) }
  const repeat = `npm run chaos --${mode} --seeds 1 --from ${from + index} --faults ${faults}`
  console.log(`seed ${index + 1} of ${seeds}: ${repeat}`)
  const env = {
    ...process.env,
    ...chosen,
    ...(values.kafka && { LOCKSTEP_DESTINATION_VERSION: values.kafka }),
    LOCKSTEP_REQUIRE_ALL: '1',
    LOCKSTEP_JAVA_READERS_ONLY: values['java-only'] ? '1' : '0',
    LOCKSTEP_PRIVATE_MOUNTS: mayMount ? '1' : '0',
  }
  const child = spawn(command, [...prefix, ...args], { cwd, env, stdio: 'inherit' })
  // Whoever ends this ends the clusters too.
  const end = () => child.kill('SIGTERM') && process.exit(1)
  process.once('SIGTERM', end)
  const [status] = await once(child, 'close')
  process.off('SIGTERM', end)
  if (status !== 0) failed.push(repeat)
}
console.log(
  failed.length === 0
    ? `${seeds} seeds with ${seeds * faults} faults passed`
    : `${failed.length} of ${seeds} seeds failed:\n${failed.join('\n')}`,
)
process.exitCode = failed.length === 0 ? 0 : 1
