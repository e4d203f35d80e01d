/** A value of a YAML or JSON document with its place. It records what was read, so that the rest can be reported. */
import type { Place, Setting } from './flow.ts'

type Path = readonly string[]

export interface ParsedDocument {
  /** Strings, nulls, arrays and objects. */
  readonly content: unknown
  lineOf(path: Path): number
}

export class DocumentNode {
  readonly place: Place
  readonly #content: unknown
  readonly #path: Path
  readonly #document: ParsedDocument
  readonly #children = new Map<string, DocumentNode>()
  #isRead = false

  constructor(file: string, document: ParsedDocument, path: Path = [], content: unknown = document.content) {
    this.place = { file, line: document.lineOf(path) }
    this.#content = content
    this.#path = path
    this.#document = document
  }

  get key(): string {
    return this.#path.at(-1) ?? ''
  }

  get isList(): boolean {
    return Array.isArray(this.#content)
  }

  at(key: string): DocumentNode | undefined {
    const content = this.#content
    if (typeof content !== 'object' || content === null || !Object.hasOwn(content, key)) return undefined
    const value = (content as Record<string, unknown>)[key]
    if (value === null) return undefined
    const child =
      this.#children.get(key) ?? new DocumentNode(this.place.file, this.#document, [...this.#path, key], value)
    this.#children.set(key, child)
    return child
  }

  children(): DocumentNode[] {
    return typeof this.#content === 'object' ? Object.keys(this.#content ?? {}).flatMap(key => this.at(key) ?? []) : []
  }

  /** The text of a child. A list is joined with commas. */
  text(key: string): string | undefined {
    return this.at(key)?.setting().value
  }

  /** Marks this value as read, with everything in it. */
  setting(value?: string): Setting {
    this.#isRead = true
    const content = this.#content
    const text = typeof content === 'string' || Array.isArray(content) ? String(content) : ''
    return { ...this.place, name: this.key, key: this.key, value: value ?? text.trim() }
  }

  /** The outermost values that were never looked at. */
  unread(): Setting[] {
    if (this.#isRead) return []
    if (this.#children.size === 0 && this.#path.length > 0 && !this.isEmpty)
      return [
        {
          ...this.place,
          name: this.#path
            .filter(key => !/^\d+$/.test(key))
            .slice(-2)
            .join('.'),
          key: this.key,
          value: '',
        },
      ]
    return this.children().flatMap(child => child.unread())
  }

  get isEmpty(): boolean {
    return typeof this.#content === 'object' && Object.keys(this.#content ?? {}).length === 0
  }
}
