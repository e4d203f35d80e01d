/** The swarm in joined mode. */
process.env['LOCKSTEP_MODE'] = 'joined'
await import('../mirroring/swarm.suite.ts')
