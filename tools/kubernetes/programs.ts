import { apiServer, controllerManager, scheduler, storeProgram, type Store } from "./control-plane.ts";
import { runningStore } from "./running-store.ts";
import { firstNode } from "./layout.ts";
import { containerd, kubelet, kubeProxy } from "./node.ts";
import { startProgram, stopProgram, type Program } from "./program.ts";
import { provisioner } from "./provisioner-program.ts";

/** Returns the programs of the first node. */
export function programs(store: Store): readonly Program[] {
  return [
    storeProgram(store),
    containerd(firstNode),
    apiServer,
    controllerManager,
    scheduler,
    kubelet(firstNode),
    kubeProxy(firstNode),
    provisioner,
  ];
}

/** Stops one of the cluster's programs, for failure tests. `TERM` allows a graceful shutdown, and `KILL` does not. */
export async function stopClusterProgram(name: string, signal: "TERM" | "KILL" = "TERM"): Promise<void> {
  await stopProgram(findProgram(name).name, signal);
}

/** Restarts a program that was stopped. */
export function startClusterProgram(name: string): void {
  startProgram(findProgram(name));
}

function findProgram(name: string): Program {
  const all = programs(runningStore() ?? "etcd");
  const program = all.find((candidate) => candidate.name === name);
  if (program === undefined)
    throw new Error(`${name} is not one of ${all.map((candidate) => candidate.name).join(", ")}`);
  return program;
}
