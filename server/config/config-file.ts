import { isMapping } from "../base/is-mapping.ts";
import { parseInteger } from "./go-value.ts";
import { parseGoYaml, withYamlBoolean } from "./go-yaml.ts";
import { parseOptionValue } from "./option-value.ts";
import { flagNamed } from "./options.ts";
import { accepted, rejected } from "./parsed.ts";
import type { Parsed } from "./parsed.ts";
import { refusal, warning } from "./refusal.ts";
import type { ConfigWarning, Refusal } from "./refusal.ts";
import { give } from "./given.ts";
import type { Given } from "./given.ts";
import type { Option } from "./option.ts";

/** The settings of a configuration file, or why it cannot be used. */
export type ConfigFile =
  { readonly kind: "given"; readonly given: Given; readonly warnings: readonly ConfigWarning[] } | Refusal;

/** Flags that have no key in the file: they say where the file is, or are read before it. */
const NOT_IN_FILE = new Set(["config-file", "version", "discovery-fallback"]);

/** A mapping within the file, and the flags behind its keys. */
interface Section {
  /** What stands before a key in the flag's name; without it only the keys in `names` have a flag. */
  readonly prefix?: string;
  readonly names: Readonly<Record<string, string>>;
  readonly sections?: Readonly<Record<string, Section>>;
}

/** The settings of v3 discovery, which etcd takes nowhere else in the file (etcd client/v3: ConfigSpec). */
const DISCOVERY: Section = {
  names: { token: "discovery-token" },
  sections: {
    client: {
      names: {
        endpoints: "discovery-endpoints",
        "request-timeout": "discovery-request-timeout",
        "dial-timeout": "discovery-dial-timeout",
        "keepalive-time": "discovery-keepalive-time",
        "keepalive-timeout": "discovery-keepalive-timeout",
      },
      sections: {
        secure: {
          names: {
            cert: "discovery-cert",
            key: "discovery-key",
            cacert: "discovery-cacert",
            "insecure-transport": "discovery-insecure-transport",
            "insecure-skip-tls-verify": "discovery-insecure-skip-tls-verify",
          },
        },
        auth: { names: { username: "discovery-user", password: "discovery-password" } },
      },
    },
  },
};

const SECTIONS: Readonly<Record<string, Section>> = {
  "client-transport-security": { prefix: "", names: { "allowed-hostname": "client-cert-allowed-hostname" } },
  "peer-transport-security": {
    prefix: "peer-",
    names: { "allowed-cn": "peer-cert-allowed-cn", "allowed-hostname": "peer-cert-allowed-hostname" },
  },
  "socket-options": { prefix: "socket-", names: {} },
  "discovery-config": DISCOVERY,
};

/** Flags whose only place in the file is a section. */
const ONLY_IN_SECTION = new Set(flagsIn(DISCOVERY));

/** Keys of a section that are accepted and do nothing, and why. */
const WITHOUT_EFFECT: ReadonlyMap<string, string> = new Map([
  ["discovery-config.client.max-request-bytes", "Discovery messages are small, so they need no size limit."],
  ["discovery-config.client.max-recv-bytes", "Discovery messages are small, so they need no size limit."],
  [
    // etcd hands it to its client, where gRPC puts the endpoint's host over it.
    "discovery-config.client.secure.server-name",
    "As in etcd, the discovery service's certificate must be valid for the endpoint's host.",
  ],
]);

/** A key of etcd's that is not the name of the flag it stands for. */
const OTHER_KEYS: Readonly<Record<string, string>> = {
  "experimental-snapshot-catch-up-entries": "experimental-snapshot-catchup-entries",
};

interface Entry {
  readonly key: string;
  readonly flag: string | undefined;
  readonly inSection: boolean;
  readonly value: unknown;
}

/**
 * Reads a configuration file: YAML or JSON with the flags' names as keys, TLS and discovery in sections of their own. A
 * key without a value leaves the default in place; a key that is no flag is only warned of, as etcd passes over it, except
 * in a section: there an unknown key may be what keeps strangers out. As in etcd, the case of a key does not matter.
 */
export function readConfigFile(path: string, text: string): ConfigFile {
  const document = parseDocument(text);
  if (!document.ok) return refusal(`cannot read the configuration file ${path}: ${document.reason}`);
  const given = new Map<string, string>();
  const warnings: ConfigWarning[] = [];
  const keys = inLowerCase(document.value);
  if (!keys.ok) return refusal(`cannot read the configuration file ${path}: ${keys.reason}`);
  for (const [key, value] of keys.value) {
    const entries = entriesOf(key, value);
    if (!entries.ok) return refusal(entries.reason);
    for (const entry of entries.value.filter((candidate) => !isEmpty(candidate.value))) {
      const setting = readEntry(path, entry);
      if (setting.kind === "refused") return setting;
      if (setting.kind === "passed-over") warnings.push(setting.warning);
      else give(given, setting.flag, setting.text);
    }
  }
  return { kind: "given", given, warnings };
}

type ReadEntry =
  | { readonly kind: "setting"; readonly flag: string; readonly text: string }
  | { readonly kind: "passed-over"; readonly warning: ConfigWarning }
  | Refusal;

function readEntry(path: string, { key, flag, inSection, value }: Entry): ReadEntry {
  const option = flag === undefined || NOT_IN_FILE.has(flag) ? undefined : flagNamed(flag);
  if (option === undefined || (!inSection && ONLY_IN_SECTION.has(option.name))) {
    const why = WITHOUT_EFFECT.get(key);
    if (why !== undefined) return passedOver(`${key} is accepted and has no effect`, { path, help: why });
    return inSection && withYamlBoolean(value) !== false
      ? refusal(`unknown setting ${key} in ${path}: remove it or correct its name`)
      : passedOver("unrecognized key in the configuration file", { path, key });
  }
  const text = textOf(option, value);
  if (text === undefined) return refusal(`invalid value for ${key} in ${path}: the value has the wrong type`);
  // A path with a replaced character would name another file.
  if (text.includes("\uFFFD")) return refusal(`invalid value for ${key} in ${path}: not UTF-8; save the file as UTF-8`);
  const parsed = parseOptionValue(option, text);
  if (!parsed.ok) return refusal(`invalid value for ${key} in ${path}: ${parsed.reason}`);
  return { kind: "setting", flag: option.name, text };
}

function passedOver(message: string, fields: ConfigWarning["fields"]): ReadEntry {
  return { kind: "passed-over", warning: warning(message, fields) };
}

type Document =
  | { readonly ok: true; readonly value: Readonly<Record<string, unknown>> }
  | { readonly ok: false; readonly reason: string };

function parseDocument(text: string): Document {
  try {
    const value: unknown = parseGoYaml(text) ?? {};
    return isMapping(value)
      ? { ok: true, value }
      : { ok: false, reason: "the file must contain a mapping of keys to values" };
  } catch (error) {
    return { ok: false, reason: error instanceof Error ? (error.message.split("\n")[0] ?? "") : String(error) };
  }
}

/** The settings that a key of the file stands for. */
function entriesOf(key: string, value: unknown): Parsed<readonly Entry[]> {
  const section = Object.hasOwn(SECTIONS, key) ? SECTIONS[key] : undefined;
  return section === undefined
    ? accepted([{ key, flag: Object.hasOwn(OTHER_KEYS, key) ? OTHER_KEYS[key] : key, inSection: false, value }])
    : entriesIn(section, key, value);
}

/** The settings in a section and in those within it; what is no mapping has none. */
function entriesIn(section: Section, path: string, value: unknown): Parsed<readonly Entry[]> {
  if (value === null) return accepted([]);
  if (!isMapping(value)) return rejected(`invalid ${path}`);
  const sections = new Map(Object.entries(section.sections ?? {}));
  const entries: Entry[] = [];
  const keys = inLowerCase(value);
  if (!keys.ok) return rejected(`invalid ${path}: ${keys.reason}`);
  for (const [inner, innerValue] of keys.value) {
    const key = `${path}.${inner}`;
    const within = sections.get(inner);
    if (within === undefined) entries.push({ key, flag: flagOf(section, inner), inSection: true, value: innerValue });
    else {
      const found = entriesIn(within, key, innerValue);
      if (!found.ok) return found;
      entries.push(...found.value);
    }
  }
  return accepted(entries);
}

/** The entries of a mapping under lower-case keys. Two spellings of one key are refused if both have a value. */
function inLowerCase(mapping: Readonly<Record<string, unknown>>): Parsed<readonly (readonly [string, unknown])[]> {
  const spellings = new Map<string, string>();
  for (const key of Object.keys(mapping).filter((each) => !isEmpty(mapping[each]))) {
    const other = spellings.get(key.toLowerCase());
    if (other !== undefined) return rejected(`${other} and ${key} are the same key: remove one of them`);
    spellings.set(key.toLowerCase(), key);
  }
  return accepted([...spellings].map(([key, spelling]) => [key, mapping[spelling]]));
}

function flagOf({ prefix, names }: Section, key: string): string | undefined {
  if (Object.hasOwn(names, key)) return names[key];
  return prefix === undefined ? undefined : prefix + key;
}

function flagsIn({ names, sections = {} }: Section): readonly string[] {
  return [...Object.values(names), ...Object.values(sections).flatMap(flagsIn)];
}

/** The text that would stand after the flag. A bare number for a duration is nanoseconds, as in etcd's files. */
function textOf(option: Option, value: unknown): string | undefined {
  if (Array.isArray(value)) return value.every(isScalar) ? value.map(String).join(",") : undefined;
  if (!isScalar(value)) return undefined;
  if (option.kind === "bool") return String(withYamlBoolean(value));
  if (option.kind !== "duration") return String(value);
  const count = parseInteger(String(value), "int");
  return count.ok ? `${count.value}ns` : String(value);
}

function isEmpty(value: unknown): boolean {
  return value === null || value === undefined || value === "" || (Array.isArray(value) && value.length === 0);
}

function isScalar(value: unknown): value is string | number | bigint | boolean {
  return ["string", "number", "bigint", "boolean"].includes(typeof value);
}
