import { expect, test } from "vitest";
import { dataFolder } from "#/server/member/data-dir/data-folder.ts";
import { prepareDataFolder } from "#/server/member/data-dir/prepare-data-folder.ts";
import { checkForceNewCluster, recordForceNewCluster } from "#/server/member/data-dir/safeguards/force-guard.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { SimulatedDisk } from "#/test/support/storage/simulated-disk.ts";

const folder = dataFolder("/data", undefined);
const PLAN = { clusterId: 9n, others: [{ id: 0xbn, peerUrls: ["b1", "b2"] }], lastKeptEntry: { index: 10, term: 3 } };

/** `running` maps the first URL of each running peer to its state. Every call outlasts the wait for an election. */
function dependencies(running, fields = {}) {
  let nowMs = 0;
  const asked = [];
  const calls = {
    async members([url]) {
      asked.push(url);
      if (!running[url]) throw new Error("unreachable");
      return { clusterId: 9n, ...running[url] };
    },
    async downgradeEnabled([url]) {
      nowMs += 60_000;
      if (!running[url].hasQuorum) throw new Error("no leader");
    },
  };
  const clock = { monotonicMs: () => nowMs };
  return { disk: new SimulatedDisk(), folder, calls, clock, logger: silentLogger, asked, ...fields };
}

test.each([
  ["is down", undefined],
  ["belongs to another cluster", { clusterId: 8n, hasQuorum: true, applied: 11 }],
  ["has no quorum and the same data", { applied: 10, appliedTerm: 3 }],
  ["has no quorum and does not report its position", {}],
])("a new cluster may be forced if the other member %s", async (_, b1) => {
  await expect(checkForceNewCluster(PLAN, dependencies({ b1 }))).resolves.toBeUndefined();
});

test.each([
  ["has a quorum", { hasQuorum: true }, "the cluster still works (member b at b1,b2 has a quorum)"],
  [
    "has applied more",
    { applied: 11, appliedTerm: 3 },
    "member b at b1,b2 has applied entry 11, which this member lacks",
  ],
  [
    "has applied a later term",
    { applied: 8, appliedTerm: 4 },
    "entry 8, which this member lacks (its log ends at 10, in term 3)",
  ],
])("a new cluster is refused if the other member %s", async (_, b1, reason) => {
  await expect(checkForceNewCluster(PLAN, dependencies({ b1 }))).rejects.toThrow(reason);
});

test("a member that joined after this data was written is checked too, and a known one only once", async () => {
  const options = dependencies({ c: { hasQuorum: true } }, { findEarlyPeers: async () => ["b2", "c"] });
  await expect(checkForceNewCluster(PLAN, options)).rejects.toThrow("(the member at c has a quorum)");
  expect(options.asked).toEqual(["b1", "c"]);
});

test("a flag that was left in place removes no members, until a start without it", async () => {
  const options = dependencies({});
  await prepareDataFolder(options.disk, folder);
  const startAndCutPower = async (forcesNewCluster) => {
    await recordForceNewCluster({ ...options, forcesNewCluster });
    options.disk = options.disk.cutPower();
  };
  await startAndCutPower(true);
  await expect(checkForceNewCluster(PLAN, options)).rejects.toThrow("was also set at the last start");
  await expect(checkForceNewCluster({ ...PLAN, others: [] }, options)).resolves.toBeUndefined();
  await startAndCutPower(false);
  await expect(checkForceNewCluster(PLAN, options)).resolves.toBeUndefined();
});
