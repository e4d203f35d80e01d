/** The native codecs turn off V8's background sweeper, which can crash the process when a thread ends. */
import { deepEqual } from 'node:assert/strict'
import { syncBuiltinESMExports } from 'node:module'
import { test } from 'node:test'
import v8 from 'node:v8'

// The crash is a race that about one thread in fifty loses, and V8 cannot report the value of a flag.
test('Snappy and LZ4 stop the concurrent sweeping of array buffers once, and the other codecs do not', async t => {
  const { mock } = t.mock.method(v8, 'setFlagsFromString')
  syncBuiltinESMExports()
  t.after(() => {
    mock.restore()
    syncBuiltinESMExports()
  })
  const stop = ['--no-concurrent-array-buffer-sweeping']
  for (const [codec, expected] of Object.entries({ snappy: stop, lz4: stop, gzip: [], zstd: [] })) {
    const { compress, decompress } = await import(`./codecs.ts?${codec}`)
    mock.resetCalls()
    decompress(codec, compress(codec, Buffer.from('a')), 1)
    deepEqual(
      mock.calls.flatMap(call => call.arguments),
      expected,
      codec,
    )
  }
})
