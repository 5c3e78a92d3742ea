import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { findSites, shortHash, type Mutation, type Site, type Span } from "./find-sites.ts";

/** The modules that guard data and access. */
export const GUARDED_MODULES: readonly string[] = [
  ...["wal", "value-files", "snapshot"].map((name) => `server/storage/${name}`),
  ...["raft", "driver"].map((name) => `server/consensus/${name}`),
  ...["apply", "mvcc", "lease", "auth"].map((name) => `server/state/${name}`),
  ...["member/tasks", "member/data-dir", "security/tls", "process/io-threads"].map((name) => `server/${name}`),
  "operator/plan",
];

export interface GeneratedMutant extends Mutation {
  readonly id: string;
  readonly site: Site;
}

/** Returns the sites of all guarded modules. */
export function guardedSites(): readonly Site[] {
  const files = globSync(
    GUARDED_MODULES.map((folder) => `${folder}/**/*.ts`),
    { cwd: repositoryRoot },
  );
  return files.toSorted().flatMap((file) => findSites(file, readFileSync(join(repositoryRoot, file), "utf8")));
}

export function mutantsOf(sites: readonly Site[]): readonly GeneratedMutant[] {
  return sites.flatMap((site) =>
    site.mutations.map((mutation) => ({ ...mutation, site, id: shortHash(`${site.id} ${mutation.kind}`) })),
  );
}

/**
 * Draws mutants with equal chances. A change of the sources replaces only the mutants that it touches. No two of them
 * overlap, so that they can be planted together.
 */
export function drawSample(
  mutants: readonly GeneratedMutant[],
  size: number,
  seed: number,
): readonly GeneratedMutant[] {
  const ranked = mutants.map((mutant) => ({ mutant, rank: shortHash(`${seed} ${mutant.id}`) }));
  const sample = new Set<GeneratedMutant>();
  for (const { mutant } of ranked.toSorted((a, b) => (a.rank < b.rank ? -1 : 1))) {
    if (sample.size === size) break;
    if (!sample.values().some(({ site }) => overlap(site, mutant.site))) sample.add(mutant);
  }
  return mutants.filter((mutant) => sample.has(mutant));
}

export function overlap(a: Span, b: Span): boolean {
  return a.file === b.file && a.start < b.end && b.start < a.end;
}
