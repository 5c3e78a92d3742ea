import type { Schema } from "./schema/schema.ts";

/** The API group of every kind. */
export const GROUP = "kvorum.io";

/** The version of every kind. */
export const VERSION = "v1alpha1";

/** `apiVersion` of every object. */
export const API_VERSION = `${GROUP}/${VERSION}` as const;

/** One column of `kubectl get`. */
export interface Column {
  readonly name: string;
  readonly type: "string" | "integer" | "date";
  readonly jsonPath: string;
  readonly description: string;
  /** A column with priority 0 is always shown, and one with priority 1 only with `-o wide`. */
  readonly priority?: 0 | 1;
}

/** The information from which a kind's CustomResourceDefinition is generated. */
export interface KindDefinition {
  readonly kind: string;
  readonly plural: string;
  readonly singular: string;
  readonly shortNames: readonly string[];
  readonly schema: Schema;
  readonly columns: readonly Column[];
  /** The paths of the scale subresource. Set if the kind supports `kubectl scale`. */
  readonly scale?: {
    readonly specReplicasPath: string;
    readonly statusReplicasPath: string;
    readonly labelSelectorPath: string;
  };
}

/** The Age column, which every kind has. */
export const AGE_COLUMN: Column = {
  name: "Age",
  type: "date",
  jsonPath: ".metadata.creationTimestamp",
  description: "Time since the object was created.",
};

/** Returns a column that shows the status of a condition. */
export function conditionColumn(type: string, description: string): Column {
  return { name: type, type: "string", jsonPath: `.status.conditions[?(@.type=="${type}")].status`, description };
}
