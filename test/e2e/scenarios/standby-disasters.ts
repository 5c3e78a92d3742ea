import { setTimeout as sleep } from "node:timers/promises";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import type { Scenario } from "../harness/scenario.ts";
import {
  checkNoPrimary,
  claimUids,
  countKeys,
  countSavedKeys,
  TEMPTATION_MS,
  WAIT,
  write,
} from "../harness/standby/site-checks.ts";
import { withCutLink } from "../harness/standby/site-link.ts";
import { otherSite, TwoSites } from "../harness/standby/two-sites.ts";
import { copyVolumes, restoreVolumes } from "../harness/standby/volume-copies.ts";

const REJOIN = "Rejoin as the standby";
const WRITES = 9;

export const scenario: Scenario = {
  title: "after a disaster, the standby keeps its writes and no site becomes a second primary",
  needsS3: true,
  hasOwnStep: true,
  run: (test) =>
    TwoSites.run(test, async (two) => {
      let beforeJoin;
      await two.setUp({ beforeStandby: async () => (beforeJoin = await copyVolumes(two, "east")) });
      await cancelFailover(two);
      // Each disaster ends with the roles swapped.
      await returnFromOlderVolumes(two, "east", beforeJoin);
      await returnFromOlderVolumes(two, "west", await copyVolumes(two, "west"));
      await applyOldPrimaryAgain(two, "east");
      await recoverOldPrimary(two, "west");
    }),
};

/** Deletes a site in the foreground, and returns a function that applies its manifest again. */
async function deleteSite(two, name) {
  const { apiVersion, kind, spec } = await two.cluster(name);
  await two.sites[name].kubectl("delete", "etcdcluster", name, "--cascade=foreground");
  const { recovery: _recovery, bootstrap: _bootstrap, ...manifest } = spec;
  return () => two.sites[name].apply({ apiVersion, kind, metadata: { name }, spec: manifest });
}

async function cancelFailover(two) {
  const claims = [await claimUids(two, "east"), await claimUids(two, "west")].join();
  const { command } = await withCutLink(async () => {
    const running = two.failOver("east", { isFenced: false }).then(() => "it exits with 0", String);
    await waitUntil("the failover begins", async () => (await two.cluster("west")).status.seeding, WAIT);
    return { command: running };
  });
  const outcome = await command;
  two.test.check(/canceled|two primaries/.test(outcome), `the link returns, and the failover fails\n${outcome}`);
  const refusal = await two.follow(REJOIN).catch(String);
  two.test.check(refusal.includes("west is not the serving primary"), `the next command refuses\n${refusal}`);
  await two.waitForReason("west", "Progressing", "AsWanted");
  await two.waitForReason("west", "StandbyInSync", "InSync");
  const isKept = [await claimUids(two, "east"), await claimUids(two, "west")].join() === claims;
  two.test.check(isKept, "both sites have kept their volumes");
}

async function returnFromOlderVolumes(two, old, copies) {
  const { test } = two;
  const heir = otherSite(old);
  const prefix = `/app/from-${old}`;
  await write(two, old, prefix, WRITES);
  await countKeys(two, heir, prefix);
  const claims = await claimUids(two, heir);
  const applyManifest = await deleteSite(two, old);
  await restoreVolumes(two, old, copies);
  await applyManifest();
  const { message } = await two.waitForReason(old, "Ready", "ForeignVolume");
  await two.patch(old, { bootstrap: { adopt: /adopt to ([\w-]+)/.exec(message)[1] } });
  await two.waitForReason(old, "Available", "ClusterAvailable");
  await write(two, old, "/app/past", 5 * WRITES);
  test.check((await countKeys(two, old, prefix)) === 0, `${old} lacks ${WRITES} writes, and has written past them`);
  await sleep(TEMPTATION_MS);
  for (const name of [old, heir]) {
    const inSync = await two.waitForReason(name, "StandbyInSync", "PartnerDiverged");
    const { status } = await two.cluster(name);
    test.check(inSync.message.includes(`fail over to ${heir}`), `${name} advises a failover`);
    test.check(!/no recovery is needed|lagRevisions/.test(JSON.stringify(status)), `${name} shows no lag`);
  }
  test.check((await claimUids(two, heir)) === claims, `${heir} has kept its volumes`);
  await two.failOver(old);
  await two.follow(REJOIN, undefined, old);
  for (const name of [old, heir])
    test.check((await countKeys(two, name, prefix)) === WRITES, `${name} has the ${WRITES} writes`);
  await two.waitForReason(old, "Progressing", "AsWanted");
}

async function applyOldPrimaryAgain(two, old) {
  const { metadata } = await two.cluster(old);
  const applyManifest = await deleteSite(two, old);
  await two.failOver(old);
  await applyManifest();
  const { message } = await two.waitForReason(old, "Ready", "PartnerIsPrimary");
  two.test.check(message.includes("rejoin") && !message.includes("adopt"), `${old} names the way to rejoin`);
  await two.patch(old, { bootstrap: { adopt: metadata.uid } });
  await two.waitForReason(old, "Ready", "PartnerIsPrimary");
  await checkNoPrimary(two, old);
  const output = await two.follow(REJOIN, undefined, old);
  const saved = await countSavedKeys(two, old, output, `/app/from-${old}`);
  two.test.check(
    saved === WRITES,
    `rejoin has saved the retained volumes, with ${saved} of ${WRITES} writes\n${output}`,
  );
  await two.waitForReason(old, "Progressing", "AsWanted");
}

async function recoverOldPrimary(two, old) {
  const lost = [0, 1].flatMap((ordinal) => [`pvc/data-${old}-${ordinal}`, `pod/${old}-${ordinal}`]);
  await two.sites[old].kubectl("delete", ...lost, "--wait=false");
  await two.failOver(old, { isFenced: false });
  await two.waitForReason(old, "RecoveryPossible", "PartnerIsPrimary");
  const plugin = `kubectl kvorum status ${old} --context ${old} || true; kubectl kvorum recover ${old} --context ${old} --store s3`;
  const output = await two.shell(plugin).then(
    () => "it exits with 0",
    ({ stdout, stderr }) => stdout + stderr,
  );
  const isRefused = output.includes(`cannot recover ${old}`) && !output.includes("kvorum recover");
  two.test.check(isRefused, `the plugin neither advises nor accepts a recovery\n${output}`);
  await two.waitForReason(old, "Available", "Fenced");
  await checkNoPrimary(two, old);
  await two.follow(REJOIN, undefined, old);
}
