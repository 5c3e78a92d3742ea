import { isUtf8 } from "node:buffer";
import { existsSync, readFileSync } from "node:fs";
import { PluginError } from "./plugin-error.ts";

const COMMAND_LINE = "/proc/self/cmdline";

/**
 * Rejects an argument that is not valid UTF-8. Node has replaced the invalid bytes with U+FFFD, so the argument would
 * refer to a different key. Only Linux exposes the original bytes, which distinguish that case from a U+FFFD that the
 * user typed. On other systems, any argument with U+FFFD is rejected.
 */
export function requireTextArguments(args: readonly string[]): void {
  const index = args.findIndex((arg) => arg.includes("\uFFFD"));
  if (index < 0 || (existsSync(COMMAND_LINE) && isUtf8(readFileSync(COMMAND_LINE)))) return;
  throw new PluginError(
    `argument ${String(index + 1)} is not UTF-8, and the plugin cannot keep its bytes: pass a value on standard input, or run etcdctl itself for such a key`,
  );
}
