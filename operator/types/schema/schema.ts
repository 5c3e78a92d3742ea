/**
 * The subset of OpenAPI v3 that a CustomResourceDefinition may use (a "structural schema"). Every kind is defined once,
 * as a constant of this type. Both the TypeScript types and the YAML under `crds/` are derived from that constant, so
 * they cannot diverge.
 */
export interface Schema {
  readonly type?: "object" | "array" | "string" | "integer" | "number" | "boolean";
  /** The text that `kubectl explain` shows. */
  readonly description?: string;
  readonly default?: unknown;
  readonly enum?: readonly string[];
  readonly format?: "int32" | "int64" | "date-time";
  readonly pattern?: string;
  readonly minLength?: number;
  readonly maxLength?: number;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly minItems?: number;
  readonly maxItems?: number;
  readonly maxProperties?: number;
  readonly properties?: { readonly [name: string]: Schema };
  readonly required?: readonly string[];
  readonly additionalProperties?: Schema;
  readonly items?: Schema;
  readonly "x-kubernetes-int-or-string"?: true;
  readonly "x-kubernetes-list-type"?: "atomic" | "map" | "set";
  readonly "x-kubernetes-list-map-keys"?: readonly string[];
  readonly "x-kubernetes-map-type"?: "atomic" | "granular";
  readonly "x-kubernetes-validations"?: readonly Rule[];
}

/** A CEL validation rule that the API server checks, and the error message for a violation. */
export interface Rule {
  readonly rule: string;
  readonly message: string;
  /**
   * A CEL expression that builds a more specific message, which includes the rejected value. `message` is the fallback.
   */
  readonly messageExpression?: string;
  readonly fieldPath?: string;
}

/** The type of an object as the API server returns it. Fields that have a default are always present. */
export type FromSchema<S> = ValueOf<S, "stored">;

/** The type of an object as a user writes it. Fields that have a default are optional. */
export type InputOf<S> = ValueOf<S, "written">;

type Variant = "stored" | "written";

type ValueOf<S, V extends Variant> = S extends { readonly "x-kubernetes-int-or-string": true }
  ? number | string
  : S extends { readonly enum: readonly (infer Member)[] }
    ? Member
    : S extends { readonly type: "string" }
      ? string
      : S extends { readonly type: "integer" | "number" }
        ? number
        : S extends { readonly type: "boolean" }
          ? boolean
          : S extends { readonly type: "array"; readonly items: infer Item }
            ? readonly ValueOf<Item, V>[]
            : S extends { readonly properties: infer Properties }
              ? ObjectOf<Properties, RequiredKeys<S> | DefaultedKeys<Properties, V>, V>
              : S extends { readonly additionalProperties: infer Value }
                ? { readonly [key: string]: ValueOf<Value, V> }
                : never;

type RequiredKeys<S> = S extends { readonly required: readonly (infer Name)[] } ? Name : never;

type DefaultedKeys<Properties, V extends Variant> = V extends "stored"
  ? {
      [Name in keyof Properties]: Properties[Name] extends { readonly default: unknown } ? Name : never;
    }[keyof Properties]
  : never;

/** One flat object type, so that editors and errors show fields instead of an intersection. */
type ObjectOf<Properties, PresentKeys, V extends Variant> = Flat<
  { readonly [Name in keyof Properties as Name extends PresentKeys ? Name : never]: ValueOf<Properties[Name], V> } & {
    readonly [Name in keyof Properties as Name extends PresentKeys ? never : Name]?: ValueOf<Properties[Name], V>;
  }
>;

type Flat<T> = { [Name in keyof T]: T[Name] };
