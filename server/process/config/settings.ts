import { compatibilityNamed, type Compatibility } from "../../lib/base/compatibility.ts";
import { must } from "../../lib/base/assert.ts";
import { ALIASES, aliasDeprecationMessage, aliasReplacement } from "./flags/aliases.ts";
import { parseFeatureGates } from "./flags/feature-gates.ts";
import type { FeatureGate } from "./flags/feature-gates.ts";
import { parseOptionValue } from "./flags/option-value.ts";
import type { ValueOfKind } from "./flags/option-value.ts";
import { OPTIONS, getOption } from "./flags/options.ts";
import type { OptionName } from "./flags/options.ts";
import { refusal, warning } from "./refusal.ts";
import type { ConfigWarning, ConfigRefusal } from "./refusal.ts";
import type { RawSettings } from "./sources/raw-settings.ts";

/** The type of an option's value, derived from the kind in its definition. */
export type SettingValue<Name extends OptionName> = ValueOfKind[Extract<
  (typeof OPTIONS)[number],
  { readonly name: Name }
>["kind"]];

/**
 * The values of all options. An option has the value that the user set, under its current name or an alias. Otherwise
 * it has its default.
 */
export class Settings {
  readonly #rawValues: ReadonlyMap<OptionName, string>;
  readonly #aliasNames: ReadonlyMap<OptionName, string>;

  constructor(rawValues: ReadonlyMap<OptionName, string>, aliasNames: ReadonlyMap<OptionName, string>) {
    this.#rawValues = rawValues;
    this.#aliasNames = aliasNames;
  }

  get compatibility(): Compatibility {
    return compatibilityNamed(this.get("compatibility"));
  }

  /** Returns the option's parsed value. */
  get<Name extends OptionName>(name: Name): SettingValue<Name> {
    const parsed = parseOptionValue(getOption(name), this.rawValue(name));
    return must(parsed.ok ? parsed.value : undefined, `--${name} was validated when it was set`) as SettingValue<Name>;
  }

  /** Returns the option's parsed default. */
  getDefault<Name extends OptionName>(name: Name): SettingValue<Name> {
    const parsed = parseOptionValue(getOption(name), getOption(name).default);
    return must(parsed.ok ? parsed.value : undefined, `the default of --${name} is valid`) as SettingValue<Name>;
  }

  /** Returns the option's unparsed value. */
  rawValue(name: OptionName): string {
    return this.#rawValues.get(name) ?? getOption(name).default;
  }

  /** Checks whether the user set the option, even if to its default. */
  isSet(name: OptionName): boolean {
    return this.#rawValues.has(name);
  }

  /** Returns the name under which the user set the option, which may be an alias. */
  nameAsWritten(name: OptionName): string {
    return this.#aliasNames.get(name) ?? name;
  }
}

/** The resolved settings, or the reason why two of them conflict. */
export type ResolvedSettings =
  | { readonly kind: "settings"; readonly settings: Settings; readonly warnings: readonly ConfigWarning[] }
  | ConfigRefusal;

/**
 * Maps aliases, which are the old `--experimental-*` names, to the current flag names. If both names of a flag are set,
 * compatibility mode 3.6 refuses to start, and mode 3.7 uses the value of the current name.
 */
export function resolveSettings(rawSettings: RawSettings): ResolvedSettings {
  const rawValues = new Map<OptionName, string>();
  const aliasNames = new Map<OptionName, string>();
  for (const { name } of OPTIONS) {
    const text = rawSettings.get(name);
    if (text !== undefined) rawValues.set(name, text);
  }
  const { rejectsFlagWithAlias } = compatibilityNamed(rawSettings.get("compatibility"));
  const warnings = [...deprecationWarnings(rawSettings)];
  for (const alias of ALIASES) {
    const text = rawSettings.get(alias.name);
    if (text === undefined) continue;
    const conflict = rejectsFlagWithAlias ? checkAliasConflict(alias, text, rawSettings) : undefined;
    if (conflict) return conflict;
    if (isReplacementSet(alias, rawSettings)) {
      warnings.push(warning(`--${alias.name} is ignored, because ${aliasReplacement(alias, "…")} is set too`));
      continue;
    }
    warnings.push(warning(aliasDeprecationMessage(alias, text)));
    if ("gate" in alias)
      rawValues.set("feature-gates", `${rawValues.get("feature-gates") ?? ""},${alias.gate}=${text}`);
    else {
      rawValues.set(alias.flag, text);
      aliasNames.set(alias.flag, alias.name);
    }
  }
  return { kind: "settings", settings: new Settings(rawValues, aliasNames), warnings };
}

type KnownAlias = (typeof ALIASES)[number];

function isReplacementSet(alias: KnownAlias, rawSettings: RawSettings): boolean {
  if ("flag" in alias) return rawSettings.has(alias.flag);
  return (rawSettings.get("feature-gates") ?? "").split(",").some((part) => part.split("=")[0]?.trim() === alias.gate);
}

/** Returns etcd 3.6's error if an alias is set together with its replacement. */
function checkAliasConflict(alias: KnownAlias, text: string, rawSettings: RawSettings): ConfigRefusal | undefined {
  if ("flag" in alias)
    return rawSettings.has(alias.flag) ? refusal(flagConflictMessage(alias.name, alias.flag)) : undefined;
  const gates = rawSettings.get("feature-gates") ?? "";
  return gates.includes(alias.gate) ? gateConflictRefusal(alias.name, alias.gate, text, gates) : undefined;
}

function flagConflictMessage(oldName: string, currentName: string): string {
  return oldName === "experimental-warning-unary-request-duration"
    ? `both --${oldName} and --${currentName} flags are set. Use only --${currentName}`
    : `cannot set --${oldName} and --${currentName} at the same time, please use --${currentName} only`;
}

function gateConflictRefusal(flag: string, gate: FeatureGate, text: string, gates: string): ConfigRefusal {
  const gateFlag = `--feature-gates=${gate}=${parseValidatedGates(gates)[gate]}`;
  return refusal(
    `cannot specify both flags: --${flag}=${text} and ${gateFlag} at the same time, please just use ${gateFlag}`,
  );
}

function parseValidatedGates(text: string): ValueOfKind["feature-gates"] {
  const parsed = parseFeatureGates(text);
  return must(parsed.ok ? parsed.value : undefined, "--feature-gates was validated when it was set");
}

function deprecationWarnings(rawSettings: RawSettings): readonly ConfigWarning[] {
  const messages = OPTIONS.filter((option) => rawSettings.has(option.name)).map((option) =>
    "deprecation" in option ? option.deprecation : undefined,
  );
  return messages.filter((text) => text !== undefined).map((text) => warning(text));
}
