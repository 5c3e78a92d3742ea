import type { FromSchema, InputOf, Schema } from "./schema.ts";

/**
 * Applies a schema's defaults as the API server does: a missing field gets its default, and then its nested fields get
 * theirs. Use it for objects that never passed through an API server, such as templates and objects in tests or
 * simulations.
 */
export function withDefaults<const S extends Schema>(schema: S, value: InputOf<S>): FromSchema<S> {
  return fillDefaults(schema, value) as FromSchema<S>;
}

/** Applies defaults like `withDefaults`, but to an untyped value. */
export function fillDefaults(schema: Schema, value: unknown): unknown {
  if (Array.isArray(value)) return schema.items ? value.map((item) => fillDefaults(schema.items ?? {}, item)) : value;
  if (typeof value !== "object" || value === null) return value;
  const input = value as { readonly [name: string]: unknown };
  const result: { [name: string]: unknown } = { ...input };
  for (const [name, property] of Object.entries(schema.properties ?? {})) {
    const fieldValue = input[name] ?? property.default;
    if (fieldValue !== undefined) result[name] = fillDefaults(property, fieldValue);
  }
  if (schema.additionalProperties) {
    for (const [key, item] of Object.entries(input)) result[key] = fillDefaults(schema.additionalProperties, item);
  }
  return result;
}
