import { waitUntil } from "#/test/support/time/wait-until.ts";
import type { Scenario } from "../harness/scenario.ts";
import { checkNoPrimary, claimUids, countKeys, countSavedKeys, WAIT, write } from "../harness/standby/site-checks.ts";
import { withCutLink } from "../harness/standby/site-link.ts";
import { TwoSites } from "../harness/standby/two-sites.ts";
import { stopPod } from "../harness/stop-pod.ts";

const FENCE = "Fence a site by hand";
const REJOIN = "Rejoin as the standby";
const WRITES = 9;

export const scenario: Scenario = {
  title: "a failover keeps the copies that it cannot compare, and the replaced site stays down",
  needsS3: true,
  hasOwnStep: true,
  run: (test) =>
    TwoSites.run(test, async (two) => {
      await two.setUp();
      await failOverToLaggingMember(two);
      await temptOldPrimary(two);
      await releaseAndRejoin(two);
      await losePromotedDisk(two);
      await startReplacedSite(two);
    }),
};

const withVariables = (variables) => (commands) => `${variables}\n${commands}`;

async function failOverToLaggingMember(two) {
  const { test, sites } = two;
  await stopPod(sites.west, "west-0");
  await write(two, "east", "/app/late", WRITES);
  await countKeys(two, "west", "/app/late");
  await two.follow(FENCE);
  await two.waitForReason("east", "Ready", "Fenced");
  await Promise.all(["west-1", "west-2"].map((pod) => stopPod(sites.west, pod)));
  await sites.west.kubectl("delete", "pod", "west-0");
  const ranksFirst = async () => (await two.cluster("west")).status.members[0].survivor;
  await waitUntil("only west-0 runs", ranksFirst, WAIT);
  const claims = await claimUids(two, "west");
  const output = await two.failOver();
  test.check(
    output.includes("cannot compare west-1, west-2"),
    `the command names the members that are down\n${output}`,
  );
  test.check((await claimUids(two, "west")).includes(claims), "their volumes stay");
  const { members, lastFailover } = (await two.cluster("west")).status;
  const names = members.map(({ name }) => name).join();
  test.check(names === "west-0,west-3,west-4", `the cluster has its size, with ${names}`);
  test.check((await countKeys(two, "west", "/app/late")) === 0, `it lacks the ${WRITES} writes`);
  const read = await two.follow("restores.md#read-a-copy", withVariables("POD=west-1 STORE=s3"));
  const later = Number(/revision (\d+)/.exec(read)[1]) - lastFailover.revision;
  test.check(later === WRITES, `the backup of a kept copy has ${later} more revisions`);
}

async function temptOldPrimary(two) {
  await two.patch("east", { paused: false });
  await two.waitForReason("east", "Ready", "PartnerIsPrimary");
  await withCutLink(() => checkNoPrimary(two, "east"));
  two.test.check(
    (await two.sites.east.objects.pods("east")).length === 0,
    "east has no pods while west is out of sight",
  );
}

async function releaseAndRejoin(two) {
  const refusal = await two.follow(REJOIN).catch(String);
  two.test.check(refusal.includes("has no host"), `east needs hosts for the further pods\n${refusal}`);
  for (const pod of ["west-1", "west-2"]) await two.follow("restores.md#release-a-copy", withVariables(`POD=${pod}`));
  const hasMovedBack = async () =>
    (await two.cluster("west")).status.members.map(({ name }) => name).join() === "west-0,west-1,west-2";
  await waitUntil("west is back on its first pods", hasMovedBack, { ...WAIT, timeoutMs: 600_000 });
  await two.waitForReason("west", "Progressing", "AsWanted");
  const output = await two.follow(REJOIN);
  const isClear = output.includes(`at least ${WRITES})`) && !output.includes("two new sites");
  two.test.check(isClear, `rejoin counts the writes that west lacks\n${output}`);
  const saved = await countSavedKeys(two, "east", output, "/app/late");
  two.test.check(saved === WRITES, `its last command brings back ${saved} of them`);
}

async function losePromotedDisk(two) {
  const { test, sites } = two;
  await write(two, "west", "/app/kept", WRITES);
  await countKeys(two, "east", "/app/kept");
  await two.follow(FENCE, undefined, "west");
  await two.waitForReason("east", "RecoveryPossible", "SurvivorFound");
  await two.follow(
    "Fail over",
    (commands) => commands.replace("failover", "failover --no-wait --member east-0"),
    "west",
  );
  await waitUntil("east-0 serves alone", async () => (await two.cluster("east")).status.oldCopyUID, WAIT);
  await sites.east.kubectl("delete", "pvc/data-east-0", "pod/east-0", "--wait=false");
  const { message } = await two.waitForReason("east", "RecoveryPossible", "SurvivorFound");
  test.check(message.includes("a kept copy of earlier data"), "east offers its old copy");
  await two.shell("kubectl kvorum recover east --context east");
  test.check((await countKeys(two, "east", "/app/kept")) === WRITES, `the promoted copy has the ${WRITES} writes`);
}

async function startReplacedSite(two) {
  const { clusterID } = (await two.cluster("east")).status;
  const isMarked = async () => JSON.stringify((await two.cluster("west")).status.conditions).includes(clusterID);
  await waitUntil("west has seen its successor", isMarked, WAIT);
  await two.follow(FENCE);
  await two.follow("two-sites.md#start-a-replaced-site", withVariables(`SUCCESSOR=${clusterID}`));
  const hasJumped = async () => {
    const { highestRevision, seeding } = (await two.cluster("west")).status;
    return highestRevision > 1e12 && !seeding;
  };
  await waitUntil("west's revision is above any of its successor", hasJumped, { ...WAIT, timeoutMs: 300_000 });
  two.test.check((await countKeys(two, "west", "/app/kept")) === WRITES, "west serves again after the override");
}
