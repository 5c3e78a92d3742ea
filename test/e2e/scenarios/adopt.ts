import { findCondition } from "../harness/cluster-under-test.ts";
import { etcdutlHashes } from "../harness/etcdutl.ts";
import { followRunbook, waitForReason } from "../harness/follow-runbook.ts";
import type { Scenario } from "../harness/scenario.ts";
import { hashMembers } from "../observer/hash-members.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

const SECRETS = ["x-kvorum-authority", "x-connection"];
const DELETION_TIMEOUT_MS = 180_000;
const SPEC = { replicas: 3, storage: { size: "1Gi" }, image: { pullPolicy: "Never" } } as const;

/**
 * A user deletes the cluster and applies the same manifest again. Following the instructions in the status, the user
 * makes the new EtcdCluster adopt the old volumes.
 */
export const scenario: Scenario = {
  title: "a cluster is deleted by mistake and adopts its volumes again",
  run: async (test) => {
    const cluster = await test.createCluster("x", SPEC);
    await cluster.waitUntilSettled(3);
    const [members, claims, { clusterID }] = [
      await cluster.memberIds(),
      await cluster.claims(),
      await cluster.status(),
    ];
    const [{ revision } = { revision: 0 }] = await hashMembers(await cluster.servingMembers());
    const hashes = (await etcdutlHashes(cluster, revision)).join();
    const oldUid = (await test.objects.cluster("x"))?.metadata.uid ?? "";
    const certificates = async () =>
      JSON.stringify(await Promise.all(SECRETS.map(async (name) => (await test.objects.secret(name))?.data)));
    const oldCertificates = await certificates();
    await test.kubectl("delete", "etcdcluster", "x", "--wait=false");
    await waitUntil(
      "the cluster and its pods are gone",
      async () => {
        const [object, pods] = await Promise.all([test.objects.cluster("x"), test.objects.pods("x")]);
        return object === undefined && pods.length === 0 ? true : undefined;
      },
      { timeoutMs: DELETION_TIMEOUT_MS, everyMs: 300 },
    );
    await test.applyKvorum("EtcdCluster", "x", SPEC);
    const { status } = await cluster.waitFor("the cluster is Degraded", (object) => {
      return findCondition(object.status?.conditions, "Degraded")?.reason === "ForeignVolume";
    });
    const message = findCondition(status?.conditions, "Degraded")?.message ?? "";
    test.check(
      message.includes(`set spec.bootstrap.adopt to ${oldUid}`),
      `the status names the field to set: ${message}`,
    );
    test.check((await cluster.pods()).length === 0, "no pod runs while the old volumes are not adopted");
    await followRunbook(test, "bootstrap.md#adopt-the-volumes", { FORMER: "a-typo" });
    await waitForReason(test, "Degraded", "AdoptionBlocked");
    await followRunbook(test, "bootstrap.md#adopt-the-volumes", { FORMER: oldUid });
    const time = await cluster.waitUntilSettled(3);
    const [membersAfter, claimsAfter, adoptedStatus] = [
      await cluster.memberIds(),
      await cluster.claims(),
      await cluster.status(),
    ];
    test.check(
      adoptedStatus.clusterID === clusterID,
      `after ${time} it is cluster ${String(adoptedStatus.clusterID)} again`,
    );
    test.check(
      [...members].every(([name, id]) => membersAfter.get(name) === id),
      "the members are the same",
    );
    test.check(
      [...claims].every(([name, uid]) => claimsAfter.get(name) === uid),
      "the claims are the same",
    );
    test.check((await certificates()) === oldCertificates, "the CA and the clients' certificate are the same");
    const hashesAfter = (await etcdutlHashes(cluster, revision)).join();
    test.check(hashesAfter === hashes, `etcdutl's HashKV at ${String(revision)}: ${hashesAfter}, before ${hashes}`);
    await cluster.scale(1);
    await cluster.waitUntilSettled(1);
    test.check(
      (await test.objects.claims("x")).length === 1,
      "after scaling to 1, the other claims are deleted as usual",
    );
    // The quorum invariant I3 does not apply, because the deletion stopped all pods at once.
    await test.checkInvariants(cluster, { except: ["I3"] });
  },
};
