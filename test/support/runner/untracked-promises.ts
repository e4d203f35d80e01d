/**
 * Preloaded into the processes of the unit tests and simulators. Node's test runner tracks every promise, to name the
 * test that an unhandled rejection came from, which takes a third of their time. Such a rejection still fails the run.
 */
import asyncHooks from 'node:async_hooks'

const { createHook } = asyncHooks
asyncHooks.createHook = options => createHook({ ...options, trackPromises: false })
