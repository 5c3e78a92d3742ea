import type { Schema } from "./schema.ts";

export { quantityValue } from "../../../server/lib/base/quantity.ts";

/** The schema of a field that holds a Kubernetes quantity: `10Gi`, `500m`, or a plain number. */
export const QUANTITY = {
  "x-kubernetes-int-or-string": true,
  maxLength: 32,
  "x-kubernetes-validations": [
    {
      rule: "isQuantity(string(self))",
      message: "must be a quantity such as 500m, 2, 512Mi or 10Gi",
    },
  ],
} as const satisfies Schema;

/** Matches every string that CEL's `isQuantity` accepts, including unusual ones such as `1.`. */
export const QUANTITY_PATTERN = "^[+-]?[0-9]*([.][0-9]*)?([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$";
