import { spawnSync } from "node:child_process";
import { missingControllers } from "./pod-cgroups.ts";
import { packageProblems } from "./packages.ts";

/**
 * Returns the reasons why a throwaway Kubernetes cannot run directly on this machine, as root. It changes and downloads
 * nothing, so that the user learns them in the first seconds.
 */
export function machineProblems(): readonly string[] {
  const controllers = missingControllers();
  return [
    ...packageProblems(),
    ...(succeeds("unshare", "--pid", "--net", "--mount", "--mount-proc", "--fork", "true")
      ? []
      : ["root cannot create namespaces here: in a container, it needs --privileged"]),
    ...(controllers.length === 0 ? [] : [`the kubelet needs these cgroup controllers: ${controllers.join(", ")}`]),
  ];
}

function succeeds(program: string, ...args: readonly string[]): boolean {
  return spawnSync(program, args, { stdio: "ignore" }).status === 0;
}
