import { loadConfig } from "#/server/process/config/load-config.ts";
import type { LoadedConfig } from "#/server/process/config/load-config.ts";
import type { Config } from "#/server/process/config/config.ts";
import type { ConfigRefusal } from "#/server/process/config/refusal.ts";

interface LoadOptions {
  readonly env?: Readonly<Record<string, string>>;
  readonly files?: Readonly<Record<string, string>>;
  readonly defaultHost?: string;
}

/** Loads a configuration from a command line written as one would type it. */
export function load(line: string, { env = {}, files = {}, defaultHost }: LoadOptions = {}): LoadedConfig {
  const readFile = (path: string): string => {
    const text = files[path];
    if (text === undefined) throw new Error(`ENOENT: no such file or directory, open '${path}'`);
    return text;
  };
  // Use 3.6, which has all flags. release-flags.test.ts covers the differences between releases.
  const args = `--compatibility=3.6 ${line}`.split(" ").filter((word) => word !== "");
  return loadConfig({ args, env, readFile, ...(defaultHost === undefined ? {} : { defaultHost }) });
}

/** Returns the configuration for a command line. Throws if the server would not start with it. */
export function loadValid(line: string, options: LoadOptions = {}): Config {
  const loaded = load(line, options);
  if (loaded.kind !== "run") throw new Error(`no start: ${JSON.stringify(loaded)}`);
  return loaded.config;
}

/**
 * Returns the warnings for a command line, each joined with its field values. Throws if the server would not start with
 * it.
 */
export function loadWarnings(line: string, options: LoadOptions = {}): readonly string[] {
  const loaded = load(line, options);
  if (loaded.kind !== "run") throw new Error(`no start: ${JSON.stringify(loaded)}`);
  return loaded.warnings.map((warning) => [warning.message, ...Object.values(warning.fields)].join(" | "));
}

/** Returns the exit code and message with which a command line is refused. Throws if it is not refused. */
export function loadRefusal(line: string, options: LoadOptions = {}): Pick<ConfigRefusal, "exitCode" | "message"> {
  const loaded = load(line, options);
  if (loaded.kind !== "refused") throw new Error(`not refused: ${loaded.kind}`);
  return { exitCode: loaded.exitCode, message: loaded.message };
}
