/** Consistency sets: every cut of the finder and of the engine must look like a crash of the source. */
import { testHistories } from '../../support/simulation/histories.ts'

testHistories('applications that restart at a cut count every input exactly once', 'simulate:cuts', {
  count: 15,
  // Seed 6 tears a cut that the source has compacted, and seed 27 aborts the last transaction of a producer id.
  kept: [6, 27],
  exercises: [
    'cuts that commit an open transaction',
    'results of kind blocked',
    'results of kind incomplete',
    'stored cuts',
    'consistent failovers',
    'exports',
    'fallbacks',
    'kills during a failover',
    'cuts after an old producer or a power loss',
    'wrong failovers without a set',
  ],
})
