import { must } from "../../../../server/base/assert.ts";
import { processCpuSeconds } from "../../../support/processes/process-stats.ts";
import { FIXED_BYTES } from "../../shared/disk.ts";
import type { Figures } from "../../shared/driver.ts";
import { asDetail, loadCurves, memoryCurve, type Axis } from "../axis.ts";
import { anonymousMib } from "../peak-memory.ts";
import { CLIENTS, type Trial } from "../trial.ts";

const KINDS = ["key", "range"] as const;
type Kind = (typeof KINDS)[number];

/** The maximum number of watchers that one put matches. It must equal the value in `driver/many-watchers.go`. */
const SHARED_WATCHERS = 100;

/** The benchmark that increases the number of watchers. Each put matches only a few of them. */
export const WATCHERS: Axis = {
  name: "watchers",
  unit: "watchers",
  method:
    "A fresh member has watchers of single keys or of ranges, on 10 streams. A put of 256 bytes matches 0, 1 or 100 of them. " +
    "Every event must arrive. The CPU time includes the delivery of events that lag behind the puts. The put rate does not include that time.",
  defaultPoints: () => [1000, 10_000, 100_000],
  minPoint: SHARED_WATCHERS + 1,
  curves: [
    ...KINDS.flatMap((kind) => [0, 1, SHARED_WATCHERS].flatMap((matches) => loadCurves(stepName(kind, matches)))).map(
      (curve) => (curve.figure === "cpuMicros" ? curve : asDetail(curve)),
    ),
    ...KINDS.map((kind) => memoryCurve(stepName(kind, 0))),
  ],
  diskBytes: () => 2 * FIXED_BYTES,
  start: (trial) =>
    Promise.resolve(async (watchers) => {
      for (const kind of KINDS) await measurePuts(trial, kind, watchers);
    }),
};

function stepName(kind: Kind, matches: number): string {
  return `put to ${String(matches)} ${kind} ${matches === 1 ? "watcher" : "watchers"}`;
}

/**
 * Measures all phases in one run of the driver, which is the Go load generator, because the watchers are canceled when
 * their client exits. The first phase is the warm-up.
 */
async function measurePuts(trial: Trial, kind: Kind, watchers: number): Promise<void> {
  const member = (await trial.freshCluster()).member(0);
  let startCpuSeconds: number | undefined;
  const onPhase = ({ matches, operations, ...figures }: Figures): void => {
    if (matches === undefined || !member.isRunning) return;
    const cpuSeconds = processCpuSeconds(member.pid);
    if (startCpuSeconds !== undefined) {
      const cpuMicros = ((cpuSeconds - startCpuSeconds) * 1e6) / must(operations);
      trial.options.record(stepName(kind, matches), { ...figures, cpuMicros, anonymousMib: anonymousMib(member.pid) });
    }
    startCpuSeconds = cpuSeconds;
  };
  const driver = trial.driver({ keys: watchers, valueBytes: 256 }, { onPhase });
  await trial.run(`${kind} watchers`, () => driver(member.clientUrl, `${kind}-watchers`, CLIENTS));
}
