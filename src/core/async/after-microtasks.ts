/** Calls `task` in this turn of the event loop, after all promise chains that can run now, however long they are. */
export function afterMicrotasks(task: (value?: undefined) => void): void {
  queueMicrotask(() => process.nextTick(task))
}
