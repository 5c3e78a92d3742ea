import { ExplainedError } from "../lib/base/explained-error.ts";
import { loadConfig, type ConfigSources, type LoadedConfig } from "../process/config/load-config.ts";
import { dataDirCompatibility } from "../process/lifecycle/conversion/data-dir-compatibility.ts";
import { DiskError } from "../lib/ports/disk-error.ts";

/** A configuration to run with. `dataDirError` is why its data directory cannot be used, if that is known already. */
export type MemberConfig = Extract<LoadedConfig, { kind: "run" }> & { readonly dataDirError?: Error };

/**
 * Loads the configuration of the `etcd` command. Without --compatibility, a data directory that is or was etcd's decides
 * the mode, and thereby which flags are accepted.
 */
export async function loadMemberConfig(
  sources: ConfigSources,
): Promise<MemberConfig | Exclude<LoadedConfig, { kind: "run" }>> {
  const loaded = loadConfig(sources);
  // The flags may be valid only for 3.6, and are still needed to find the directory.
  const located = loaded.kind === "refused" ? loadConfig({ ...sources, defaultCompatibility: "3.6" }) : loaded;
  if (located.kind !== "run") return loaded;
  try {
    const defaultCompatibility = await dataDirCompatibility(located.config);
    return defaultCompatibility === undefined ? loaded : loadConfig({ ...sources, defaultCompatibility });
  } catch (error) {
    if (!(error instanceof ExplainedError)) throw error;
    return { ...located, dataDirError: withOwnerAdvice(error) };
  }
}

function withOwnerAdvice(cause: ExplainedError): ExplainedError {
  if (!(cause instanceof DiskError && cause.code === "EACCES")) return cause;
  return new ExplainedError(`${cause.message}; run the member as the user that owns its data directory`, { cause });
}
