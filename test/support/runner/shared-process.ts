/** Runs the test files of its arguments in this one process, so that they load the product once. */
import { run } from 'node:test'
import { spec } from 'node:test/reporters'
import { pathToFileURL } from 'node:url'

const [timeoutMs, ...files] = process.argv.slice(2)

run({ files, isolation: 'none', timeout: Number(timeoutMs) })
  .on('test:summary', ({ success }) => {
    // An uncaught error that belongs to no running test is in no count.
    if (!success) process.exitCode = 1
    // Node drops the error of a file that throws after its first test. A second import throws that error again.
    for (const file of files)
      import(pathToFileURL(file).href).catch(error => {
        console.error(`${file} did not load:`, error)
        process.exitCode = 1
      })
  })
  .compose(spec)
  .pipe(process.stdout)
