import { runningStore } from "./running-store.ts";
import { kubectl } from "./kubectl.ts";
import { isRunning, logFile } from "./program.ts";
import { programs } from "./programs.ts";

/** Returns a status report on the cluster's programs, its node and its pods, as lines of text. */
export async function status(): Promise<readonly string[]> {
  const store = runningStore();
  if (store === undefined) return ["no cluster is running"];
  const rows = programs(store).map(
    ({ name }) => `${isRunning(name) ? "runs " : "ENDED"}  ${name.padEnd(24)}${logFile(name)}`,
  );
  return [`a cluster is running with the store ${store}`, ...rows, "", ...(await listNodesAndPods())];
}

async function listNodesAndPods(): Promise<readonly string[]> {
  try {
    const output = await kubectl("get", "nodes,pods", "--all-namespaces", "--output=wide", "--request-timeout=5s");
    return output.trimEnd().split("\n");
  } catch (error) {
    return [`the API server does not respond: ${String(error)}`];
  }
}
