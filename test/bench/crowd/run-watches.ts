import { setTimeout as sleep } from "node:timers/promises";
import { must } from "#/server/lib/base/assert.ts";
import type { StepResult } from "../shared/comparison.ts";
import { withCpuPerOperation } from "../shared/cpu-meter.ts";
import type { Figures } from "../shared/driver.ts";
import { supervise } from "../shared/supervise.ts";
import { formatNumber } from "../shared/table.ts";
import type { Sizes } from "./sizes.ts";
import { besideBystander, type Testbed } from "./testbed.ts";

/** A burst is short, so the bystander calls more often than beside the crowd. */
const BYSTANDER_RATE = 100;
const RESUMING_STREAMS = 100;
const WARM_UP_MS = 500;

interface Burst {
  readonly watches: number;
  readonly streams: number;
  /** The revisions of each key that its watch has missed. */
  readonly versions: number;
}

/** Resumes watches of one key each from before a long history, in which every revision belongs to one of them. */
export async function* runResume(testbed: Testbed, sizes: Sizes): AsyncGenerator<StepResult> {
  for (const watches of [sizes.fewWatches, sizes.manyWatches]) {
    const step = `${formatNumber(watches)} watches resume over ${formatNumber(sizes.revisions)} revisions`;
    const burst = { watches, streams: RESUMING_STREAMS, versions: sizes.revisions / watches };
    const { seconds, ...figures } = await supervise(step, testbed.members, () => measureBurst(testbed, burst));
    yield { step, figures: { ...figures, resumeSeconds: must(seconds) } };
  }
}

/** Has one client create many watches without waiting for the responses. */
export async function* runCreates(testbed: Testbed, { manyWatches }: Sizes): AsyncGenerator<StepResult> {
  const step = `one client creates ${formatNumber(manyWatches)} watches`;
  const burst = { watches: manyWatches, streams: 1, versions: 0 };
  const { seconds, ...figures } = await supervise(step, testbed.members, () => measureBurst(testbed, burst));
  yield { step, figures: { ...figures, createSeconds: must(seconds) } };
}

/** The watches and the bystander use the same follower. */
async function measureBurst({ follower, startDriver, settle }: Testbed, burst: Burst): Promise<Figures> {
  const { watches, streams, versions } = burst;
  const flags = { keys: watches, clients: streams, prefix: `/burst/${String(watches)}/` };
  await using driver = startDriver("watch-burst", [follower], flags);
  await using bystander = startDriver("bystander", [follower], { rate: BYSTANDER_RATE });
  await driver.run(`write ${String(versions)}`);
  // A member's first put and get are slow without any burst.
  await besideBystander(bystander, () => sleep(WARM_UP_MS, {}));
  await settle();
  return await besideBystander(bystander, () =>
    withCpuPerOperation([follower], async () => ({ ...(await driver.run("watch")), operations: watches })),
  );
}
