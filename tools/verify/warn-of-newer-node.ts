import { spawnSync } from "node:child_process";
import { NODE_PACKAGES } from "../build/pinned-node.ts";

/**
 * `node tools/verify/warn-of-newer-node.ts`: prints a warning for GitHub Actions for each platform whose pinned Node is
 * not the newest of its major version on npm. It needs no installed dependencies.
 */
for (const [name, pinned] of Object.entries(NODE_PACKAGES)) {
  const newer = newerVersions(name, pinned);
  if (newer === undefined) warn(`npm did not list the versions of ${name}, so its pin was not checked.`);
  else if (newer.length > 0)
    warn(`${name} is pinned at ${pinned}, and npm has ${newer.join(", ")}. See "Upgrading Node" in CONTRIBUTING.md.`);
  else console.log(`${name} ${pinned} is current`);
}

/** Returns the later releases of the same major version, or undefined if npm fails. */
function newerVersions(name: string, pinned: string): readonly string[] | undefined {
  // The range includes the pin, because npm treats a range without a match as an error.
  const { status, stdout } = spawnSync("npm", ["view", `${name}@^${pinned}`, "version", "--json"], {
    encoding: "utf8",
  });
  if (status !== 0) return undefined;
  const versions = [JSON.parse(stdout) as string | readonly string[]].flat();
  return versions.filter((version) => version !== pinned).toSorted(new Intl.Collator("en", { numeric: true }).compare);
}

function warn(message: string): void {
  console.log(`::warning title=The pinned Node::${message}`);
}
