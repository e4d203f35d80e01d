/** Sets V8 up for a node, which runs for months, and whose objects live either for one round or for a long time. */
import { PerformanceObserver } from 'node:perf_hooks'
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8'

const COLLECTOR = [
  // After one backlog, V8 would allocate the objects of every later round in its old generation.
  '--no-allocation-site-pretenuring',
  // By default, that generation grows to four times its live size before it is collected.
  '--heap-growing-percent=50',
  // So little survives a round that waking other threads costs more than they save.
  '--no-parallel-scavenge',
]

/** The data path is a deep chain of small functions. */
const INLINING = ['--max-inlined-bytecode-size=900', '--max-inlined-bytecode-size-cumulative=2500']

/** TurboFan takes tens of milliseconds for a function, and saves about a microsecond for each call. */
const LATE_TURBOFAN = '--invocation-count-for-turbofan=30000'

/** With a distant source, some code runs only 20 times a second. By default, it would be optimized after many minutes. */
const EARLY_OPTIMIZATION = [
  '--invocation-count-for-maglev=40',
  '--invocation-count-for-maglev-with-delay=60',
  '--minimum-invocations-after-ic-update=50',
]
/** The code of the start does not run again. */
const START_MS = 20_000

/** The young generation stops growing soon after it has this size. A larger one makes no round cheaper. */
const YOUNG_BYTES_MAX = 32 * 1024 * 1024

export function tuneV8(): void {
  setFlags([...COLLECTOR, ...INLINING, LATE_TURBOFAN])
  setTimeout(setFlags, START_MS, EARLY_OPTIMIZATION).unref()
  limitYoungGeneration()
  // Node defines these with getters, which optimized code must call for every use.
  for (const name of ['Buffer', 'performance', 'process'] as const)
    Object.defineProperty(globalThis, name, { value: globalThis[name], writable: true })
}

/** V8 takes a size limit only from the command line. It reads the factor of growth whenever it grows. */
function limitYoungGeneration(): void {
  let factor = 2
  const check = (): void => {
    const bytes = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space')?.space_size ?? 0
    const wanted = bytes >= YOUNG_BYTES_MAX ? 1 : 2
    if (wanted !== factor) setFlags([`--semi-space-growth-factor=${wanted}`])
    factor = wanted
  }
  check()
  new PerformanceObserver(check).observe({ type: 'gc' })
}

function setFlags(flags: readonly string[]): void {
  for (const flag of flags) setFlagsFromString(flag)
}
