// Preloaded into a node that runs with `--expose-gc`. On SIGUSR2, it collects garbage and writes the process's memory
// usage to a file in `LOCKSTEP_PROBE_FOLDER`, which is named after the process id.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { isMainThread } from 'node:worker_threads'

if (isMainThread)
  process.on('SIGUSR2', async () => {
    globalThis.gc?.()
    // Buffers are released in the background, and are counted until the next collection.
    await delay(200)
    globalThis.gc?.()
    const file = join(process.env['LOCKSTEP_PROBE_FOLDER'] ?? '.', `${process.pid}.json`)
    writeFileSync(file, JSON.stringify(process.memoryUsage()))
  })
