import { readdirSync, readFileSync } from "node:fs";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { Cluster, type ClusterMember } from "#/test/support/members/cluster.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { trendOf, type Point } from "#/test/support/metrics/trend.ts";
import { mebibytes, processCpuSeconds } from "#/test/support/processes/process-stats.ts";
import { folderUsage } from "./folder-usage.ts";
import { checkLevelsOff, probeOption, sampleProcess, type ProcessSample } from "./process-sample.ts";
import { restartCpuSeconds } from "./restart-cost.ts";
import { repeatRounds, type SoakContext, type SoakPart } from "./soak-part.ts";
import { BYTES_PER_STEP, PUTS_PER_STEP, WriteChurn, type KeyChoice } from "./write-churn.ts";
import { withNodeOptions } from "#/test/support/processes/node-options.ts";

/** A round writes more than a WAL segment and the value files' garbage hold, so it sees a whole cycle of each. */
const STEPS_PER_ROUND = 12;
const MIN_ROUNDS = 14;
const MAX_RESTARTS = 20;
/** The growth of the MANIFEST and the LOG after which the member reopens its store, which is about once a round. */
const REOPEN_BYTES = 16 * 1024;
const MIN_REOPENINGS = 3;
/**
 * How much a kind of file may grow after the warm-up, as a share of its size. A file that grows in step with the
 * writes reaches 0.8, however few bytes each write adds.
 */
const MAX_FILE_GROWTH = 1 / 2;
/** The same for CPU time, which varies with the load of the machine. */
const MAX_CPU_GROWTH = 2 / 3;
/** The log, the store's buffers and its open files vary with the phase of the flushes and compactions. */
const ALLOWED_GROWTH = { bufferBytes: 12 * 1024 * 1024, nativeBytes: 40 * 1024 * 1024, descriptors: 12 };

/** The measurements of one round. */
interface Round {
  readonly puts: number;
  /**
   * The upper quartile of the sizes of each kind of file. Most kinds grow and shrink in cycles, whose tops are steady.
   * The maximum is not, because two WAL segments coexist only for a moment.
   */
  readonly fileBytes: ReadonlyMap<string, number>;
  readonly putCpuSeconds: number;
  readonly restartCpuSeconds: number | undefined;
  readonly sample: ProcessSample;
}

/** Writes gigabytes to a member whose data keeps its size. */
export function endlessWrites(name: string, keys: KeyChoice): SoakPart {
  return {
    name,
    minutes: 2.5,
    async run(context) {
      const cluster = await Cluster.create({
        binary: serverBinary("kvorum"),
        size: 1,
        // Each entry has a hundred puts, so a longer log would make the buffers vary by tens of megabytes.
        flags: ["--snapshot-count=20", "--snapshot-catchup-entries=10", "--election-timeout=10000"],
        wrapper: () => [
          ...withNodeOptions([probeOption(context.folder), ...context.plantOptions].join(" ")),
          `KVORUM_STORE_REOPEN_BYTES=${String(REOPEN_BYTES)}`,
        ],
      });
      try {
        await cluster.start();
        await soak(cluster.member(0), keys, context);
      } finally {
        await cluster.destroy(context.keep);
      }
    },
  };
}

async function soak(member: ClusterMember, keys: KeyChoice, context: SoakContext): Promise<void> {
  const { verdicts, folder, durationMs } = context;
  const churn = new WriteChurn(member.client, keys);
  let nextRestartMs = 0;
  const rounds: Round[] = [];
  const manifests = new Set<string>();
  await repeatRounds({ durationMs, minRounds: MIN_ROUNDS, restShare: 1 }, async () => {
    const isRestartDue = performance.now() >= nextRestartMs;
    if (isRestartDue) nextRestartMs = performance.now() + durationMs / MAX_RESTARTS;
    rounds.push({
      ...(await writeRound(member, churn)),
      restartCpuSeconds: isRestartDue ? await restartCpuSeconds(member) : undefined,
      sample: await sampleProcess(folder, member.pid),
    });
    const paths = readdirSync(member.dataDir, { recursive: true, encoding: "utf8" });
    for (const path of paths) if (/store-\w+\/MANIFEST-\d+$/.test(path)) manifests.add(path);
    const usedBytes = [...folderUsage(member.dataDir).values()].reduce((sum, size) => sum + size, 0);
    return `${mebibytes(churn.steps * BYTES_PER_STEP)} written, ${mebibytes(usedBytes)} on disk`;
  });
  verdicts.report(`${String(churn.steps * PUTS_PER_STEP)} puts wrote ${mebibytes(churn.steps * BYTES_PER_STEP)}`);
  checkFiles(verdicts, rounds);
  const reopenings = readFileSync(member.logPath, "utf8").split("reopened the store").length - 1;
  verdicts.check(
    reopenings >= MIN_REOPENINGS && manifests.size > MIN_REOPENINGS,
    `the member reopened its store several times: ${String(reopenings)} in its log, ${String(manifests.size)} MANIFESTs seen`,
  );
  checkCpuTime(
    verdicts,
    "a thousand puts",
    rounds.map(({ puts, putCpuSeconds }) => [puts, putCpuSeconds * 1000]),
  );
  checkCpuTime(
    verdicts,
    "a restart",
    rounds.flatMap(({ puts, restartCpuSeconds: seconds }) => (seconds === undefined ? [] : [[puts, seconds]])),
  );
  checkLevelsOff(
    verdicts,
    member.name,
    rounds.map(({ sample }) => sample),
    ALLOWED_GROWTH,
  );
  verdicts.check(await churn.isIntact(), "the member has exactly the keys and values that were written last");
}

async function writeRound(
  member: ClusterMember,
  churn: WriteChurn,
): Promise<Pick<Round, "puts" | "fileBytes" | "putCpuSeconds">> {
  const usages: ReadonlyMap<string, number>[] = [];
  const startSeconds = processCpuSeconds(member.pid);
  for (let step = 0; step < STEPS_PER_ROUND; step++) {
    await churn.step();
    usages.push(folderUsage(member.dataDir));
  }
  const putCpuSeconds = (processCpuSeconds(member.pid) - startSeconds) / (STEPS_PER_ROUND * PUTS_PER_STEP);
  return { puts: churn.steps * PUTS_PER_STEP, fileBytes: upperQuartiles(usages), putCpuSeconds };
}

function upperQuartiles(usages: readonly ReadonlyMap<string, number>[]): ReadonlyMap<string, number> {
  const quartileOf = (kind: string): number =>
    usages.map((usage) => usage.get(kind) ?? 0).toSorted((a, b) => a - b)[Math.floor(usages.length * 0.75)] ?? 0;
  return new Map(usages.flatMap((usage) => [...usage.keys()]).map((kind) => [kind, quartileOf(kind)]));
}

function checkFiles(verdicts: Verdicts, rounds: readonly Round[]): void {
  const kinds = new Set(rounds.flatMap(({ fileBytes }) => [...fileBytes.keys()]));
  let constantKinds = 0;
  for (const kind of [...kinds].toSorted()) {
    const { slope, growth, level } = trendOf(rounds.map(({ puts, fileBytes }) => [puts, fileBytes.get(kind) ?? 0]));
    if (slope === 0) constantKinds++;
    else
      verdicts.check(
        growth <= level * MAX_FILE_GROWTH,
        `${kind} does not grow with the writes: ${(level / 1000).toFixed(1)} KB, and ${(slope * 1000).toFixed(1)} KB more for a million puts`,
      );
  }
  verdicts.report(`${String(constantKinds)} other kinds of file have a slope of 0`);
}

function checkCpuTime(verdicts: Verdicts, work: string, seconds: readonly Point[]): void {
  const { growth, level } = trendOf(seconds);
  verdicts.check(
    growth <= level * MAX_CPU_GROWTH,
    `the CPU time of ${work} stays at ${(level * 1000).toFixed(0)} ms, with a growth of ${(growth * 1000).toFixed(0)} ms after the warm-up`,
  );
}
