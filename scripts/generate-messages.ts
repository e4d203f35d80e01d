/**
 * Writes the message tables of src/kafka/protocol from the definitions inside the Kafka jars:
 * `node scripts/generate-messages.ts [JAR_FOLDER]`.
 */
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { kafkaJars, LAST_KAFKA_3, NEWEST_KAFKA } from '../test/support/kafka/jars.ts'
import { messageFiles, readDefinitions } from './messages/message-files.ts'
import { generatedLine } from './messages/table-text.ts'

const protocolFolder = fileURLToPath(new URL('../src/kafka/protocol/', import.meta.url))
const mark = generatedLine('').split(':')[0] ?? ''

const definitions = readDefinitions(process.argv[2] ?? (await kafkaJars(NEWEST_KAFKA)))
const files = messageFiles(definitions, await kafkaJars(LAST_KAFKA_3))
for (const path of readdirSync(protocolFolder, { recursive: true, encoding: 'utf8' })) {
  const isStale =
    path.endsWith('.ts') && !files.has(path) && readFileSync(join(protocolFolder, path), 'utf8').startsWith(mark)
  if (isStale) rmSync(join(protocolFolder, path))
}
for (const [path, text] of files) {
  mkdirSync(dirname(join(protocolFolder, path)), { recursive: true })
  writeFileSync(join(protocolFolder, path), text)
}
console.log(`${files.size} files written`)
