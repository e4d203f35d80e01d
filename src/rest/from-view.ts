/** Builds a response from its schema and an engine's view, whose fields have the same names in camel case. */
import type { Static, TSchema } from 'typebox'

type CamelCase<Name> = Name extends `${infer Head}_${infer Tail}` ? `${Head}${Capitalize<CamelCase<Tail>>}` : Name

/** What a view must have for a response of type `T`. A field may be undefined if it is optional or nullable there. */
export type ViewOf<T> = T extends string | number | boolean | null | undefined
  ? T
  : T extends readonly (infer Item)[]
    ? readonly ViewOf<Item>[]
    : { readonly [Name in keyof T as CamelCase<Name>]: ViewOf<T[Name]> | Unknown<T[Name]> }

type Unknown<T> = null extends T ? undefined : undefined extends T ? undefined : never

interface Shape {
  readonly properties?: Readonly<Record<string, Shape>>
  readonly required?: readonly string[]
  readonly items?: Shape
  readonly anyOf?: readonly Shape[]
}

type Copy = (value: unknown) => unknown

const copies = new WeakMap<Shape, Copy>()

/** Only the schema's fields are copied. An undefined one is left out if it is optional, and null otherwise. */
export function fromView<Schema extends TSchema>(schema: Schema, view: ViewOf<Static<Schema>>): Static<Schema> {
  const copy = copies.get(schema) ?? copyOf(schema)
  copies.set(schema, copy)
  return copy(view) as Static<Schema>
}

function copyOf({ properties, required = [], items, anyOf }: Shape): Copy {
  const nullable = anyOf?.[0] && copyOf(anyOf[0])
  if (nullable) return value => (value === null ? null : nullable(value))
  const item = items && copyOf(items)
  if (item) return value => (value as unknown[]).map(each => item(each))
  if (!properties) return value => value
  const fields = Object.entries(properties).map(([name, shape]) => ({
    name,
    key: name.replace(/_(.)/g, (_, letter: string) => letter.toUpperCase()),
    copy: copyOf(shape),
    isRequired: required.includes(name),
  }))
  return view => {
    const data: Record<string, unknown> = {}
    for (const { name, key, copy, isRequired } of fields) {
      const value = (view as Record<string, unknown>)[key]
      if (value !== undefined) data[name] = copy(value)
      else if (isRequired) data[name] = null
    }
    return data
  }
}

/** The fields that every resource has. */
export const resource = <Kind extends string>(kind: Kind, self: string) => ({
  kind,
  metadata: { self, resourceName: null },
})
