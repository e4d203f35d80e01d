/** Waits on an AbortSignal that thousands of calls share. `addEventListener` takes time linear in their number. */

class AbortActions extends Set<() => void> {
  handleEvent(): void {
    for (const action of this) action()
  }
}

const actionsBySignal = new WeakMap<AbortSignal, AbortActions>()

/** Runs `action` when `signal` aborts, or at once if it has. Returns the function that cancels this. */
export function onAbort(signal: AbortSignal | undefined, action: () => void): () => void {
  if (signal?.aborted) action()
  if (!signal || signal.aborted) return () => {}
  const actions = actionsBySignal.get(signal) ?? new AbortActions()
  if (actions.size === 0) {
    actionsBySignal.set(signal, actions)
    signal.addEventListener('abort', actions)
  }
  actions.add(action)
  return () => {
    actions.delete(action)
    if (actions.size === 0) signal.removeEventListener('abort', actions)
  }
}

/** Rejects with the signal's reason as soon as it aborts. The work itself is not interrupted. */
export function abortable<T>(work: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (!signal) return work
  return new Promise((resolve, reject) => {
    work.then(resolve, reject).then(onAbort(signal, () => reject(signal.reason)))
  })
}
