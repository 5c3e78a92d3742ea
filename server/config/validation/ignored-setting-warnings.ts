import { FEATURE_GATE_NAMES, FEATURE_GATES, gateStatus } from "../flags/feature-gates.ts";
import { OPTIONS, getOption } from "../flags/options.ts";
import type { OptionName } from "../flags/options.ts";
import { warning } from "../refusal.ts";
import type { ConfigWarning } from "../refusal.ts";
import type { Settings } from "../settings.ts";

/**
 * Returns warnings about settings that Kvorum accepts but ignores. It reports each such flag that differs from its
 * default, and each such feature gate that is enabled although it is disabled by default.
 */
export function ignoredSettingWarnings(settings: Settings): readonly ConfigWarning[] {
  const flags = OPTIONS.filter(
    ({ name }) => getOption(name).status === "ignored" && differsFromDefault(settings, name),
  );
  const enabled = settings.get("feature-gates");
  const gates = FEATURE_GATE_NAMES.filter(
    (name) => gateStatus(name) === "ignored" && enabled[name] && !FEATURE_GATES[name].default,
  );
  return [
    ...flags.map(({ name }) => noEffectWarning(`--${settings.nameAsWritten(name)}`, getOption(name).help)),
    ...gates.map((name) => noEffectWarning(`feature gate ${name}`, FEATURE_GATES[name].help)),
  ];
}

function noEffectWarning(setting: string, help: string): ConfigWarning {
  return warning(`${setting} is accepted and has no effect`, { help });
}

/** Checks whether a flag's parsed value differs from its default. For example, `1m` and `60s` are equal. */
function differsFromDefault(settings: Settings, name: OptionName): boolean {
  if (!settings.isSet(name) || settings.rawValue(name) === getOption(name).default) return false;
  return JSON.stringify(settings.get(name)) !== JSON.stringify(settings.getDefault(name));
}
