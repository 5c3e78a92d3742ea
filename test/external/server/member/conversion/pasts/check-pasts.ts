import { rmSync } from "node:fs";
import { join } from "node:path";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { errorChainMessages } from "#/tools/error-chain-messages.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { PastCluster } from "./past-cluster.ts";
import { Past } from "./past.ts";
import { etcdReleases, type Release } from "./releases.ts";
import { RoundTrip } from "./round-trip.ts";

/** A past mostly waits for elections and for etcd's timers. */
const CONCURRENT_PASTS = 4;
/** etcd does not survive every past of its own. A larger share than this means that the generator is broken. */
const MAX_SKIPPED_SHARE = 0.25;

export interface PastOptions {
  readonly seed: number;
  readonly pasts: number;
  readonly keep: boolean;
  /** The built source tree whose Kvorum is tested. */
  readonly root: string;
}

/** Takes clusters with seeded pasts to Kvorum and back. Each past has a seed of its own, from `seed` upward. */
export async function checkPasts(folder: string, options: PastOptions, verdicts: Verdicts): Promise<void> {
  const releases = etcdReleases();
  const maxSkipped = Math.ceil(MAX_SKIPPED_SHARE * options.pasts);
  let [nextSeed, skipped] = [options.seed, 0];
  const work = async (): Promise<void> => {
    while (nextSeed - options.seed - skipped < options.pasts && skipped <= maxSkipped) {
      const seed = nextSeed++;
      const own = join(folder, String(seed));
      const outcome = await checkPast(own, seed, releases, options.root, verdicts);
      if (outcome === "skipped") skipped++;
      if (!options.keep || outcome === "passed") rmSync(own, { recursive: true });
    }
  };
  await Promise.all(Array.from({ length: CONCURRENT_PASTS }, work));
  verdicts.check(skipped <= maxSkipped, `etcd itself failed in ${skipped} further pasts`);
}

async function checkPast(folder: string, seed: number, releases: readonly Release[], root: string, verdicts: Verdicts) {
  const random = seededRandom(seed);
  const snapshotCount = [10, 100, 100_000][random.below(3)];
  const size = random.below(4) === 0 ? 1 : 3;
  await using cluster = await PastCluster.create(folder, size, [`--snapshot-count=${snapshotCount}`]);
  const past = new Past(cluster, releases, random);
  const describe = (error?: unknown): string =>
    [`seed ${seed}: ${past.events.join("; ")}`, ...(error ? errorChainMessages(error) : [])].join("\n       ");
  const etcdFailure = await past.make().catch((error: unknown) => error);
  if (etcdFailure) {
    verdicts.report(`etcd itself fails with ${describe(etcdFailure)}`);
    return "skipped";
  }
  const failure = await new RoundTrip(past, root).run().catch((error: unknown) => error);
  return verdicts.check(!failure, describe(failure)) ? "passed" : "failed";
}
