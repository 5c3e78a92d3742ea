import { expect, test } from "vitest";
import { must } from "../../../server/base/assert.ts";
import { seededRandom } from "../../../server/base/prng.ts";
import { FailingCluster, faults } from "./failing-cluster.ts";

const CONFIG = { preVote: true, snapshotCount: 10, snapshotCatchUpEntries: 5 };

test.each([
  [1e9, 0],
  [0, 1],
])(
  "with a store of %i bytes, a member that is absent while both others restart gets %i snapshots",
  async (snapshotBytes, snapshots) => {
    const cluster = new FailingCluster(3, seededRandom(1), CONFIG, { snapshotBytes, walSegmentBytes: 2048 });
    await cluster.start();
    await cluster.advance(3000);
    const absent = must(cluster.followers[0]);
    absent.kill();
    const write = async (): Promise<void> => {
      for (let count = 0; count < 60; count++)
        expect(faults(await cluster.finish([cluster.put(cluster.leader)]))).toEqual([]);
    };
    for (const member of cluster.members.filter((other) => other !== absent)) {
      await write();
      member.kill();
      member.start();
      await cluster.advance(8000);
    }
    await write();
    absent.start();
    await cluster.advance(5000);
    expect([must(absent.node).machine.mvcc.currentRevision, cluster.network.snapshots]).toEqual([181, snapshots]);
  },
);
