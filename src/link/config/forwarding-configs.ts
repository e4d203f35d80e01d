/** Reads whether a link forwards Produce requests from its stored properties. */

export const FORWARDING_KEY = 'mirror.produce.forwarding.enable'
export const RETRY_WINDOW_KEY = 'mirror.produce.forwarding.retry.window.ms'

/** Takes `LinkRecord.configs` or `LinkConfigs.overrides`. */
export const forwardsProduce = (properties: ReadonlyMap<string, string> | undefined): boolean =>
  properties?.get(FORWARDING_KEY) === 'true'
