/** The checkboxes with which the operator names losses in the dialog of an action or a cutover. */
import { warningRowOf } from '../../core/vocabulary/warning-codes.ts'

interface LossChoiceProps {
  /** The losses that the last dry run has found. It no longer finds all of those that are accepted. */
  readonly found: readonly string[]
  readonly accepted: readonly string[]
  readonly choose: (accepted: readonly string[]) => void
}

export function LossChoice({ found, accepted, choose }: LossChoiceProps) {
  const toggle = (code: string) =>
    choose(accepted.includes(code) ? accepted.filter(other => other !== code) : [...accepted, code])
  return [...new Set([...accepted, ...found])].sort().map(code => (
    <label key={code} class="check">
      <input type="checkbox" checked={accepted.includes(code)} onClick={() => toggle(code)} />
      Accept this loss ({code}): {warningRowOf(code)?.meaning}
    </label>
  ))
}
