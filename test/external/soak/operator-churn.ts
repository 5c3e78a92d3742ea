import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { OPERATOR_NODE_FLAGS } from "#/tools/build/launcher.ts";
import { etcdCluster, PLAIN } from "#/test/support/operator/operator-objects.ts";
import { mebibytes } from "#/test/support/processes/process-stats.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { SimulatedKubernetes } from "#/test/integration/operator/operator-idle/simulated-kubernetes.ts";
import { checkLevelsOff, probeOption, sampleProcess, sampleText, type ProcessSample } from "./process-sample.ts";
import { repeatRounds, type SoakContext, type SoakPart } from "./soak-part.ts";

const MIN_CLUSTERS = 200;
const CLUSTERS_PER_ROUND = 10;
/** Certificates take most of the time, so only some clusters of a round have TLS. */
const TLS_CLUSTERS_PER_ROUND = 2;
/** How far the operator's clock moves between two rounds. It is longer than any of its caches keeps an entry. */
const SHIFT_MS = 900_000;
/** A long run pauses, so that its rounds take at least this long. */
const ROUND_MS = 20_000;
/** How much larger than after the first round the heap may be at the end. */
const MAX_HEAP_GAIN_BYTES = 3 * 2 ** 20;
const WAIT = { timeoutMs: 300_000, everyMs: 100 };

/** A real operator process creates and deletes clusters of three simulated members, each under a new name. */
export const operatorChurn: SoakPart = { name: "operator", minutes: 3, run };

async function run({ verdicts, folder, durationMs, plantOptions }: SoakContext): Promise<void> {
  await using simulated = new SimulatedKubernetes();
  const nodeFlags = [...OPERATOR_NODE_FLAGS, probeOption(folder), ...plantOptions];
  const operator = await simulated.start({ built: "source", nodeFlags, holdsLease: false });
  const samples: ProcessSample[] = [];
  const minRounds = MIN_CLUSTERS / CLUSTERS_PER_ROUND;
  const rounds = await repeatRounds({ durationMs, minRounds }, async (round) => {
    const pace = sleep(Math.min(ROUND_MS, durationMs / minRounds));
    await createAndDelete(simulated, round);
    await pace;
    // The operator's pool has as many connections as its last burst of calls needed.
    simulated.kube.closeIdleConnections();
    const sample = await sampleProcess(folder, operator.pid ?? 0);
    samples.push(sample);
    await shiftClock(operator);
    return sampleText(sample);
  });
  verdicts.report(`the operator has created and deleted ${String(rounds * CLUSTERS_PER_ROUND)} clusters`);
  checkLevelsOff(verdicts, "operator", samples);
  // A cache that fills up during the warm-up would level off too.
  const gainBytes = (samples.at(-1)?.heapBytes ?? NaN) - (samples[0]?.heapBytes ?? NaN);
  verdicts.check(
    gainBytes <= MAX_HEAP_GAIN_BYTES,
    `operator: the heap has gained ${mebibytes(gainBytes)} since the first round (at most ${mebibytes(MAX_HEAP_GAIN_BYTES)})`,
  );
}

async function createAndDelete(simulated: SimulatedKubernetes, round: number): Promise<void> {
  const { objects, members } = simulated;
  const names = Array.from({ length: CLUSTERS_PER_ROUND }, (_, index) => `db-${String(round)}-${String(index)}`);
  for (const [index, name] of names.entries())
    objects.create("clusters", etcdCluster({ replicas: 3, ...(index >= TLS_CLUSTERS_PER_ROUND && PLAIN) }, name));
  await waitUntil("the clusters are bootstrapped", () => simulated.isBootstrapped || undefined, WAIT);
  for (const name of names) objects.delete("clusters", name);
  const isGone = (): boolean => objects.list("clusters").length + objects.list("pods").length === 0;
  await waitUntil("the clusters are gone", () => isGone() || undefined, WAIT);
  // The operator leaves the volumes and what is needed to adopt them.
  for (const kind of ["claims", "secrets"] as const)
    for (const { metadata } of objects.list(kind)) objects.delete(kind, metadata.name);
  members.rafts.clear();
  simulated.dropRecords();
}

async function shiftClock(operator: ChildProcess): Promise<void> {
  operator.send({ shiftMs: SHIFT_MS });
  await once(operator, "message");
}
