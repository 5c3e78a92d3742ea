import { containerCommands, type PodWithCommands } from "./container-commands.ts";
import type { EtcdRelease } from "../../types/cluster/settings-schema.ts";

const FLAG_3_7 = "--compatibility=3.7";

/** Returns the server flags for a release. 3.6 has no flag, so that pods that predate the setting stay unchanged. */
export function releaseArguments(release: EtcdRelease): readonly string[] {
  return release === "v3.7" ? [FLAG_3_7] : [];
}

export function podEtcdRelease(pod: PodWithCommands): EtcdRelease {
  return containerCommands(pod).includes(FLAG_3_7) ? "v3.7" : "v3.6";
}
