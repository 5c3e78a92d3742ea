import { setTimeout as sleep } from "node:timers/promises";
import type { StepResult } from "../shared/comparison.ts";
import { CpuMeter, withCpuPerOperation } from "../shared/cpu-meter.ts";
import { supervise } from "../shared/supervise.ts";
import { formatNumber } from "../shared/table.ts";
import type { Sizes } from "./sizes.ts";
import type { Testbed } from "./testbed.ts";

const CONCURRENT_HANDSHAKES = 16;
/** V8 collects the garbage of the handshakes twice in about the first 20 s. */
const REST_SECONDS = 25;
const IDLE_SECONDS = 10;

/** Opens many connections to a follower, and then leaves them idle. */
export async function* runConnections(testbed: Testbed, { connections }: Sizes): AsyncGenerator<StepResult> {
  const { members, follower } = testbed;
  const flags = { keys: connections, clients: CONCURRENT_HANDSHAKES };
  const driver = testbed.startDriver("idle-connections", [follower], flags);
  const step = `${formatNumber(connections)} connections to one member`;
  const figures = await supervise(step, members, async () => {
    const opening = await withCpuPerOperation([follower], async () => {
      await driver.run("open");
      return { operations: connections };
    });
    await sleep(REST_SECONDS * 1000);
    const meter = new CpuMeter([follower]);
    await sleep(IDLE_SECONDS * 1000);
    return { ...opening, idleCpuPercent: meter.percent() };
  });
  yield { step, figures };
}
