import { environmentName, parseOption, type Option, type ValueOfKind } from "./option.ts";
import { OPTIONS } from "./options.ts";

type CamelCase<Name extends string> = Name extends `${infer First}-${infer Rest}`
  ? `${First}${Capitalize<CamelCase<Rest>>}`
  : Name;

type ValueOf<O extends Option> = O extends { readonly choices: readonly (infer Choice)[] }
  ? Choice
  : ValueOfKind[O["kind"]];

/**
 * The operator's settings, with one property for each entry in `OPTIONS`. For example, `--watch-namespaces` becomes
 * `watchNamespaces`.
 */
export type Config = { readonly [O in (typeof OPTIONS)[number] as CamelCase<O["name"]>]: ValueOf<O> };

/**
 * An error for invalid settings. The message has one line for each invalid setting, which describes its valid values.
 */
export class ConfigError extends Error {
  override readonly name = "ConfigError";
}

/**
 * Loads the settings. Flags take precedence over the environment, and the environment over the defaults. `flags` is
 * keyed by name, without the leading dashes.
 *
 * An empty environment variable counts as unset. Unknown variables are ignored, because Kubernetes creates some with
 * the same prefix for a Service named kvorum-operator.
 */
export function loadConfig(
  flags: Readonly<Record<string, string | undefined>>,
  environment: Readonly<Record<string, string | undefined>>,
): Config {
  const problems: string[] = [];
  const config: Record<string, unknown> = {};
  for (const option of OPTIONS) {
    const raw = resolveRawValue(option, flags, environment);
    const parsed = parseOption(option, raw.text);
    if ("problem" in parsed) problems.push(`${raw.source} ${parsed.problem}, not "${raw.text}"`);
    else config[camelCase(option.name)] = parsed.value;
  }
  if (problems.length > 0) throw new ConfigError(problems.join("\n"));
  return Object.freeze(config) as Config;
}

/** Converts a setting's name to its property name. */
function camelCase(name: string): string {
  return name.replaceAll(/-(.)/g, (_dash, letter: string) => letter.toUpperCase());
}

function resolveRawValue(
  option: Option,
  flags: Readonly<Record<string, string | undefined>>,
  environment: Readonly<Record<string, string | undefined>>,
): { readonly text: string; readonly source: string } {
  const flag = flags[option.name];
  if (flag !== undefined) return { text: flag, source: `--${option.name}` };
  const variable = environmentName(option);
  const environmentValue = environment[variable];
  if (environmentValue !== undefined && environmentValue !== "") return { text: environmentValue, source: variable };
  return { text: option.default, source: `--${option.name}` };
}
