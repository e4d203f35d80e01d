/** Builds commands that an operator can paste into a shell. Names from a cluster can contain any character. */

export const shellWord = (word: string): string =>
  /^[\w:./,=-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`

/** `DESCRIBE_CONFIGS` as `kafka-acls --operation` takes it. */
export const operationWord = (name: string): string =>
  name.toLowerCase().replace(/(?:^|_)(.)/g, (_, letter: string) => letter.toUpperCase())
