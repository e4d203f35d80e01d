/** The controller validates no topic whose name is taken, so a replacement is validated under this one. */
export const VALIDATION_TOPIC = '__lockstep_validation'
