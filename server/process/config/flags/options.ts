import { must } from "../../../lib/base/assert.ts";
import { ALIASES, aliasReplacement } from "./aliases.ts";
import type { Alias } from "./aliases.ts";
import { FEATURE_GATES } from "./feature-gates.ts";
import { CLUSTERING_OPTIONS } from "./options-clustering.ts";
import { MEMBER_OPTIONS } from "./options-member.ts";
import { LOGGING_OPTIONS, MONITORING_OPTIONS, TRACING_OPTIONS } from "./options-observability.ts";
import { AUTH_OPTIONS, SECURITY_OPTIONS } from "./options-security.ts";
import { GENERAL_OPTIONS, TUNING_OPTIONS, UNSAFE_OPTIONS } from "./options-tuning.ts";
import type { Option } from "./option.ts";

/**
 * Every flag under its current name. This is the single source for the command line, the environment, the configuration
 * file and the help.
 */
export const OPTIONS = [
  ...MEMBER_OPTIONS,
  ...CLUSTERING_OPTIONS,
  ...SECURITY_OPTIONS,
  ...AUTH_OPTIONS,
  ...MONITORING_OPTIONS,
  ...LOGGING_OPTIONS,
  ...TRACING_OPTIONS,
  ...TUNING_OPTIONS,
  ...UNSAFE_OPTIONS,
  ...GENERAL_OPTIONS,
] as const;

/** The current name of a flag. */
export type OptionName = (typeof OPTIONS)[number]["name"];

/** The flags that `--help` lists under one heading. */
export interface OptionGroup {
  readonly title: string;
  readonly options: readonly Option[];
}

const OPTIONS_BY_CURRENT_NAME: ReadonlyMap<string, Option> = new Map(OPTIONS.map((option) => [option.name, option]));

/** The flag definitions for the old `--experimental-*` names. Each has the same type and default as its replacement. */
export const ALIAS_OPTIONS: readonly Option[] = ALIASES.map(aliasToOption);

/**
 * The flags, grouped and ordered as in the help. --config-file and --version are omitted, because the usage text
 * describes them.
 */
export const OPTION_GROUPS: readonly OptionGroup[] = [
  { title: "Member", options: MEMBER_OPTIONS },
  { title: "Clustering", options: CLUSTERING_OPTIONS },
  { title: "Security", options: SECURITY_OPTIONS },
  { title: "Auth", options: AUTH_OPTIONS },
  { title: "Profiling and monitoring", options: MONITORING_OPTIONS },
  { title: "Logging", options: LOGGING_OPTIONS },
  { title: "Distributed tracing", options: TRACING_OPTIONS },
  { title: "Tuning", options: TUNING_OPTIONS },
  { title: "Unsafe", options: UNSAFE_OPTIONS },
  { title: "Former flag names", options: ALIAS_OPTIONS },
];

const FLAGS_BY_NAME: ReadonlyMap<string, Option> = new Map(
  [...OPTIONS, ...ALIAS_OPTIONS].map((option): [string, Option] => [option.name, option]),
);

/** Every flag, old names included. */
export const ALL_FLAGS: readonly Option[] = [...FLAGS_BY_NAME.values()];

/** Looks up a flag by its current or old name. */
export function findFlag(name: string): Option | undefined {
  return FLAGS_BY_NAME.get(name);
}

/** Returns the flag with this current name. */
export function getOption(name: OptionName): Option {
  return must(OPTIONS_BY_CURRENT_NAME.get(name), `the option ${name} exists`);
}

function aliasToOption(alias: Alias): Option {
  const help = `Former name of ${aliasReplacement(alias)}.`;
  if (alias.gate !== undefined) {
    const gate = FEATURE_GATES[alias.gate];
    return { name: alias.name, kind: "bool", default: String(gate.default), status: "works", help };
  }
  const target = must(OPTIONS_BY_CURRENT_NAME.get(alias.flag ?? ""), `the flag that replaces --${alias.name} exists`);
  return { ...target, name: alias.name, help };
}
