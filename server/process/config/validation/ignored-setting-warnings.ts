import { OPTIONS, getOption } from "../flags/options.ts";
import type { OptionName } from "../flags/options.ts";
import { warning } from "../refusal.ts";
import type { ConfigWarning } from "../refusal.ts";
import type { Settings } from "../settings.ts";

/** Returns a warning for each flag that Kvorum accepts but ignores, and that differs from its default. */
export function ignoredSettingWarnings(settings: Settings): readonly ConfigWarning[] {
  return OPTIONS.filter(({ name }) => getOption(name).status === "ignored" && differsFromDefault(settings, name)).map(
    ({ name, help }) => warning(`--${settings.nameAsWritten(name)} is accepted and has no effect`, { help }),
  );
}

/** Checks whether a flag's parsed value differs from its default. For example, `1m` and `60s` are equal. */
function differsFromDefault(settings: Settings, name: OptionName): boolean {
  if (!settings.isSet(name) || settings.rawValue(name) === getOption(name).default) return false;
  return JSON.stringify(settings.get(name)) !== JSON.stringify(settings.getDefault(name));
}
