/**
 * The differential test in joined mode. The source is Kafka 3.9.2, whose producers keep their epoch between
 * transactions. The node keeps only a tail.
 */
process.env['LOCKSTEP_SOURCE_VERSION'] ??= '3.9.2'
process.env['LOCKSTEP_DESTINATION_VERSION'] ??= '4.3.1'
process.env['LOCKSTEP_LOCAL_BYTES'] ??= '2048'
process.env['LOCKSTEP_SEED'] ??= '101'
process.env['LOCKSTEP_ROUNDS'] ??= '20'
await import('../mirroring/differential.suite.ts')
