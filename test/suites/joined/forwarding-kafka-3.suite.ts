/** forwarding.suite.ts with Apache Kafka 3.9.2 as the destination. */
process.env['LOCKSTEP_DESTINATION_VERSION'] = '3.9.2'
await import('./forwarding.suite.ts')
