import { join, resolve } from "node:path";
import { isMapping } from "../../base/is-mapping.ts";
import { loadYamlLibrary } from "../sources/go-yaml.ts";
import { refusal, type ConfigRefusal } from "../refusal.ts";

type ReadFile = (path: string) => string;

/**
 * Refuses to start with an empty data directory if an older Kvorum release stored the member's data in a different one.
 * Older releases parsed the configuration file as YAML 1.2 with case-sensitive keys. For example, they ignored
 * `Data-Dir: d` and stored their data in the default data directory.
 */
export function refuseMovedDataDir(
  { path, text }: { readonly path: string; readonly text: string },
  dataDir: string,
  readFile: ReadFile,
): ConfigRefusal | undefined {
  const formerDir = formerDataDir(text);
  if (formerDir === undefined || resolve(formerDir) === resolve(dataDir)) return undefined;
  if (!containsMember(formerDir, readFile) || containsMember(dataDir, readFile)) return undefined;
  return refusal(
    `${path} sets the data directory to ${JSON.stringify(dataDir)}, which contains no member. An ` +
      `older release read this file differently and stored its data in ${JSON.stringify(formerDir)}: move ` +
      `that directory, or set data-dir: ${JSON.stringify(formerDir)}`,
  );
}

function formerDataDir(text: string): string | undefined {
  let file: unknown;
  try {
    file = loadYamlLibrary().parse(text, { logLevel: "error" });
  } catch {
    // Older releases rejected such a file.
    return undefined;
  }
  if (!isMapping(file)) return undefined;
  return scalarText(file["data-dir"]) || `${scalarText(file["name"]) || "default"}.etcd`;
}

function scalarText(value: unknown): string {
  return typeof value === "string" || typeof value === "number" || typeof value === "boolean" ? String(value) : "";
}

function containsMember(dataDir: string, readFile: ReadFile): boolean {
  try {
    readFile(join(dataDir, "member/format"));
    return true;
  } catch {
    return false;
  }
}
