/** Downloads the dependencies of a POM in this folder, once for each content of the POM. */
import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { cached } from '../cache.ts'

/** Returns a folder that is valid as Connect's `plugin.path`: the jars are in its subfolder `name`. */
export async function mavenJars(name: 'flink' | 'debezium'): Promise<string> {
  const pom = join(import.meta.dirname, `${name}.xml`)
  const digest = createHash('sha256')
    .update(await readFile(pom))
    .digest('hex')
  const download = async (folder: string): Promise<void> => {
    const goal = ['dependency:copy-dependencies', `-DoutputDirectory=${join(folder, name)}`]
    await promisify(execFile)('mvn', ['-q', '-B', '-f', pom, ...goal], { timeout: 280_000, maxBuffer: 16 << 20 })
  }
  return await cached(`applications/${name}-${digest.slice(0, 16)}`, download, { lock: 'maven' })
}
