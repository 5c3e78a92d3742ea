import { expect, test } from "vitest";
import { restoreInPlace } from "../../../../../operator/plan/restore/restore-in-place.ts";
import type { RestoreObservation } from "../../../../../operator/plan/restore/restore-progress.ts";
import type { EtcdCluster } from "../../../../../operator/types/etcd-cluster.ts";
import type { EtcdRestore } from "../../../../../operator/types/etcd-restore.ts";
import { etcdCluster, etcdRestore } from "../../../../support/operator-objects.ts";

/** A restore into a cluster of what one of its members had, while it has a quorum or not. */
function observation(hasQuorum: boolean): RestoreObservation {
  const conditions = [{ type: "QuorumHealthy", status: hasQuorum ? "True" : "False", reason: "", message: "" }];
  const cluster = { ...etcdCluster(), status: { clusterID: "c1", conditions } } as unknown as EtcdCluster;
  const restore = {
    ...etcdRestore({ clusterName: "x", inPlace: true }),
    status: {
      clusterUID: cluster.metadata.uid,
      snapshot: { storeRef: { name: "s" }, key: "k", member: "x-2" },
    },
  } as unknown as EtcdRestore;
  return {
    nowMs: 0,
    restore,
    cluster,
    source: { kind: "Wait", reason: "", message: "" },
    leftClaims: [],
    recorded: [],
    check: { kind: "Missing" },
    fetch: { kind: "NotBegun" },
  };
}

test("what a survivor had takes no quorum's place that has come back meanwhile", () => {
  expect(restoreInPlace(observation(false))).toMatchObject({ kind: "Wait", reason: "Stopping" });
  expect(restoreInPlace(observation(true))).toMatchObject({
    kind: "Fail",
    reason: "QuorumReturned",
    message: expect.stringContaining("nothing was changed") as string,
  });
});
