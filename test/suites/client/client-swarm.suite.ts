/** The swarm in client mode. */
process.env['LOCKSTEP_MODE'] = 'client'
await import('../mirroring/swarm.suite.ts')
