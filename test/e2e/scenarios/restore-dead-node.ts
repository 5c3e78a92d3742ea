import { powerOff, startWorkers } from "#/tools/kubernetes/cluster.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { findCondition } from "../harness/cluster-under-test.ts";
import type { Scenario } from "../harness/scenario.ts";
import { waitForVerifiedBackup } from "../harness/wait-for-phase.ts";
import {
  createLoadedCluster,
  expectLossOf,
  FIRST_WORKERS,
  operatorWorker,
  podOn,
  productionSettings,
  secondsSince,
} from "../harness/workers.ts";

const MAX_IN_SERVICE_MS = 20_000;

export const scenario: Scenario = {
  title: "a member on a dead node leaves the Service, and a restore in place stops no pod beside it",
  needsS3: true,
  needsWorkers: true,
  run: async (test) => {
    const { cluster, clients } = await createLoadedCluster(test, productionSettings());
    await test.applyKvorum("EtcdBackup", "b", { clusterRef: { name: "x" }, storeRef: { name: "s3" } });
    await waitForVerifiedBackup(test, "b");
    const spared = [(await operatorWorker()).name, (await cluster.pod(0)).spec.nodeName];
    const victim = FIRST_WORKERS.find(({ name }) => !spared.includes(name));
    const pod = await podOn(cluster, victim);
    const uids = async () => String((await cluster.pods()).map(({ metadata }) => metadata.uid));
    const uidsBefore = await uids();
    await expectLossOf(cluster, victim);
    const fromMs = Date.now();
    await powerOff(victim);
    const path = "--output=jsonpath={.items[*].endpoints[?(@.conditions.ready==true)].targetRef.name}";
    const endpoints = () =>
      test.kubectl("get", "endpointslices", "--selector=kubernetes.io/service-name=x-client", path);
    const hasLeft = async () => !(await endpoints()).includes(pod.metadata.name) || undefined;
    await waitUntil("the member leaves the Service", hasLeft, { timeoutMs: 120_000, everyMs: 500 });
    test.checkFigure(
      Date.now() - fromMs <= MAX_IN_SERVICE_MS,
      `the member has left the Service after ${secondsSince(fromMs)}`,
    );

    await test.applyKvorum("EtcdRestore", "r", {
      clusterName: "x",
      inPlace: true,
      source: { backupRef: { name: "b" } },
    });
    const { status } = await cluster.waitFor(
      "the restore is blocked",
      (object) => findCondition(object.status.conditions, "Ready").reason === "RestoreBlocked",
    );
    const { message } = findCondition(status.conditions, "Ready");
    test.check(message.includes(victim.name), `the status names the node: ${message}`);
    await clients.waitUntilAllWrite();
    await test.kubectl("delete", "etcdrestore", "r");
    test.check((await uids()) === uidsBefore, "no pod was stopped");
    await startWorkers([victim]);
    await cluster.waitUntilSettled(3);
    await clients.checkNoWriteLost(cluster);
  },
};
