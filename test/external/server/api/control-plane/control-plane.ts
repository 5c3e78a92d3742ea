import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Cluster } from "#/test/support/members/cluster.ts";
import { hashAgreement, hashText } from "#/test/support/clients/hash-agreement.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import {
  keepOption,
  parseNumber,
  seedOption,
  serverOption,
  suiteCommand,
} from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { makeStoreCertificate, startControlPlane, STORE_FLAGS, type ControlPlane } from "./start-control-plane.ts";
import {
  verifyRun,
  stopAndVerifyKills,
  verifyNoRestart,
  verifyDeploymentSizes,
  verifyClientCertificateRequired,
  printStats,
} from "./verify-run.ts";
import { MemberKiller } from "./member-killer.ts";
import { prepareRun, type Run, type RunOptions } from "./run.ts";

const values = suiteCommand(
  "control-plane",
  `A real Kubernetes control plane (API server, controller manager, scheduler) on three members that use TLS and require client
certificates. Deployments are scaled round by round, simulated nodes run their pods, ConfigMaps and Secrets are written, the
API server compacts, and each minute a member is killed with -9. No object may be lost, no watch may miss events, and no program
of the control plane may exit. The programs are built once, about ten minutes on two cores.

A short run of three minutes: --minutes 2 --deployments 10 --rounds 4`,
)
  .option("--minutes <n>", "duration of the run", parseNumber, 20)
  .option("--deployments <n>", "Deployments to scale", parseNumber, 50)
  .option("--rounds <n>", "rounds of scaling, spread over the time", parseNumber, 20)
  .option("--replicas <n>", "most pods of a deployment", parseNumber, 10)
  .option("--nodes <n>", "simulated nodes", parseNumber, 20)
  .option(
    "--compaction <n>",
    "seconds between two of the API server's compactions (default 300, in runs of less than 15 minutes 30)",
    parseNumber,
  )
  .option("--kill-every <n>", "seconds between two kills", parseNumber, 60)
  .addOption(serverOption())
  .addOption(seedOption("sizes and writes"))
  .addOption(keepOption())
  .parse()
  .opts();
const binary = serverBinary(values.server);

const MEMBERS = 3;
const MINUTE_MS = 60_000;
/** A run of at least this length covers Kubernetes' default compaction interval several times. */
const LONG_RUN_MINUTES = 15;
const verdicts = new Verdicts();
const { minutes } = values;
const options: RunOptions = {
  minutes,
  deployments: values.deployments,
  rounds: values.rounds,
  replicas: values.replicas,
  nodes: values.nodes,
  compactionMs: 1000 * (values.compaction ?? (minutes < LONG_RUN_MINUTES ? 30 : 300)),
  seed: values.seed,
};

await verdicts.conclude(async () => {
  console.log(`${binary.name}: ${values.minutes} min, ${values.deployments} deployments, --seed ${values.seed}`);
  const folder = mkdtempSync(join(tmpdir(), "kvorum-control-plane-"));
  const storeTls = await makeStoreCertificate(folder);
  const cluster = await Cluster.create({ binary, size: MEMBERS, tls: storeTls, flags: STORE_FLAGS });
  let hasPassed = false;
  try {
    await cluster.start();
    const { compactionMs } = options;
    await testControlPlane(
      cluster,
      await startControlPlane({ folder, storeUrls: cluster.endpoints, storeTls, compactionMs }),
    );
    hasPassed = !verdicts.hasFailed;
  } finally {
    await cluster.destroy(values.keep || !hasPassed);
    if (values.keep || !hasPassed) console.log(`logs of the control plane are kept in ${folder}`);
    else rmSync(folder, { recursive: true, force: true });
  }
});

async function testControlPlane(cluster: Cluster, plane: ControlPlane): Promise<void> {
  const run = await prepareRun(options, cluster, plane);
  await verifyClientCertificateRequired(verdicts, run);
  const startMs = performance.now();
  run.churn.start();
  const killer = new MemberKiller(cluster, 1000 * values.killEvery);
  killer.start();
  await scale(run, startMs);
  await sleep(Math.max(0, startMs + minutes * MINUTE_MS - performance.now()));
  await stopAndVerifyKills(verdicts, killer, Math.floor((minutes * 60) / values.killEvery));
  await run.churn.stop();
  await verifyDeploymentSizes(verdicts, run);
  await run.nodes.stop();
  for (const program of [plane.controllerManager, plane.scheduler]) {
    verifyNoRestart(verdicts, program);
    await program.stop();
  }
  printStats(verdicts, run);
  await verifyRun(verdicts, run);
  verifyNoRestart(verdicts, plane.apiServer);
  await Promise.all(run.watchers.map((watcher) => watcher.stop()));
  plane.api.close();
  await plane.apiServer.stop();
  // The control plane has stopped, so there are no more writes or compactions.
  const agreement = await hashAgreement(cluster.members);
  verdicts.check(agreement.isEqual, `HashKV is equal everywhere ${hashText(agreement)}`);
}

/**
 * Spreads the scaling rounds over the run. A round that does not settle is reported and ends the scaling, but the
 * remaining checks still run.
 */
async function scale({ scaling }: Run, startMs: number): Promise<void> {
  const roundDurationsMs: number[] = [];
  const rounds = options.rounds;
  let reason = "";
  try {
    while (roundDurationsMs.length < rounds) {
      const dueMs = startMs + (roundDurationsMs.length * minutes * MINUTE_MS) / rounds;
      await sleep(Math.max(0, dueMs - performance.now()));
      roundDurationsMs.push(await scaling.round(options.replicas));
      const minute = ((performance.now() - startMs) / MINUTE_MS).toFixed(1);
      const took = formatSeconds(roundDurationsMs.at(-1));
      console.log(
        `  minute ${minute}: round ${String(roundDurationsMs.length)} settled after ${took}, ${String(scaling.pods)} pods`,
      );
    }
  } catch (error) {
    reason = ` (${(error as Error).message})`;
  }
  const sorted = roundDurationsMs.toSorted((a, b) => a - b);
  verdicts.check(
    roundDurationsMs.length === rounds,
    `${String(roundDurationsMs.length)} of ${String(rounds)} rounds of scaling ${values.deployments} deployments settled: ` +
      `median ${formatSeconds(sorted[sorted.length >> 1])}, longest ${formatSeconds(sorted.at(-1))}${reason}`,
  );
}

function formatSeconds(ms = Number.NaN): string {
  return `${(ms / 1000).toFixed(1)} s`;
}
