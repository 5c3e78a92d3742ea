import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Option } from "commander";
import { hashAgreement, hashText } from "#/test/support/clients/hash-agreement.ts";
import { FaultMachines } from "#/test/support/faults/fault-machines.ts";
import {
  keepOption,
  parseNumber,
  seedOption,
  serverOption,
  suiteCommand,
} from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { GatewayProcess } from "#/test/support/network/gateway-process.ts";
import { FAULT_KINDS, impairMembers } from "./impair-members.ts";
import { prepareRun, type Run, type RunOptions } from "#/test/external/server/api/control-plane/run.ts";
import {
  makeStoreCertificate,
  startControlPlane,
  STORE_FLAGS,
} from "#/test/external/server/api/control-plane/start-control-plane.ts";
import {
  printLogCounts,
  printStats,
  verifyDeploymentSizes,
  verifyMembersAgree,
  verifyNoObjectLost,
  verifyNoRestart,
} from "#/test/external/server/api/control-plane/verify-run.ts";

const SETUPS = ["etcd", "kvorum", "gateway"] as const;
type Setup = (typeof SETUPS)[number];

const values = suiteCommand(
  "control-plane-faults",
  `A real kube-apiserver on three members, with a controller manager and a scheduler that use leader election with its default
settings. Each member in turn is cut off from its peers, has its disk stalled, and vanishes with its machine. There are three runs:
  etcd     etcd 3.7. The run only reports which controllers lose their leadership.
  kvorum   Kvorum. Both controllers must keep their leadership, unless a machine vanishes.
  gateway  Kvorum behind its gateway. Both controllers must always keep their leadership.
No run may lose an object. It needs root.`,
)
  .option("--seconds <n>", "duration of a cut or a stall", parseNumber, 30)
  .option("--vanish-seconds <n>", "duration of a machine's absence", parseNumber, 60)
  .addOption(new Option("--only <run>", "only this run").choices(SETUPS))
  .addOption(new Option("--fault <kind>", "only this fault").choices(FAULT_KINDS))
  .addOption(serverOption())
  .addOption(seedOption("sizes and writes"))
  .addOption(keepOption())
  .parse()
  .opts();

const MEMBERS = 3;
/** etcd keeps its peer connections through a cut, and TCP waits up to 120 s between two retransmissions. */
const ETCD_RECOVERY_MS = 180_000;
const faults = FAULT_KINDS.filter((kind) => (values.fault ?? kind) === kind).map((kind) => ({
  kind,
  lastingMs: (kind === "vanish" ? values.vanishSeconds : values.seconds) * 1000,
}));
const options: RunOptions = {
  minutes: (MEMBERS * faults.reduce((sum, { lastingMs }) => sum + lastingMs, 0)) / 60_000,
  deployments: 5,
  rounds: 2,
  replicas: 5,
  nodes: 20,
  compactionMs: 30_000,
  seed: values.seed,
};
const verdicts = new Verdicts();

await verdicts.conclude(async () => {
  for (const setup of SETUPS) if ((values.only ?? setup) === setup) await runOn(setup);
});

async function runOn(setup: Setup): Promise<void> {
  console.log(`${setup}: ${MEMBERS * faults.length} faults, --seed ${values.seed}`);
  const binary = serverBinary(setup === "etcd" ? "etcd-3.7" : values.server);
  await using machines = await FaultMachines.create(MEMBERS);
  const folder = mkdtempSync(join(tmpdir(), "kvorum-control-plane-"));
  const storeTls = await makeStoreCertificate(folder, [...machines.addresses, "127.0.0.1"]);
  const cluster = await machines.createCluster({ binary, tls: storeTls, flags: STORE_FLAGS });
  let hasPassed = false;
  try {
    await cluster.start();
    const { compactionMs } = options;
    await using programs = new AsyncDisposableStack();
    const gateway = setup === "gateway" && programs.use(await GatewayProcess.probing(binary, cluster.endpoints));
    if (gateway) programs.defer(() => writeFileSync(join(folder, "gateway.log"), gateway.log));
    const store = { storeUrls: gateway ? [gateway.url("https")] : cluster.endpoints, storeTls };
    const plane = await startControlPlane({ ...store, folder, compactionMs, isLeaderElected: true });
    for (const program of [plane.apiServer, plane.controllerManager, plane.scheduler])
      programs.defer(() => program.stop());
    programs.defer(() => plane.api.close());
    await testFaults(machines, await prepareRun(options, cluster, plane), setup);
    await programs.disposeAsync();
    const agreement = await hashAgreement(cluster.members);
    verdicts.check(agreement.isEqual, `HashKV is equal everywhere ${hashText(agreement)}`);
    hasPassed = !verdicts.hasFailed;
  } finally {
    await machines.repair();
    await cluster.destroy(values.keep || !hasPassed);
    if (values.keep || !hasPassed) console.log(`logs of the control plane are kept in ${folder}`);
    else rmSync(folder, { recursive: true, force: true });
  }
}

/** Scales the deployments once before the faults and once after them, to show that the controllers work. */
async function testFaults(machines: FaultMachines, run: Run, setup: Setup): Promise<void> {
  const { plane, scaling, churn } = run;
  await scaling.round(options.replicas);
  run.nodes.keepReady();
  churn.start();
  const recoveryMs = setup === "etcd" ? ETCD_RECOVERY_MS : undefined;
  for await (const { kind, fault, deposed, ...writes } of impairMembers(machines, run, faults, recoveryMs)) {
    const outcome = deposed.length === 0 ? "both controllers kept" : `${deposed.join(" and ")} lost`;
    const description = `${fault}: ${outcome} the leadership; ${writes.acknowledgedWrites} writes succeeded and ${writes.failedWrites} failed`;
    if (setup === "gateway" || (setup === "kvorum" && kind !== "vanish"))
      verdicts.check(deposed.length === 0, description);
    else verdicts.report(description);
  }
  await churn.stop();
  await scaling.round(options.replicas);
  await verifyDeploymentSizes(verdicts, run);
  await run.nodes.stop();
  verdicts.report(`${run.nodes.recovered.size} of ${options.nodes} nodes were not ready for a time`);
  printStats(verdicts, run);
  printLogCounts(verdicts, plane.apiServer.log);
  await verifyNoObjectLost(verdicts, run);
  await verifyMembersAgree(verdicts, run);
  verifyNoRestart(verdicts, plane.apiServer);
  await Promise.all(run.watchers.map((watcher) => watcher.stop()));
}
