import { isMapping } from "../../base/is-mapping.ts";
import { parseInteger } from "../values/go-value.ts";
import { parseGoYaml, coerceYamlBoolean } from "./go-yaml.ts";
import { parseOptionValue } from "../flags/option-value.ts";
import { findFlag } from "../flags/options.ts";
import { accepted, rejected } from "../parsed.ts";
import type { Parsed } from "../parsed.ts";
import { refusal, warning } from "../refusal.ts";
import type { ConfigWarning, ConfigRefusal } from "../refusal.ts";
import { addRawSetting } from "./raw-settings.ts";
import type { RawSettings } from "./raw-settings.ts";
import type { Option } from "../flags/option.ts";

/** The settings of a configuration file, or why it cannot be used. */
export type ConfigFile =
  | { readonly kind: "parsed"; readonly rawSettings: RawSettings; readonly warnings: readonly ConfigWarning[] }
  | ConfigRefusal;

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
const DISCOVERY_SECTION: Section = {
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
  "discovery-config": DISCOVERY_SECTION,
};

/** Flags whose only place in the file is a section. */
const ONLY_IN_SECTION = new Set(sectionFlags(DISCOVERY_SECTION));

/** Keys of a section that are accepted and do nothing, and why. */
const IGNORED_KEYS: ReadonlyMap<string, string> = new Map([
  ["discovery-config.client.max-request-bytes", "Discovery messages are small, so they need no size limit."],
  ["discovery-config.client.max-recv-bytes", "Discovery messages are small, so they need no size limit."],
  [
    // etcd hands it to its client, where gRPC puts the endpoint's host over it.
    "discovery-config.client.secure.server-name",
    "As in etcd, the discovery service's certificate must be valid for the endpoint's host.",
  ],
]);

/** A key of etcd's that is not the name of the flag it stands for. */
const FLAG_BY_IRREGULAR_KEY: Readonly<Record<string, string>> = {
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
  const rawSettings = new Map<string, string>();
  const warnings: ConfigWarning[] = [];
  const keys = lowercaseEntries(document.value);
  if (!keys.ok) return refusal(`cannot read the configuration file ${path}: ${keys.reason}`);
  for (const [key, value] of keys.value) {
    const entries = topLevelEntries(key, value);
    if (!entries.ok) return refusal(entries.reason);
    for (const entry of entries.value.filter((candidate) => !isEmpty(candidate.value))) {
      const setting = readEntry(path, entry);
      if (setting.kind === "refused") return setting;
      if (setting.kind === "ignored") warnings.push(setting.warning);
      else addRawSetting(rawSettings, setting.flag, setting.text);
    }
  }
  return { kind: "parsed", rawSettings, warnings };
}

type EntryResult =
  | { readonly kind: "setting"; readonly flag: string; readonly text: string }
  | { readonly kind: "ignored"; readonly warning: ConfigWarning }
  | ConfigRefusal;

function readEntry(path: string, { key, flag, inSection, value }: Entry): EntryResult {
  const option = flag === undefined || NOT_IN_FILE.has(flag) ? undefined : findFlag(flag);
  if (option === undefined || (!inSection && ONLY_IN_SECTION.has(option.name))) {
    const explanation = IGNORED_KEYS.get(key);
    if (explanation !== undefined)
      return ignoredEntry(`${key} is accepted and has no effect`, { path, help: explanation });
    return inSection && coerceYamlBoolean(value) !== false
      ? refusal(`unknown setting ${key} in ${path}: remove it or correct its name`)
      : ignoredEntry("unrecognized key in the configuration file", { path, key });
  }
  const text = toFlagText(option, value);
  if (text === undefined) return refusal(`invalid value for ${key} in ${path}: the value has the wrong type`);
  // A path with a replaced character would name another file.
  if (text.includes("\uFFFD")) return refusal(`invalid value for ${key} in ${path}: not UTF-8; save the file as UTF-8`);
  const parsed = parseOptionValue(option, text);
  if (!parsed.ok) return refusal(`invalid value for ${key} in ${path}: ${parsed.reason}`);
  return { kind: "setting", flag: option.name, text };
}

function ignoredEntry(message: string, fields: ConfigWarning["fields"]): EntryResult {
  return { kind: "ignored", warning: warning(message, fields) };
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
function topLevelEntries(key: string, value: unknown): Parsed<readonly Entry[]> {
  const section = Object.hasOwn(SECTIONS, key) ? SECTIONS[key] : undefined;
  return section === undefined
    ? accepted([
        {
          key,
          flag: Object.hasOwn(FLAG_BY_IRREGULAR_KEY, key) ? FLAG_BY_IRREGULAR_KEY[key] : key,
          inSection: false,
          value,
        },
      ])
    : sectionEntries(section, key, value);
}

/** The settings in a section and in those within it; what is no mapping has none. */
function sectionEntries(section: Section, path: string, value: unknown): Parsed<readonly Entry[]> {
  if (value === null) return accepted([]);
  if (!isMapping(value)) return rejected(`invalid ${path}`);
  const sections = new Map(Object.entries(section.sections ?? {}));
  const entries: Entry[] = [];
  const keys = lowercaseEntries(value);
  if (!keys.ok) return rejected(`invalid ${path}: ${keys.reason}`);
  for (const [innerKey, innerValue] of keys.value) {
    const key = `${path}.${innerKey}`;
    const subsection = sections.get(innerKey);
    if (subsection === undefined)
      entries.push({ key, flag: flagForKey(section, innerKey), inSection: true, value: innerValue });
    else {
      const nested = sectionEntries(subsection, key, innerValue);
      if (!nested.ok) return nested;
      entries.push(...nested.value);
    }
  }
  return accepted(entries);
}

/** The entries of a mapping under lower-case keys. Two spellings of one key are refused if both have a value. */
function lowercaseEntries(mapping: Readonly<Record<string, unknown>>): Parsed<readonly (readonly [string, unknown])[]> {
  const spellings = new Map<string, string>();
  for (const key of Object.keys(mapping).filter((candidate) => !isEmpty(mapping[candidate]))) {
    const other = spellings.get(key.toLowerCase());
    if (other !== undefined) return rejected(`${other} and ${key} are the same key: remove one of them`);
    spellings.set(key.toLowerCase(), key);
  }
  return accepted([...spellings].map(([key, spelling]) => [key, mapping[spelling]]));
}

function flagForKey({ prefix, names }: Section, key: string): string | undefined {
  if (Object.hasOwn(names, key)) return names[key];
  return prefix === undefined ? undefined : prefix + key;
}

function sectionFlags({ names, sections = {} }: Section): readonly string[] {
  return [...Object.values(names), ...Object.values(sections).flatMap(sectionFlags)];
}

/** The text that would stand after the flag. A bare number for a duration is nanoseconds, as in etcd's files. */
function toFlagText(option: Option, value: unknown): string | undefined {
  if (Array.isArray(value)) return value.every(isScalar) ? value.map(String).join(",") : undefined;
  if (!isScalar(value)) return undefined;
  if (option.kind === "bool") return String(coerceYamlBoolean(value));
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
