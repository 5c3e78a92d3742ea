import { kubectl, powerOff, startWorkers } from "#/tools/kubernetes/cluster.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { runPlugin } from "../harness/run-plugin.ts";
import type { Scenario } from "../harness/scenario.ts";
import {
  createLoadedCluster,
  expectLossOf,
  FIRST_WORKERS,
  operatorWorker,
  podOn,
  productionSettings,
  secondsSince,
} from "../harness/workers.ts";

const MAX_CLIENT_OUTAGE_MS = 60_000;
const MAX_OPERATOR_OUTAGE_MS = 100_000;
/** Longer than the six minutes that Kubernetes takes by default to move a pod from a dead node. */
const WAIT_OPTIONS = { timeoutMs: 480_000, everyMs: 1000 };

export const scenario: Scenario = {
  title: "the node of the leader, the operator and the archiver loses power",
  needsS3: true,
  needsWorkers: true,
  run: async (test) => {
    const { cluster, clients } = await createLoadedCluster(test, productionSettings());
    const victim = await operatorWorker();
    const others = FIRST_WORKERS.filter((worker) => worker !== victim).map(({ name }) => name);
    await kubectl("cordon", ...others);
    const schedule = { clusterRef: { name: "x" }, storeRef: { name: "s3" }, schedule: "@yearly" };
    await test.applyKvorum("EtcdBackupSchedule", "h", { ...schedule, archive: { period: "2s" } });
    await test.kubectl("wait", "etcdbackupschedule/h", "--for=condition=Archiving", "--timeout=110s");
    await kubectl("uncordon", ...others);
    const archive = async () => (await test.objects.custom("etcdbackupschedules", "h")).status.archive;
    const { recoverableFrom } = await archive();
    const pod = (await podOn(cluster, victim)).metadata.name;
    await cluster.moveLeaderTo(Number(pod.slice("x-".length)));

    await expectLossOf(cluster, victim);
    const fromMs = Date.now();
    await powerOff(victim);
    await clients.waitUntilAllWrite(WAIT_OPTIONS.timeoutMs);
    const { failures, longestGapMs } = await clients.since(fromMs);
    test.checkFigure(
      longestGapMs <= MAX_CLIENT_OUTAGE_MS,
      `every client works again after ${longestGapMs} ms, and ${failures.length} calls failed`,
    );
    const { stdout, text } = await runPlugin(test, ["status", "x"]);
    test.check(
      stdout !== "" && !stdout.includes("Nothing needs attention"),
      `the plugin does not trust the old status${text}`,
    );
    const isReported = ({ status }) => status.members.some(({ name, healthy }) => name === pod && !healthy);
    await cluster.waitFor("the operator reports the member", isReported, WAIT_OPTIONS.timeoutMs);
    test.checkFigure(
      Date.now() - fromMs <= MAX_OPERATOR_OUTAGE_MS,
      `the operator works again after ${secondsSince(fromMs)}`,
    );
    const { revision } = cluster.observer.writer.writes.at(-1);
    await waitUntil(
      "the archive catches up",
      async () => (await archive()).revision >= revision || undefined,
      WAIT_OPTIONS,
    );
    const status = await archive();
    test.check(
      status.recoverableFrom === recoverableFrom && status.lastGap === undefined,
      `the archive misses no revision, and shows that after ${secondsSince(fromMs)}: ${JSON.stringify(status)}`,
    );

    const bootMs = Date.now();
    await startWorkers([victim]);
    await cluster.waitUntilSettled(3);
    test.check(
      cluster.observer.allMemberIds().size === 3,
      `the same member is back ${secondsSince(bootMs)} after the power`,
    );
    await clients.checkNoWriteLost(cluster);
  },
};
