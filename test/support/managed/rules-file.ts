/** Puts any Kafka cluster under rules that a test can change while it runs. */
import { mkdtemp, rename, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { ClientPlace } from '../clients/client-record.ts'
import { javaProperties } from '../clients/client-security.ts'
import { pluginClasses } from '../java/driver.ts'
import type { KafkaVersion } from '../kafka/jars.ts'
import type { Rules } from './services.ts'

export interface RulesFile {
  /** The `plugins` option of the cluster. */
  readonly plugins: string
  /** Broker and controller properties that install both policies. */
  readonly policies: Readonly<Record<string, string>>
  /** The property that installs the authorizer, for a cluster with authentication and `super.users`. */
  readonly authorizer: Readonly<Record<string, string>>
  /** Replaces the rules, with effect on the next request. `transitions` need a broker to read current values from. */
  readonly set: (rules: Rules, broker?: ClientPlace) => Promise<void>
  readonly close: () => Promise<void>
}

/** The file starts without rules. */
export async function openRulesFile(version: KafkaVersion): Promise<RulesFile> {
  const plugins = await pluginClasses(version, fileURLToPath(new URL('.', import.meta.url)))
  const folder = await mkdtemp(join(tmpdir(), 'lockstep-rules-'))
  const file = join(folder, 'rules.json')
  const set: RulesFile['set'] = async (rules, broker) => {
    if (rules.transitions && !broker) throw new Error('Rules with transitions need the address of a broker.')
    const client = broker && { 'bootstrap.servers': broker.bootstrap, ...javaProperties(broker.auth) }
    await writeFile(`${file}.new`, JSON.stringify({ ...rules, client }))
    await rename(`${file}.new`, file)
  }
  await set({})
  return {
    plugins,
    policies: {
      'managed.rules.file': file,
      'create.topic.policy.class.name': 'lockstep.managed.ServiceCreateTopicPolicy',
      'alter.config.policy.class.name': 'lockstep.managed.ServiceAlterConfigPolicy',
    },
    authorizer: { 'authorizer.class.name': 'lockstep.managed.ServiceAuthorizer' },
    set,
    close: () => rm(folder, { recursive: true, force: true }),
  }
}
