import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { ETCD_CLUSTER_SPEC } from "#/operator/types/cluster/etcd-cluster-spec.ts";
import { KINDS } from "#/operator/types/custom-resource-definition.ts";
import { ETCD_RESTORE_SPEC } from "#/operator/types/restore/etcd-restore.ts";
import type { Schema } from "#/operator/types/schema/schema.ts";
import { FIELD_RIGHTS } from "./field-rights.ts";

const TEMPLATE = ETCD_RESTORE_SPEC.properties.template;

/** Returns the path of every field that holds a value, whatever its name and its type. */
function fieldsOf(schema: Schema, path: readonly string[] = []): readonly string[] {
  const inner = schema.items ?? schema.additionalProperties;
  if (inner) return fieldsOf(inner, path);
  if (!schema.properties || schema === TEMPLATE) return [path.join(".")];
  return Object.entries(schema.properties).flatMap(([name, field]) => fieldsOf(field, [...path, name]));
}

function expand(pattern: string): readonly string[] {
  const [group, choices = ""] = /\{([^{}]*)\}/.exec(pattern) ?? [];
  if (group === undefined) return [pattern];
  return [...new Set(choices.split(",").flatMap((choice) => expand(pattern.replace(group, choice))))];
}

test.each(KINDS)("each field of $kind has exactly one row, which says what it gives", ({ kind, schema }) => {
  const { rows, plain } = FIELD_RIGHTS[kind];
  const listed = [...rows.map(([fields]) => fields), ...plain].flatMap(expand);
  expect(listed.toSorted()).toEqual(fieldsOf(schema.properties.spec).toSorted());
});

test("a restore's template has only fields of an EtcdCluster", () => {
  expect(fieldsOf(ETCD_CLUSTER_SPEC)).toEqual(expect.arrayContaining(fieldsOf({ ...TEMPLATE })));
});

test("SECURITY.md says what the right to write each kind amounts to", () => {
  const [section] = readFileSync("SECURITY.md", "utf8").split("\n## Rights in Kubernetes\n")[1].split("\n## ");
  const kinds = [...section.matchAll(/^\| (Etcd[^|]*?) +\|/gm)].flatMap(([, cell]) => cell.split(", "));
  expect(kinds.toSorted()).toEqual(KINDS.map(({ kind }) => kind).toSorted());
});
