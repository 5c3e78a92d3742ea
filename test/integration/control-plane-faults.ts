import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Option } from "commander";
import { hashAgreement, hashText } from "../support/clients/hash-agreement.ts";
import { FaultMachines } from "../support/faults/fault-machines.ts";
import { keepOption, parseNumber, seedOption, serverOption, suiteCommand } from "../support/harness/suite-command.ts";
import { Verdicts } from "../support/harness/verdicts.ts";
import { serverBinary, type ServerBinary } from "../support/members/server-binary.ts";
import { impairMembers } from "./control-plane/impair-members.ts";
import { prepareRun, type Run, type RunOptions } from "./control-plane/run.ts";
import { makeStoreCertificate, startControlPlane, STORE_FLAGS } from "./control-plane/start-control-plane.ts";
import {
  printLogCounts,
  printStats,
  verifyDeploymentSizes,
  verifyMembersAgree,
  verifyNoObjectLost,
  verifyNoRestart,
} from "./control-plane/verify-run.ts";

const values = suiteCommand(
  "control-plane-faults",
  `A real kube-apiserver on three members, with a controller manager and a scheduler that use leader election with its default
settings. Each member in turn is cut off from its peers, and then has its disk stalled. On Kvorum, both controllers must keep
their leadership. The same run on etcd 3.7 only reports it. No object may be lost on either. It needs root.`,
)
  .option("--seconds <n>", "duration of each fault", parseNumber, 30)
  .addOption(new Option("--only <server>", "only this side of the comparison").choices(["etcd", "kvorum"]))
  .addOption(serverOption())
  .addOption(seedOption("sizes and writes"))
  .addOption(keepOption())
  .parse()
  .opts();

const FAULTS = 6;
const options: RunOptions = {
  minutes: (FAULTS * values.seconds) / 60,
  deployments: 5,
  rounds: 2,
  replicas: 5,
  nodes: 20,
  compactionMs: 30_000,
  seed: values.seed,
};
const verdicts = new Verdicts();

await verdicts.conclude(async () => {
  if (values.only !== "kvorum") await runOn(serverBinary("etcd-3.7"));
  if (values.only !== "etcd") await runOn(serverBinary(values.server));
});

async function runOn(binary: ServerBinary): Promise<void> {
  console.log(`${binary.name}: ${FAULTS} faults of ${values.seconds} s, --seed ${values.seed}`);
  await using machines = await FaultMachines.create();
  const folder = mkdtempSync(join(tmpdir(), "kvorum-control-plane-"));
  const storeTls = await makeStoreCertificate(folder, machines.addresses);
  const cluster = await machines.createCluster({ binary, tls: storeTls, flags: STORE_FLAGS });
  let hasPassed = false;
  try {
    await cluster.start();
    const { compactionMs } = options;
    const store = { storeUrls: cluster.endpoints, storeTls };
    await using programs = new AsyncDisposableStack();
    const plane = await startControlPlane({ ...store, folder, compactionMs, isLeaderElected: true });
    for (const program of [plane.apiServer, plane.controllerManager, plane.scheduler])
      programs.defer(() => program.stop());
    programs.defer(() => plane.api.close());
    await testFaults(machines, await prepareRun(options, cluster, plane), binary);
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
async function testFaults(machines: FaultMachines, run: Run, { isKvorum }: ServerBinary): Promise<void> {
  const { plane, scaling, churn } = run;
  await scaling.round(options.replicas);
  churn.start();
  for await (const { fault, deposed, ...writes } of impairMembers(machines, run, values.seconds * 1000)) {
    const outcome = deposed.length === 0 ? "both controllers kept" : `${deposed.join(" and ")} lost`;
    const description = `${fault}: ${outcome} the leadership; ${writes.acknowledgedWrites} writes succeeded and ${writes.failedWrites} failed`;
    if (isKvorum) verdicts.check(deposed.length === 0, description);
    else verdicts.report(description);
  }
  await churn.stop();
  await scaling.round(options.replicas);
  await verifyDeploymentSizes(verdicts, run);
  await run.nodes.stop();
  printStats(verdicts, run);
  printLogCounts(verdicts, plane.apiServer.log);
  await verifyNoObjectLost(verdicts, run);
  await verifyMembersAgree(verdicts, run);
  verifyNoRestart(verdicts, plane.apiServer);
  await Promise.all(run.watchers.map((watcher) => watcher.stop()));
}
