import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { STORES, type Store } from "./control-plane.ts";
import { machinePid } from "./machine.ts";
import { stateFolder } from "./layout.ts";

const storeNameFile = join(stateFolder, "store");

/** Returns the store of the running cluster, or undefined if no cluster is running. */
export function runningStore(): Store | undefined {
  if (machinePid() === undefined || !existsSync(storeNameFile)) return undefined;
  const name = readFileSync(storeNameFile, "utf8");
  return STORES.find((store) => store === name);
}

/** Records the cluster's store in a file, for later commands. */
export function recordStore(store: Store): void {
  writeFileSync(storeNameFile, store);
}
