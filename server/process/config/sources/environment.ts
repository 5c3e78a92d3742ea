import { parseOptionValue } from "../flags/option-value.ts";
import { ALL_FLAGS } from "../flags/options.ts";
import { refusal, warning } from "../refusal.ts";
import type { ConfigWarning, ConfigRefusal } from "../refusal.ts";
import { lookAlikeInName } from "./look-alike.ts";
import type { RawSettings } from "./raw-settings.ts";

/** The environment variables of a process. */
export type Environment = Readonly<Record<string, string | undefined>>;

/** Raw settings with their warnings, or the reason why the settings were rejected. */
export type RawSettingsResult =
  | { readonly kind: "parsed"; readonly rawSettings: RawSettings; readonly warnings: readonly ConfigWarning[] }
  | ConfigRefusal;

/**
 * Variables that must not be reported as unrecognized. Each is either read elsewhere or set for every server by etcd's
 * own tests.
 */
const OTHER_KNOWN_VARIABLES = new Set(["ETCD_CONFIG_FILE", "ETCD_UNSUPPORTED_ARCH"]);

/** Returns the name of a flag's environment variable, such as `ETCD_FOO_BAR` for `--foo-bar`. */
export function flagVariableName(flag: string): string {
  return `ETCD_${flag.toUpperCase().replaceAll("-", "_")}`;
}

/** Refuses a variable whose name only looks like that of a setting, which would be ignored. */
export function refuseLookAlikeVariable(environment: Environment): ConfigRefusal | undefined {
  for (const name of Object.keys(environment).filter((variable) => variable.includes("ETCD_"))) {
    const problem = lookAlikeInName(name);
    if (problem !== undefined) return refusal(`invalid name of the variable ${JSON.stringify(name)}: ${problem}`);
  }
  return undefined;
}

/**
 * Adds the settings from the environment to those from the command line. Rejects a setting that appears in both places,
 * because a user who checks only one place could be misled about its value.
 */
export function addEnvironment(commandLine: RawSettings, environment: Environment): RawSettingsResult {
  const merged = new Map(commandLine);
  const known = new Set(OTHER_KNOWN_VARIABLES);
  for (const option of ALL_FLAGS) {
    if (option.name === "version") continue;
    const variable = flagVariableName(option.name);
    known.add(variable);
    const text = environment[variable];
    if (text === undefined) continue;
    if (commandLine.has(option.name)) {
      return refusal(
        `conflicting environment variable ${JSON.stringify(variable)} is shadowed by corresponding command-line flag ` +
          "(either unset environment variable or disable flag)",
      );
    }
    if (text === "") continue;
    const parsed = parseOptionValue(option, text);
    if (!parsed.ok) {
      const shownValue = option.secret ? "" : ` ${JSON.stringify(text)}`;
      return refusal(`invalid value${shownValue} for ${variable}: ${parsed.reason}`);
    }
    merged.set(option.name, text);
  }
  return { kind: "parsed", rawSettings: merged, warnings: unrecognizedVariableWarnings(environment, known) };
}

function unrecognizedVariableWarnings(environment: Environment, known: ReadonlySet<string>): readonly ConfigWarning[] {
  return Object.keys(environment)
    .filter((variable) => variable.startsWith("ETCD_") && !known.has(variable))
    .toSorted()
    .map((variable) => warning("unrecognized environment variable", { "environment-variable": variable }));
}
