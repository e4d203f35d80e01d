/** A store is damaged or unsupported, or its password is wrong. The message follows the name of the property. */
export class KeyStoreError extends Error {
  constructor(message: string, options?: ErrorOptions) {
    super(message, options)
    this.name = 'KeyStoreError'
  }
}
