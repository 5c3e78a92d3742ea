import { rawArguments } from "../../server/cli/io/raw-arguments.ts";
import { PluginError } from "./plugin-error.ts";

/** Rejects an argument that is not valid UTF-8. Node has replaced its invalid bytes, so it would name another key. */
export function requireTextArguments(args: readonly string[]): void {
  const index = rawArguments(args).findIndex((arg) => !arg.isWellFormed());
  if (index < 0) return;
  throw new PluginError(
    `argument ${String(index + 1)} is not UTF-8, and the plugin cannot keep its bytes: pass a value on standard input, or run etcdctl itself for such a key`,
  );
}
