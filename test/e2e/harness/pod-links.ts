import { execFileSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync, readlinkSync } from "node:fs";
import type { Pod } from "./kube-objects.ts";

/** Drops a pod's packets to other pods, inside that pod's own network namespace. Returns a function that ends the cut. */
export function cutLinks(pod: Pod, others: readonly Pod[]): () => void {
  const pid = processOf(pod);
  const route = (verb: string): void => {
    for (const { status } of others)
      execFileSync("nsenter", ["--target", pid, "--net", "--", "ip", "route", verb, "blackhole", status.podIP]);
  };
  route("add");
  return () => route("delete");
}

/** Finds a process in the pod's cgroup and network namespace. */
function processOf({ metadata: { name, uid } }: Pod): string {
  const pid = readdirSync("/proc").find((entry) => /^\d+$/.test(entry) && cgroupOf(entry).includes(`pod${uid}`));
  if (pid === undefined) throw new Error(`${name} has no process`);
  if (readlinkSync(`/proc/${pid}/ns/net`) === readlinkSync("/proc/self/ns/net"))
    throw new Error(`${name} has no network namespace of its own`);
  return pid;
}

/** Returns an empty text for a process that has exited since it was listed. */
function cgroupOf(pid: string): string {
  try {
    return readFileSync(`/proc/${pid}/cgroup`, "utf8");
  } catch (error) {
    if (existsSync(`/proc/${pid}`)) throw error;
    return "";
  }
}
