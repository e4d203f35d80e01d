/** client-differential.suite.ts once more, with other histories and Apache Kafka 3.9.2 as the destination. */
process.env['LOCKSTEP_DESTINATION_VERSION'] = '3.9.2'
process.env['LOCKSTEP_SEED'] ??= '101'
await import('./client-differential.suite.ts')
