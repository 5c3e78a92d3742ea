import { join } from "node:path";
import { commandInterfaces } from "./command-interfaces.ts";
import { fileInterfaces } from "./file-interfaces.ts";
import { servedInterfaces } from "./served-interfaces.ts";

/** The interfaces of the last release, one in each line. */
export const PROMISED_INTERFACES_PATH = join(import.meta.dirname, "interfaces.txt");

/** The interfaces that have been removed on purpose. Each has its upgrade step in the changelog. */
const REMOVED: ReadonlySet<string> = new Set(["metric member kvorum_store_migrating gauge"]);

/** Lists every interface that users can rely on in a built tree, as sorted lines. */
export async function listInterfaces(root: string): Promise<readonly string[]> {
  const lines = [
    ...(await servedInterfaces(root)),
    ...(await commandInterfaces(root)),
    ...(await fileInterfaces(root)),
  ];
  return [...new Set(lines)].toSorted();
}

/** Returns the interfaces of a release that have been removed, and the inputs that have since become required. */
export function breakingChanges(released: readonly string[], current: readonly string[]): readonly string[] {
  const [before, now] = [new Set(released), new Set(current)];
  const removed = released.filter((line) => !now.has(line) && !REMOVED.has(line) && !line.includes(" requires "));
  const newlyRequired = current.filter((line) => {
    const [path = "", name] = line.split(" requires ");
    return (
      name !== undefined && !before.has(line) && before.has(`${path} is object`) && !/^crd [\w/]+\.status/.test(path)
    );
  });
  return [...removed, ...newlyRequired];
}
