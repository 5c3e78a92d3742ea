import { renameSync, rmSync } from "node:fs";
import { findCondition, type ClusterUnderTest } from "../harness/cluster-under-test.ts";
import { runCommands } from "../harness/follow-runbook.ts";
import type { Scenario } from "../harness/scenario.ts";
import type { TestCase } from "../harness/test-case.ts";

export const scenario: Scenario = {
  title: "a local volume vanishes from its node, and a new member binds it later",
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 3 }, { writesPerSecond: 2 });
    await cluster.waitUntilSettled(3);
    const oldId = (await cluster.memberIds()).get("x-1");
    const name = (await test.kubectl("get", "pvc", "data-x-1", "--output=jsonpath={.spec.volumeName}")).trim();
    const { spec } = JSON.parse(await test.kubectl("get", "pv", name, "--output=json"));
    const path = `${spec.local.path}-old`;
    await cluster.withMemberDown(1, async () => renameSync(spec.local.path, path));
    await runCommands(test, await awaitCommand(test, cluster, "x-1 cannot mount its volume on the node"));
    await cluster.waitFor("x-1 is replaced", ({ status }) => ![oldId, undefined].includes(status.members[1]?.id));
    await cluster.waitUntilSettled(3);

    const claimRef = { namespace: test.namespace, name: "data-x-3" };
    await test.apply({
      apiVersion: "v1",
      kind: "PersistentVolume",
      metadata: { name: `${name}-old` },
      spec: { ...spec, claimRef, local: { path }, persistentVolumeReclaimPolicy: "Retain" },
    });
    await cluster.scale(4);
    const command = await awaitCommand(test, cluster, `x-3 has the old volume of member ${oldId}, which was removed`);
    await test.kubectl("delete", "pv", `${name}-old`, "--wait=false");
    await runCommands(test, command);
    test.report(`four members serve after ${await cluster.waitUntilSettled(4)}`);
    rmSync(path, { recursive: true });
  },
};

/** Waits until the message of Degraded begins with this text, and returns the command that it gives. */
async function awaitCommand(test: TestCase, cluster: ClusterUnderTest, start: string): Promise<string> {
  const object = await cluster.waitFor(start, (current) => degradedMessage(current).startsWith(start));
  const command = /"(kubectl [^"]+)"/.exec(degradedMessage(object))?.[1];
  test.check(command !== undefined, `the status gives a command: ${degradedMessage(object)}`);
  return command ?? "false";
}

function degradedMessage({ status }): string {
  return findCondition(status?.conditions, "Degraded")?.message ?? "";
}
