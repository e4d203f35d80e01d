/** Runs the suite in the file of its argument. */
import { access } from 'node:fs'
import { pathToFileURL } from 'node:url'

const [file = ''] = process.argv.slice(2)

// A file request can stay queued while all of libuv's threads sleep, until the next request wakes one. glibc before 2.41
// can lose the signal of a condition variable (its bug 25847). A suite that awaits only that request would hang.
setInterval(() => access('/', () => {}), 5000).unref()

/** The process exits when the declared tests have ended, even if the file would declare more after an `await`. */
function failUnfinished(): void {
  console.error(`${file} did not load to its end.`)
  process.exitCode = 1
}

process.on('exit', failUnfinished)
await import(pathToFileURL(file).href)
process.off('exit', failUnfinished)
