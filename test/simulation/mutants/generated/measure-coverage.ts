import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { cacheFolder } from "#/tools/cache-folder.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import type { SourceCopy } from "../source-copy.ts";
import { ciTests, type CiTest } from "./ci-tests.ts";
import { shortHash, type Site } from "./find-sites.ts";
import { probeEdits } from "./probe-edits.ts";
import { inBatches, runTests, share } from "./run-tests.ts";

const SAVED_FILE = join(cacheFolder(), "mutant-coverage.json");
const HITS_FILE = "test/simulation/mutants/generated/hits.log";
const FILES_PER_RUN = 40;
const MAX_RUN_MS = 30 * 60_000;

/** A test that passes without a mutant, and the IDs of the sites that it reaches. */
export interface CoveredTest extends CiTest {
  readonly seconds: number;
  readonly sites: ReadonlySet<string>;
}

type Saved = Record<string, { readonly hash: string; readonly seconds: number; readonly sites: readonly string[] }>;

/**
 * Runs the tests with a probe at every site. Also returns the names of those that fail. With `reuses`, a test whose file
 * has not changed keeps the result of the last measurement.
 */
export async function measureCoverage(
  copies: readonly SourceCopy[],
  sites: readonly Site[],
  reuses: boolean,
): Promise<{ readonly tests: readonly CoveredTest[]; readonly failed: readonly string[] }> {
  const saved: Saved = reuses && existsSync(SAVED_FILE) ? JSON.parse(readFileSync(SAVED_FILE, "utf8")) : {};
  const all = ciTests();
  const hashes = new Map(all.map(({ name }) => [name, shortHash(readFileSync(join(repositoryRoot, name), "utf8"))]));
  const isMeasured = ({ name }: CiTest): boolean => saved[name]?.hash === hashes.get(name);
  const batches = inBatches(
    all.filter((test) => !isMeasured(test)),
    () => 1,
    FILES_PER_RUN,
  );
  const edits = probeEdits(sites);
  mkdirSync(cacheFolder(), { recursive: true });
  await share(copies, batches, async (copy, batch, index) => {
    console.log(`     coverage, run ${index + 1} of ${batches.length}: from ${batch[0].name}`);
    writeFileSync(join(copy.root, HITS_FILE), `#${join(copy.root, batch[0].name)}\n`);
    const { passed } = await copy.withEdits(edits, () => runTests(copy, batch, MAX_RUN_MS, false));
    const hits = readHits(copy);
    for (const [name, seconds] of passed)
      saved[name] = {
        hash: hashes.get(name),
        seconds,
        sites: Array.from(hits.get(name) ?? [], (hit) => sites[hit].id),
      };
    writeFileSync(`${SAVED_FILE}.new`, JSON.stringify(saved));
    renameSync(`${SAVED_FILE}.new`, SAVED_FILE);
  });
  return {
    tests: all
      .filter(isMeasured)
      .map((test) => ({ ...test, seconds: saved[test.name].seconds, sites: new Set(saved[test.name].sites) })),
    failed: all.filter((test) => !isMeasured(test)).map(({ name }) => name),
  };
}

function readHits({ root }: SourceCopy): ReadonlyMap<string, ReadonlySet<number>> {
  const hits = new Map<string, ReadonlySet<number>>();
  for (const section of readFileSync(join(root, HITS_FILE), "utf8").split("#").slice(1)) {
    const [path, ...numbers] = section.trimEnd().split("\n");
    const name = relative(root, path);
    hits.set(name, new Set([...(hits.get(name) ?? []), ...numbers.map(Number)]));
  }
  return hits;
}
