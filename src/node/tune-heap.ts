/** Sets V8's garbage collector up for a node, whose objects live either for one round or for a long time. */
import { setFlagsFromString } from 'node:v8'

export function tuneHeap(): void {
  // After one backlog, V8 would allocate the objects of every later round in its old generation.
  setFlagsFromString('--no-allocation-site-pretenuring')
  // By default, that generation grows to four times its live size before it is collected.
  setFlagsFromString('--heap-growing-percent=50')
  // The young generation grows to 128 MiB. Collected when a quarter is full, it leaves most of that untouched.
  setFlagsFromString('--minor-gc-task-trigger=25')
}
