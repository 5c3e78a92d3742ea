import type { Schema } from "./schema.ts";

/** The schema of a reference by name to another object in the same namespace. */
export const NAME_REFERENCE = {
  type: "object",
  required: ["name"],
  "x-kubernetes-map-type": "atomic",
  properties: {
    name: {
      type: "string",
      description: "The name of the object, in the same namespace.",
      maxLength: 253,
      "x-kubernetes-validations": [
        {
          rule: "self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')",
          message: "must be the name of an object: lower-case letters, digits, '-' and '.', such as my-store",
        },
      ],
    },
  },
} as const satisfies Schema;

/** Returns the schema of a reference, with a description of the referenced object. */
export function referenceTo<const D extends string>(
  description: D,
): typeof NAME_REFERENCE & { readonly description: D } {
  return { ...NAME_REFERENCE, description };
}
