import type { Schema } from "../../operator/types/schema/schema.ts";
import { linkedType } from "./linked-types.ts";
import { code } from "./markdown.ts";

/** A field of a kind. */
export interface Field {
  readonly kind: string;
  /** The path from the object's root, such as `spec.limits[].prefix`. */
  readonly path: string;
  readonly schema: Schema;
  readonly isRequired: boolean;
}

/** Returns the fields directly inside an object or inside the items of a list. A linked type has none. */
export function childFields({ kind, path, schema }: Field): readonly Field[] {
  if (linkedType(kind, path, schema) !== undefined) return [];
  const { properties = {}, required = [] } = schema.items ?? schema;
  return Object.entries(properties).map(([name, child]) => ({
    kind,
    path: `${path}${schema.items ? "[]" : ""}.${name}`,
    schema: child,
    isRequired: required.includes(name),
  }));
}

/** Returns all fields inside a field. Each is followed by its own fields. */
export function nestedFields(field: Field): readonly Field[] {
  return childFields(field).flatMap((child) => [child, ...nestedFields(child)]);
}

/** Describes a field's type and its allowed values. */
export function typeText({ kind, path, schema }: Field): string {
  const describe = (part: Schema): string => {
    const limit = limitText(part);
    return `${typeName(part)}${limit === undefined ? "" : ` (${limit})`}`;
  };
  const element = schema.items ?? schema.additionalProperties;
  const linked = linkedType(kind, path, schema);
  if (!element) return linked ?? describe(schema);
  const count = limitText(schema);
  const elements = linked ?? describe(element).replaceAll(/\b(object|string|integer)\b/g, "$1s");
  return `${typeName(schema)} of ${count === undefined ? "" : `${count} `}${elements}`;
}

function typeName(schema: Schema): string {
  if (schema.enum) return new Intl.ListFormat("en-GB", { type: "disjunction" }).format(schema.enum.map(code));
  if (schema["x-kubernetes-int-or-string"]) return "integer or string";
  if (schema.format === "date-time") return "time";
  if (schema.additionalProperties) return "map";
  return schema.type === "array" ? "list" : (schema.type ?? "");
}

function limitText(schema: Schema): string | undefined {
  if (schema["x-kubernetes-int-or-string"]) return undefined;
  return (
    rangeText(schema.minimum, schema.maximum, "") ??
    rangeText(schema.minLength, schema.maxLength, " characters") ??
    rangeText(schema.minItems, schema.maxItems ?? schema.maxProperties, "")
  );
}

function rangeText(min: number | undefined, max: number | undefined, unit: string): string | undefined {
  if (max === undefined) return min === undefined ? undefined : `at least ${String(min)}${unit}`;
  return `${min === undefined ? "up" : String(min)} to ${String(max)}${unit}`;
}
