/** The demo cannot continue. The message is printed, and the exit code is 1. */
export class DemoError extends Error {
  override readonly name = 'DemoError'
}
