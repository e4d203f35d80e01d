/** Formats data as YAML that readers of YAML 1.1 (PyYAML, go-yaml) and 1.2 all read alike. */
import { Document, isMap, visit, type YAMLMap } from 'yaml'

/** Booleans, null, and the merge and value keys of YAML 1.1. */
const KEYWORD = /^(y|n|yes|no|on|off|true|false|null|~|<<|=|[-+]?\.(inf|nan))$/i
/** A superset of the numbers and timestamps of every reader: 0b1, 0X1F, 1_000, 1:30, 1e3, 2024-3-1 10:00:00 Z. */
const NUMBER_OR_TIME = /^[-+._\d][-+._:, \da-fxotz]*$/i
/** Readers refuse these, take them for line breaks, or hide them. The library writes them unescaped. */
const INVISIBLE = /[\u007f-\u00a0\u2028\u2029\ufffe\uffff\p{Cf}]/gu

interface YamlOptions {
  readonly lineWidth?: number
  /** Precedes the data. */
  readonly comment?: string
  /** Selects the mappings that are written as `{key: value}`. */
  readonly isInline?: (mapping: YAMLMap) => boolean
}

export function formatYaml(data: unknown, { comment, isInline, ...options }: YamlOptions = {}): string {
  const document = new Document(data)
  document.commentBefore = comment?.replace(/^/gm, ' ') ?? null
  visit(document, {
    Map(_key, mapping) {
      if (isInline?.(mapping)) mapping.flow = true
    },
    Scalar(_key, scalar, path) {
      if (typeof scalar.value !== 'string') return
      if (needsQuotes(scalar.value)) scalar.type = 'QUOTE_DOUBLE'
      // Inside braces, readers of YAML 1.1 may end an unquoted value at these.
      else if (/[?:]/.test(scalar.value) && path.some(node => isMap(node) && node.flow)) scalar.type = 'QUOTE_SINGLE'
    },
  })
  return document.toString({ ...options, flowCollectionPadding: false }).replace(INVISIBLE, escaped)
}

const needsQuotes = (text: string): boolean =>
  KEYWORD.test(text) || NUMBER_OR_TIME.test(text) || /\t|^\s|\n\s*\n/.test(text) || text.search(INVISIBLE) >= 0

function escaped(char: string): string {
  const hex = (char.codePointAt(0) ?? 0).toString(16)
  return hex.length > 4 ? `\\U${hex.padStart(8, '0')}` : `\\u${hex.padStart(4, '0')}`
}
