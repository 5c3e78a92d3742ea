import { createRequire } from "node:module";
import type * as Yaml from "yaml";
import { isMapping } from "../../../lib/base/is-mapping.ts";
import { findLookAlike } from "./look-alike.ts";

/**
 * Reads YAML and JSON in the same way as etcd's library (sigs.k8s.io/yaml, based on go-yaml v2), which partly follows
 * YAML 1.1. YAML 1.1 and 1.2 interpret some scalars differently, such as `no`, `010` and `1_000`. This module keeps
 * them as strings, because their meaning depends on the type of the setting.
 */

const TRUE_PATTERN = /^(?:[yY]|yes|Yes|YES|on|On|ON)$/;
const FALSE_PATTERN = /^(?:[nN]|no|No|NO|off|Off|OFF)$/;
const OCTAL_PATTERN = /^[-+]?0[0-7]+$/;

/** Converts a YAML 1.1 boolean word, such as `yes` or `off`, to a boolean. Returns any other value unchanged. */
export function coerceYamlBoolean(value: unknown): unknown {
  if (typeof value !== "string") return value;
  return TRUE_PATTERN.test(value) || FALSE_PATTERN.test(value) ? TRUE_PATTERN.test(value) : value;
}

/**
 * Loads the `yaml` package on first use, because most members start without a configuration file. The build bundles the
 * package into a file of its own.
 */
function loadYamlLibrary(): typeof Yaml {
  return createRequire(import.meta.url)(import.meta.url.endsWith(".ts") ? "yaml" : "./yaml.js") as typeof Yaml;
}

/**
 * Parses a file, and returns `null` if it is empty. Integers become bigints. If a key is repeated, the last value wins.
 * Throws if the text is invalid.
 */
export function parseGoYaml(text: string): unknown {
  // YAML forbids NUL, but the library accepts it in a key. Such a key would count as unknown, and be ignored.
  if (text.includes("\0")) throw new Error("it contains NUL characters: save it as UTF-8");
  const yaml = loadYamlLibrary();
  // The library does not treat a lone carriage return as a line break.
  const source = text.replaceAll(/\r(?!\n)/g, "\n");
  const lineCounter = new yaml.LineCounter();
  const documents = yaml.parseAllDocuments(source, {
    uniqueKeys: false,
    intAsBigInt: true,
    schema: "core",
    lineCounter,
  });
  const lookAlike = findLookAlike(source, documents, yaml);
  if (lookAlike) throw new Error(`line ${String(lineCounter.linePos(lookAlike.offset).line)}: ${lookAlike.problem}`);
  const [first, ...others] = documents;
  if (first === undefined) return null;
  if (first.errors[0]) throw first.errors[0];
  if (others.some((document) => nodeToValue(document.contents, document, yaml) !== null)) {
    throw new Error('it has settings after a second "---", which etcd would ignore: put them into one document');
  }
  return nodeToValue(first.contents, first, yaml);
}

function nodeToValue(node: unknown, document: Yaml.Document, yaml: typeof Yaml): unknown {
  const convert = (child: unknown): unknown => nodeToValue(child, document, yaml);
  if (yaml.isAlias(node)) {
    const target = node.resolve(document);
    if (!target) throw new Error(`unknown anchor '${node.source}' referenced`);
    return convert(target);
  }
  if (yaml.isSeq(node)) return node.items.map(convert);
  if (yaml.isMap(node)) {
    return Object.fromEntries(node.items.flatMap(({ key, value }) => expandMergeKey(convert(key), convert(value))));
  }
  if (!yaml.isScalar(node)) return null;
  return OCTAL_PATTERN.test(node.source ?? "") ? node.source : node.value;
}

/**
 * Returns the entries for one key, expanding the merge key `<<`. Unlike in the YAML specification, a merge overwrites
 * the keys that precede it. If several merged mappings have the same key, the first mapping wins.
 */
function expandMergeKey(key: unknown, value: unknown): readonly (readonly [string, unknown])[] {
  if (key !== "<<") return [[String(key), value]];
  const mappings: readonly unknown[] = Array.isArray(value) ? value.toReversed() : [value];
  if (!mappings.every(isMapping)) throw new Error("map merge requires map or sequence of maps as the value");
  return mappings.flatMap((mapping) => Object.entries(mapping));
}
