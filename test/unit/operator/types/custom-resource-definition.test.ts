import { readdirSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { CLUSTER_REASONS } from "#/operator/types/cluster/condition-reason.ts";
import { customResourceDefinition, KINDS } from "#/operator/types/custom-resource-definition.ts";
import { EVENT_REASONS } from "#/operator/types/event-reason.ts";
import type { Schema } from "#/operator/types/schema/schema.ts";

interface SchemaField {
  readonly path: string;
  readonly schema: Schema;
}

/** Returns all fields of a schema, recursively. */
function fieldsOf(schema: Schema, path: string): readonly SchemaField[] {
  const inner = [
    ...Object.entries(schema.properties ?? {}).map(([name, field]) => ({ path: `${path}.${name}`, schema: field })),
    ...(schema.items ? [{ path: `${path}[]`, schema: schema.items }] : []),
    ...(schema.additionalProperties ? [{ path: `${path}{}`, schema: schema.additionalProperties }] : []),
  ];
  return inner.flatMap((field) => [field, ...fieldsOf(field.schema, field.path)]);
}

const FIELDS = KINDS.flatMap(({ kind, schema }) => fieldsOf(schema, kind));
const pathsOf = (fields: readonly SchemaField[]): readonly string[] => fields.map(({ path }) => path);

test("crds/ has exactly one file for each kind", () => {
  expect(readdirSync("crds").toSorted()).toEqual(KINDS.map(({ plural }) => `kvorum.io_${plural}.yaml`).toSorted());
});

describe("the fields of the CRDs", () => {
  test("every field has a description that is a sentence", () => {
    const named = FIELDS.filter(({ path }) => !path.endsWith("[]") && !path.endsWith("{}"));
    expect(pathsOf(named.filter(({ schema }) => !/^[A-Z].*\.$/.test(schema.description ?? "")))).toEqual([]);
    expect(named.length).toBeGreaterThan(100);
  });

  test("no spec field has an enum value that YAML would not parse as a string", () => {
    const values = FIELDS.flatMap(({ path, schema }) => (path.includes(".spec.") ? (schema.enum ?? []) : []));
    expect(values.filter((value) => /^(y|n|yes|no|on|off|true|false|null|~|[-+.0-9]+)$/i.test(value))).toEqual([]);
  });

  test("every string, list and map has a size limit, because the API server rejects rules over unbounded fields as too expensive", () => {
    const strings = FIELDS.filter(
      ({ schema }) => schema.type === "string" && !schema.enum && schema.format !== "date-time",
    );
    expect(pathsOf(strings.filter(({ schema }) => schema.maxLength === undefined))).toEqual([]);
    const lists = FIELDS.filter(({ schema }) => schema.type === "array");
    expect(pathsOf(lists.filter(({ schema }) => schema.maxItems === undefined))).toEqual([]);
    const maps = FIELDS.filter(({ schema }) => schema.additionalProperties !== undefined);
    expect(pathsOf(maps.filter(({ schema }) => schema.maxProperties === undefined))).toEqual([]);
  });

  test("every field has a camelCase name, and enum values are in CamelCase unless they are versions", () => {
    const names = FIELDS.map(({ path }) => path.split(".").at(-1) ?? "").map((name) => name.replace(/[[\]{}]/g, ""));
    expect(names.filter((name) => !/^[a-z][a-zA-Z0-9]*$/.test(name))).toEqual([]);
    const choices = FIELDS.flatMap(({ schema }) => schema.enum ?? []);
    expect(choices.filter((choice) => !/^([A-Z][A-Za-z]*|v\d+\.\d+)$/.test(choice))).toEqual([]);
  });

  test("every list declares its list type", () => {
    const lists = FIELDS.filter(({ schema }) => schema.type === "array");
    expect(pathsOf(lists.filter(({ schema }) => schema["x-kubernetes-list-type"] === undefined))).toEqual([]);
  });

  test("every validation rule has a one-line message", () => {
    const rules = FIELDS.flatMap(({ schema }) => schema["x-kubernetes-validations"] ?? []);
    expect(rules.length).toBeGreaterThan(40);
    expect(rules.filter(({ message }) => message.includes("\n") || message.length < 15)).toEqual([]);
  });
});

test("an object's default value includes the defaults of its nested fields", () => {
  const definitions = JSON.parse(JSON.stringify(KINDS.map(customResourceDefinition))) as readonly {
    readonly spec: { readonly versions: readonly { readonly schema: { readonly openAPIV3Schema: Schema } }[] };
  }[];
  const spec = definitions[0]?.spec.versions[0]?.schema.openAPIV3Schema.properties?.["spec"];
  expect(spec?.properties?.["server"]?.default).toEqual({ heartbeatInterval: "100ms", electionTimeout: "1s" });
});

test("reasons are in CamelCase and have a description", () => {
  const reasons = [...Object.keys(EVENT_REASONS), ...Object.keys(CLUSTER_REASONS)];
  expect(reasons.filter((reason) => !/^[A-Z][A-Za-z]+$/.test(reason))).toEqual([]);
  const meanings = [...Object.values(EVENT_REASONS).map(({ meaning }) => meaning), ...Object.values(CLUSTER_REASONS)];
  expect(meanings.filter((meaning) => meaning.length < 10)).toEqual([]);
});
