import { homedir } from "node:os";
import { join } from "node:path";

/** Returns the folder for this project's downloads, builds and throwaway clusters. */
export function cacheFolder(): string {
  return join(process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"), "kvorum");
}
