import { compatibilityNamed, type Compatibility } from "../base/compatibility.ts";
import { must } from "../base/assert.ts";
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

/** The value that the option of this name has, by the kind that its row states. */
export type SettingValue<Name extends OptionName> = ValueOfKind[Extract<
  (typeof OPTIONS)[number],
  { readonly name: Name }
>["kind"]];

/** All options with their values: what was given, under whichever name, over the defaults. */
export class Settings {
  readonly #texts: ReadonlyMap<OptionName, string>;
  readonly #writtenAs: ReadonlyMap<OptionName, string>;

  constructor(texts: ReadonlyMap<OptionName, string>, writtenAs: ReadonlyMap<OptionName, string>) {
    this.#texts = texts;
    this.#writtenAs = writtenAs;
  }

  get compatibility(): Compatibility {
    return compatibilityNamed(this.get("compatibility"));
  }

  /** The option's value. */
  get<Name extends OptionName>(name: Name): SettingValue<Name> {
    const parsed = parseOptionValue(getOption(name), this.rawValue(name));
    return must(parsed.ok ? parsed.value : undefined, `--${name} was checked when it was given`) as SettingValue<Name>;
  }

  /** The value that the option has when nobody sets it. */
  getDefault<Name extends OptionName>(name: Name): SettingValue<Name> {
    const parsed = parseOptionValue(getOption(name), getOption(name).default);
    return must(parsed.ok ? parsed.value : undefined, `the default of --${name} is a value`) as SettingValue<Name>;
  }

  /** The text that the value was read from. */
  rawValue(name: OptionName): string {
    return this.#texts.get(name) ?? getOption(name).default;
  }

  /** Whether somebody set the option, be it to its default. */
  isSet(name: OptionName): boolean {
    return this.#texts.has(name);
  }

  /** The name under which the option was set. */
  writtenAs(name: OptionName): string {
    return this.#writtenAs.get(name) ?? name;
  }
}

/** The settings that were given, or why two of them contradict each other. */
export type ResolvedSettings =
  | { readonly kind: "settings"; readonly settings: Settings; readonly warnings: readonly ConfigWarning[] }
  | ConfigRefusal;

/** Brings old names under their present ones. If both are given, 3.6 refuses them and in 3.7 the present one wins. */
export function resolveSettings(rawSettings: RawSettings): ResolvedSettings {
  const texts = new Map<OptionName, string>();
  const writtenAs = new Map<OptionName, string>();
  for (const { name } of OPTIONS) {
    const text = rawSettings.get(name);
    if (text !== undefined) texts.set(name, text);
  }
  const { refusesBothNames } = compatibilityNamed(rawSettings.get("compatibility"));
  const warnings = [...deprecationWarnings(rawSettings)];
  for (const alias of ALIASES) {
    const text = rawSettings.get(alias.name);
    if (text === undefined) continue;
    const conflict = refusesBothNames ? checkAliasConflict(alias, text, rawSettings) : undefined;
    if (conflict) return conflict;
    if (isReplacementSet(alias, rawSettings)) {
      warnings.push(warning(`--${alias.name} is ignored, because ${aliasReplacement(alias, "…")} is set too`));
      continue;
    }
    warnings.push(warning(aliasDeprecationMessage(alias, text)));
    if ("gate" in alias) texts.set("feature-gates", `${texts.get("feature-gates") ?? ""},${alias.gate}=${text}`);
    else {
      texts.set(alias.flag, text);
      writtenAs.set(alias.flag, alias.name);
    }
  }
  return { kind: "settings", settings: new Settings(texts, writtenAs), warnings };
}

type KnownAlias = (typeof ALIASES)[number];

function isReplacementSet(alias: KnownAlias, rawSettings: RawSettings): boolean {
  if ("flag" in alias) return rawSettings.has(alias.flag);
  return (rawSettings.get("feature-gates") ?? "").split(",").some((part) => part.split("=")[0]?.trim() === alias.gate);
}

/** etcd 3.6's refusal of an old name beside its new one. */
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
  return must(parsed.ok ? parsed.value : undefined, "--feature-gates was checked when it was given");
}

function deprecationWarnings(rawSettings: RawSettings): readonly ConfigWarning[] {
  const messages = OPTIONS.filter((option) => rawSettings.has(option.name)).map((option) =>
    "deprecation" in option ? option.deprecation : undefined,
  );
  return messages.filter((text) => text !== undefined).map((text) => warning(text));
}
