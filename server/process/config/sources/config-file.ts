import { isMapping } from "../../../lib/base/is-mapping.ts";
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

/** The settings from a configuration file, or the reason why the file is invalid. */
export type ConfigFile =
  | { readonly kind: "parsed"; readonly rawSettings: RawSettings; readonly warnings: readonly ConfigWarning[] }
  | ConfigRefusal;

/**
 * Flags that cannot be set in the configuration file. --config-file and --version are read before the file is loaded.
 */
const NOT_IN_FILE = new Set(["config-file", "version", "discovery-fallback"]);

/** A nested mapping in the file, and the flags that its keys correspond to. */
interface Section {
  /** The prefix that turns a key into its flag name. If it is unset, only the keys in `names` have a flag. */
  readonly prefix?: string;
  readonly names: Readonly<Record<string, string>>;
  readonly sections?: Readonly<Record<string, Section>>;
}

/** The v3 discovery settings, which etcd accepts only in this section (etcd client/v3: ConfigSpec). */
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

/** Flags that the file may set only inside a section. */
const ONLY_IN_SECTION = new Set(sectionFlags(DISCOVERY_SECTION));

/** Section keys that are accepted but have no effect, each with an explanation for the user. */
const IGNORED_KEYS: ReadonlyMap<string, string> = new Map([
  ["discovery-config.client.max-request-bytes", "Discovery messages are small, so they need no size limit."],
  ["discovery-config.client.max-recv-bytes", "Discovery messages are small, so they need no size limit."],
  [
    // etcd passes this to its client, but gRPC overrides it with the endpoint's host.
    "discovery-config.client.secure.server-name",
    "As in etcd, the discovery service's certificate must be valid for the endpoint's host.",
  ],
]);

/** Keys of etcd's file format that are spelled differently from their flags. */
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
 * Parses a YAML or JSON configuration file. The keys are flag names, and TLS and discovery have their own sections. As
 * in etcd, keys are case-insensitive. A key without a value keeps its default.
 *
 * An unknown top-level key only causes a warning, because etcd ignores it. An unknown key in a section is an error
 * unless its value is false. Such a key may be a misspelled security setting, and ignoring it could let unauthenticated
 * clients in.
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

/** Returns the settings under a top-level key, which is either a single setting or a section. */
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

/** Returns the settings in a section and its subsections. Rejects a section that is neither null nor a mapping. */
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

/**
 * Returns the non-empty entries of a mapping, with lowercase keys. Rejects two spellings of one key if both have a
 * value.
 */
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

/**
 * Converts a value to the text that would follow the flag on the command line, or returns undefined if it has the wrong
 * type. As in etcd's files, a duration without a unit is in nanoseconds.
 */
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
