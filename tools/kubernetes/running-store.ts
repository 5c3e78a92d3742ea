import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { STORES, type Store } from "./control-plane.ts";
import { machinePid } from "./machine.ts";
import { stateFolder } from "./layout.ts";

const storeNameFile = join(stateFolder, "store");

/**
 * Returns which server (etcd or Kvorum) stores the API server's data in the running cluster, or undefined if no cluster
 * is running.
 */
export function runningStore(): Store | undefined {
  if (machinePid() === undefined || !existsSync(storeNameFile)) return undefined;
  const name = readFileSync(storeNameFile, "utf8");
  return STORES.find((store) => store === name);
}

/** Records in a file which server stores the API server's data, so that later commands can look it up. */
export function recordStore(store: Store): void {
  writeFileSync(storeNameFile, store);
}
