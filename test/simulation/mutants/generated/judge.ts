import { basename, dirname } from "node:path";
import type { SourceCopy } from "../source-copy.ts";
import { overlap, type GeneratedMutant } from "./draw-sample.ts";
import type { Site } from "./find-sites.ts";
import type { CoveredTest } from "./measure-coverage.ts";
import { inBatches, runTests, share, type TestRun } from "./run-tests.ts";

/** What loading a test file adds to its own time. */
const LOAD_SECONDS = 1;
const CLOSEST_TESTS_SECONDS = 6;
const BATCH_SECONDS = 60;

const secondsOf = ({ seconds }: CoveredTest): number => seconds + LOAD_SECONDS;
const reaches = (test: CoveredTest, { site }: GeneratedMutant): boolean => test.sites.has(site.id);

/**
 * Finds the mutants that the tests catch. Each mutant first meets its closest tests alone, which catch most. The others
 * are then planted together, so that every remaining test runs once instead of once for each survivor.
 */
export class Judge {
  /** The failure that each caught mutant causes. */
  readonly caught = new Map<GeneratedMutant, string>();
  readonly #tests: readonly CoveredTest[];
  /** The tests that have passed here without a mutant. */
  readonly #provenTests = new Set<CoveredTest>();
  readonly #sitesByFile: ReadonlyMap<string, readonly Site[]>;
  readonly #onCaught: (mutant: GeneratedMutant, reason: string) => void;

  constructor(
    tests: readonly CoveredTest[],
    sites: readonly Site[],
    onCaught: (mutant: GeneratedMutant, reason: string) => void,
  ) {
    this.#tests = tests;
    this.#sitesByFile = Map.groupBy(sites, ({ file }) => file);
    this.#onCaught = onCaught;
  }

  async tryClosestTests(copies: readonly SourceCopy[], mutants: readonly GeneratedMutant[]): Promise<void> {
    await share(copies, mutants, (copy, mutant) => this.#sift(copy, [mutant], this.#closestTests(mutant)));
  }

  async tryAllTests(copies: readonly SourceCopy[], mutants: readonly GeneratedMutant[]): Promise<void> {
    const alive = mutants.filter((mutant) => !this.caught.has(mutant));
    const tests = this.#tests.filter((test) => alive.some((mutant) => reaches(test, mutant)));
    const batches = inBatches(
      tests.toSorted((a, b) => a.seconds - b.seconds),
      secondsOf,
      BATCH_SECONDS,
    );
    await share(copies, batches, (copy, batch, index) => {
      console.log(`     ${mutants.length - this.caught.size} mutants are left, run ${index + 1} of ${batches.length}`);
      return this.#sift(copy, alive, batch);
    });
  }

  /** Prefers the tests that are named after the file, and then those that run most of it in the least time. */
  #closestTests(mutant: GeneratedMutant): readonly CoveredTest[] {
    const { file } = mutant.site;
    const closeness = (test: CoveredTest): number => {
      const covered = this.#sitesByFile.get(file).filter(({ id }) => test.sites.has(id)).length;
      const isNamesake = basename(test.name).startsWith(basename(file, ".ts"));
      const isNeighbor = test.name.includes(dirname(file).replace("server/", ""));
      return (covered ** 2 * (isNamesake ? 8 : 1) * (isNeighbor ? 2 : 1)) / Math.sqrt(secondsOf(test));
    };
    const ranked = this.#tests
      .filter((test) => reaches(test, mutant) && secondsOf(test) < 3 * CLOSEST_TESTS_SECONDS)
      .toSorted((a, b) => closeness(b) - closeness(a));
    return inBatches(ranked, secondsOf, CLOSEST_TESTS_SECONDS)[0] ?? [];
  }

  /** Plants the mutants together. After a failure it halves them, so a mutant is caught only if it fails alone. */
  async #sift(copy: SourceCopy, mutants: readonly GeneratedMutant[], tests: readonly CoveredTest[]): Promise<void> {
    const planted = mutants.filter((mutant) => !this.caught.has(mutant) && tests.some((test) => reaches(test, mutant)));
    const reached = tests.filter((test) => planted.some((mutant) => reaches(test, mutant)));
    if (planted.length === 0) return;
    if (planted.some((a) => planted.some((b) => a !== b && overlap(a.site, b.site))))
      return this.#siftHalves(copy, planted, reached);
    const { isPassed, passed, failed, reason } = await runWith(copy, planted, reached);
    if (isPassed) return;
    const suspects = failed.length > 0 ? reached.filter(({ name }) => failed.includes(name)) : reached;
    if (planted.length > 1) await this.#siftHalves(copy, planted, suspects);
    else if ((await this.#isToBlame(copy, planted[0], suspects)) && !this.caught.has(planted[0])) {
      this.caught.set(planted[0], reason);
      this.#onCaught(planted[0], reason);
    }
    await this.#sift(
      copy,
      planted,
      reached.filter((test) => !suspects.includes(test) && !passed.has(test.name)),
    );
  }

  /** A test that fails by chance, on a busy machine or without any mutant must not raise the score. */
  async #isToBlame(copy: SourceCopy, mutant: GeneratedMutant, tests: readonly CoveredTest[]): Promise<boolean> {
    if ((await runWith(copy, [mutant], tests)).isPassed) return false;
    const unproven = tests.filter((test) => !this.#provenTests.has(test));
    if (unproven.length > 0 && !(await runWith(copy, [], unproven)).isPassed) return false;
    for (const test of unproven) this.#provenTests.add(test);
    return true;
  }

  async #siftHalves(
    copy: SourceCopy,
    mutants: readonly GeneratedMutant[],
    tests: readonly CoveredTest[],
  ): Promise<void> {
    const suspects = mutants.filter((mutant) => tests.some((test) => reaches(test, mutant)));
    const half = Math.ceil(suspects.length / 2);
    await this.#sift(copy, suspects.slice(0, half), tests);
    await this.#sift(copy, suspects.slice(half), tests);
  }
}

function runWith(
  copy: SourceCopy,
  mutants: readonly GeneratedMutant[],
  tests: readonly CoveredTest[],
): Promise<TestRun> {
  // A mutant may loop forever, which no timeout of a test can interrupt.
  const limitMs = 45_000 + 4000 * tests.reduce((sum, test) => sum + secondsOf(test), 0);
  const edits = mutants.map(({ site, replace }) => ({ ...site, replace }));
  return copy.withEdits(edits, () => runTests(copy, tests, limitMs, true));
}
