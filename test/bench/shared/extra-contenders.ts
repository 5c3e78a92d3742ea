import { join } from "node:path";
import { ensureReleaseBuilt, releaseFolder } from "#/test/integration/promises/built-release.ts";
import { KVORUM, parseContender, splitFlags, type Contender } from "./contender.ts";
import { earlierCommit } from "./earlier-commit.ts";

/** Returns the servers of --also, with distinct labels. A commit can start only after `buildEarlierCommits`. */
export function extraContenders(
  also: readonly string[],
  memoryLimitMib?: number,
  findCommit = earlierCommit,
): readonly Contender[] {
  const seen = new Set<string>();
  return also.map((text, index) => {
    const number = String(index + 2);
    const contender = parseContender(`${KVORUM} ${number}`, text, memoryLimitMib);
    const commit = findCommit(splitFlags(text).name);
    if (!commit) return contender;
    const { name } = commit;
    const label = seen.has(name) ? `${name} ${number}` : name;
    seen.add(name);
    const command = [join(releaseFolder(commit), "dist/bin/etcd")] as const;
    return { ...contender, label, binary: { name, command, isKvorum: true }, isReference: true };
  });
}

/** Builds each commit that --also names, unless the cache has it. */
export async function buildEarlierCommits(also: readonly string[]): Promise<void> {
  const commits = also.flatMap((text) => earlierCommit(splitFlags(text).name) ?? []);
  for (const commit of commits) await ensureReleaseBuilt(commit);
}
