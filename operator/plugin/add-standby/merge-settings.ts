import { isSame } from "../../kube/merge-patch.ts";
import { ETCD_CLUSTER_SPEC, type EtcdClusterSpec } from "../../types/cluster/etcd-cluster-spec.ts";
import { SHARED_SETTINGS } from "../../types/cluster/shared-settings.ts";
import { fillDefaults } from "../../types/schema/schema-defaults.ts";
import type { Schema } from "../../types/schema/schema.ts";

/** The inputs of a three-way merge. A setting is named by its path, followed by the key of a list's entry: `env TZ`. */
export interface Versions {
  /** The settings that the last run copied. */
  readonly last: unknown;
  readonly wanted: unknown;
  readonly current: unknown;
}

/** A standby's spec with the primary's changes. */
export interface MergedSettings {
  readonly spec: EtcdClusterSpec;
  readonly changed: readonly string[];
  /** The settings that the standby's site has changed, and that differ from the primary's. */
  readonly own: readonly string[];
}

/** Gives a standby the shared settings, and each other one that its site has not changed. Those in `fixed` stay. */
export function mergeSettings(versions: Versions, fixed: readonly string[]): MergedSettings {
  const [changed, own]: [string[], string[]] = [[], []];
  const choose = (field: string, { last, wanted, current }: Versions): unknown => {
    if (fixed.includes(field) || isSame(wanted, current)) return current;
    const isOwn = !SHARED_SETTINGS.some((shared) => shared === field) && !isSame(last, current);
    (isOwn ? own : changed).push(field);
    return isOwn ? current : wanted;
  };
  const spec = combine(ETCD_CLUSTER_SPEC, "", versions, { whole: [...fixed, ...SHARED_SETTINGS], choose });
  return { spec: spec as EtcdClusterSpec, changed, own };
}

/** Removes these settings from a spec. The result lacks their defaults. */
export function withoutSettings(spec: object, fields: readonly string[]): object {
  const choose = (field: string, { current }: Versions): unknown => (fields.includes(field) ? undefined : current);
  const versions = { last: undefined, wanted: undefined, current: spec };
  return combine(ETCD_CLUSTER_SPEC, "", versions, { whole: fields, choose }) as object;
}

/**
 * Returns a line with the value of each setting that differs from `current`, or from its default. The author of one
 * cluster chooses the values, and an administrator runs them elsewhere, so no character may hide another on a terminal.
 */
export function settingLines(spec: object, current: object = {}): readonly string[] {
  const lines: string[] = [];
  const choose = (field: string, versions: Versions): undefined => {
    if (field !== "partner" && !isSame(versions.wanted, versions.current))
      lines.push(
        `  ${field}: ${versions.wanted === undefined ? "unset" : JSON.stringify(versions.wanted, sortedKeys)}`,
      );
  };
  const [wanted, before] = [spec, current].map((value) => fillDefaults(ETCD_CLUSTER_SPEC, value));
  combine(ETCD_CLUSTER_SPEC, "", { last: undefined, wanted, current: before }, { whole: ["partner"], choose });
  return lines.map((line) => line.replaceAll(/[^ -~]/g, escape));
}

const escape = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;

/** The API server sorts the keys of a spec, which must not count as a change. */
export function sortedKeys(_key: string, value: unknown): unknown {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1)));
}

interface Rules {
  /** The settings that are not divided into their parts. */
  readonly whole: readonly string[];
  readonly choose: (field: string, versions: Versions) => unknown;
}

/** Builds a value from the choice for each of its settings. A part that is left without a setting disappears. */
function combine(schema: Schema, field: string, versions: Versions, rules: Rules): unknown {
  const [listKey] = schema["x-kubernetes-list-map-keys"] ?? [];
  const all = [versions.last, versions.wanted, versions.current];
  // An empty list can mean something else than an absent one.
  const isKeyedList = listKey !== undefined && !all.some((value) => isSame(value, []));
  const isDivisible = schema.type === "object" && !schema.required && schema["x-kubernetes-map-type"] !== "atomic";
  if (rules.whole.includes(field) || !(isKeyedList || isDivisible)) return rules.choose(field, versions);
  const [last, wanted, current] = all.map((value) => partsOf(value, listKey));
  const parts = mergedKeys([...(current?.keys() ?? [])], [...(wanted?.keys() ?? [])]).flatMap((key) => {
    const inner = { last: last?.get(key), wanted: wanted?.get(key), current: current?.get(key) };
    const name = isKeyedList ? `${field} ${key}` : `${field}${field && "."}${key}`;
    const value = combine(schema.properties?.[key] ?? {}, name, inner, rules);
    return value === undefined ? [] : [[key, value] as const];
  });
  if (parts.length === 0) return isSame(versions.current, {}) ? {} : undefined;
  return isKeyedList ? parts.map(([, value]) => value) : Object.fromEntries(parts);
}

/** Keeps the current order, and puts a new key after its predecessor, because a variable may refer to an earlier one. */
function mergedKeys(current: readonly string[], wanted: readonly string[]): readonly string[] {
  return wanted.reduce(
    (keys, key, index) =>
      keys.includes(key) ? keys : keys.toSpliced(keys.indexOf(wanted[index - 1] ?? "") + 1, 0, key),
    current,
  );
}

function partsOf(value: unknown, listKey: string | undefined): ReadonlyMap<string, unknown> {
  if (listKey === undefined || !Array.isArray(value)) return new Map(Object.entries(value ?? {}));
  return new Map(value.map((entry: Readonly<Record<string, unknown>>) => [String(entry[listKey]), entry]));
}
