import { FEATURE_GATE_NAMES, FEATURE_GATES, gateStatus } from "./feature-gates.ts";
import { OPTIONS, optionNamed } from "./options.ts";
import type { OptionName } from "./options.ts";
import { warning } from "./refusal.ts";
import type { ConfigWarning } from "./refusal.ts";
import type { Settings } from "./settings.ts";

/** One warning for each ignored flag that is set, and for each ignored feature gate that is switched on. */
export function ignoredWarnings(settings: Settings): readonly ConfigWarning[] {
  const flags = OPTIONS.filter(({ name }) => optionNamed(name).status === "ignored" && differs(settings, name));
  const enabled = settings.get("feature-gates");
  const gates = FEATURE_GATE_NAMES.filter(
    (name) => gateStatus(name) === "ignored" && enabled[name] && !FEATURE_GATES[name].default,
  );
  return [
    ...flags.map(({ name }) => noEffect(`--${settings.writtenAs(name)}`, optionNamed(name).help)),
    ...gates.map((name) => noEffect(`feature gate ${name}`, FEATURE_GATES[name].help)),
  ];
}

function noEffect(setting: string, help: string): ConfigWarning {
  return warning(`${setting} is accepted and has no effect`, { help });
}

/** Whether the value is another one than the default; `1m` and `60s` are one value. */
function differs(settings: Settings, name: OptionName): boolean {
  if (!settings.isGiven(name) || settings.textOf(name) === optionNamed(name).default) return false;
  return JSON.stringify(settings.get(name)) !== JSON.stringify(settings.getDefault(name));
}
