import { setTimeout as sleep } from "node:timers/promises";
import { waitUntil } from "../../support/time/wait-until.ts";
import type { Scenario } from "../harness/scenario.ts";
import { withCutLink } from "../harness/standby/site-link.ts";
import { otherSite, TwoSites } from "../harness/standby/two-sites.ts";
import { copyVolumes, restoreVolumes } from "../harness/standby/volume-copies.ts";

const FENCE = "partner-unreachable.md#fence-the-old-site";
const FAIL_OVER = "partner-unreachable.md#fail-over";
const REJOIN = "partner-diverged.md#rejoin-as-the-standby";
const WRITES = 9;
/** Long enough for an operator to do what it must not. */
const TEMPTATION_MS = 20_000;
const WAIT = { timeoutMs: 120_000, everyMs: 100 };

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

const claimUids = async (two, name) =>
  (await two.sites[name].objects.claims(name))
    .map(({ metadata }) => metadata.uid + (metadata.deletionTimestamp ?? ""))
    .join();

async function write(two, name, prefix, count) {
  const client = await two.client(name);
  for (let number = 0; number < count; number++) {
    const put = () =>
      client.kv.put({ key: Buffer.from(`${prefix}/${number}`), value: Buffer.from(name) }, { timeoutMs: 5000 });
    await waitUntil(`${name} accepts a write`, put, WAIT);
  }
}

async function countKeys(two, name, prefix) {
  const client = await two.client(name);
  const range = { key: Buffer.from(`${prefix}/`), rangeEnd: Buffer.from(`${prefix}0`), countOnly: true };
  return Number((await waitUntil(`${name} serves`, () => client.kv.range(range, { timeoutMs: 5000 }), WAIT)).count);
}

/** Deletes a site in the foreground, and returns a function that applies its manifest again. */
async function deleteSite(two, name) {
  const { apiVersion, kind, spec } = await two.cluster(name);
  await two.sites[name].kubectl("delete", "etcdcluster", name, "--cascade=foreground");
  const { recovery: _recovery, bootstrap: _bootstrap, ...manifest } = spec;
  return () => two.sites[name].apply({ apiVersion, kind, metadata: { name }, spec: manifest });
}

async function checkNoPrimary(two, name) {
  await sleep(TEMPTATION_MS);
  const { status } = await two.cluster(name);
  two.test.check(status.readyReplicas === 0, `${status.readyReplicas} members of ${name} serve`);
}

async function cancelFailover(two) {
  const claims = [await claimUids(two, "east"), await claimUids(two, "west")].join();
  const { command } = await withCutLink(async () => {
    const running = two.follow(FAIL_OVER).then(() => "it exits with 0", String);
    await waitUntil("the failover begins", async () => (await two.cluster("west")).status.restoring, WAIT);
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
  for (const section of [FENCE, FAIL_OVER, REJOIN]) await two.follow(section, undefined, old);
  for (const name of [old, heir])
    test.check((await countKeys(two, name, prefix)) === WRITES, `${name} has the ${WRITES} writes`);
  await two.waitForReason(old, "Progressing", "AsWanted");
}

async function applyOldPrimaryAgain(two, old) {
  const { metadata } = await two.cluster(old);
  const applyManifest = await deleteSite(two, old);
  await two.follow(FAIL_OVER, undefined, old);
  await applyManifest();
  const { message } = await two.waitForReason(old, "Ready", "PartnerIsPrimary");
  two.test.check(message.includes("rejoin") && !message.includes("adopt"), `${old} names the way to rejoin`);
  await two.patch(old, { bootstrap: { adopt: metadata.uid } });
  await two.waitForReason(old, "Ready", "PartnerIsPrimary");
  await checkNoPrimary(two, old);
  const refusal = await two.follow(REJOIN, undefined, old).catch(String);
  two.test.check(refusal.includes("--discard-writes"), `the retained volumes need a person's decision\n${refusal}`);
  await two.follow(REJOIN, (commands) => commands.replace("rejoin", "rejoin --discard-writes"), old);
  await two.waitForReason(old, "Progressing", "AsWanted");
}

async function recoverOldPrimary(two, old) {
  const lost = [0, 1].flatMap((ordinal) => [`pvc/data-${old}-${ordinal}`, `pod/${old}-${ordinal}`]);
  await two.sites[old].kubectl("delete", ...lost, "--wait=false");
  await two.follow(FAIL_OVER, undefined, old);
  await two.waitForReason(old, "RecoveryPossible", "PartnerIsPrimary");
  const plugin = `kubectl kvorum status ${old} --context ${old} || true; kubectl kvorum recover ${old} --context ${old} --store s3`;
  const output = await two.shell(plugin).then(
    () => "it exits with 0",
    ({ stdout, stderr }) => stdout + stderr,
  );
  const isRefused = output.includes(`cannot recover ${old}`) && !output.includes("kvorum recover");
  two.test.check(isRefused, `the plugin neither advises nor accepts a recovery\n${output}`);
  const { quorumLostAt } = (await two.cluster(old)).status;
  await two.patch(old, { recovery: { member: `${old}-2`, quorumLostAt, storeRef: { name: "s3" } } });
  await two.waitForReason(old, "Ready", "RecoveryBlocked");
  await checkNoPrimary(two, old);
  for (const section of [FENCE, REJOIN]) await two.follow(section, undefined, old);
}
