import type { RunningMember } from "../../types/cluster/running-member.ts";
import type { Pod } from "./observation.ts";

/** Returns the reports of the pods whose member is running. */
export function runningProcesses(pods: readonly Pick<Pod, "process">[]): readonly RunningMember[] {
  return pods.flatMap(({ process }) => (process.kind === "Running" ? [process] : []));
}
