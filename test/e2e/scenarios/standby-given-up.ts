import { followRunbook } from "../harness/follow-runbook.ts";
import type { Scenario } from "../harness/scenario.ts";
import { claimUids, countKeys, countSavedKeys, write } from "../harness/standby/site-checks.ts";
import { provideLoadBalancer } from "../harness/standby/site-link.ts";
import { TwoSites } from "../harness/standby/two-sites.ts";
import { copyVolumes, restoreVolumes } from "../harness/standby/volume-copies.ts";

const REJOIN = "Rejoin as the standby";
const WRITES = 9;

export const scenario: Scenario = {
  title:
    "a standby rejoins a primary that has returned from an older volume or was restored, and after the loss of its own objects",
  needsS3: true,
  run: (test) =>
    TwoSites.run(test, async (two) => {
      await two.setUp({ spec: { replicas: 1 } });
      await returnFromOlderVolume(two);
      await restorePrimary(two);
      await loseStandbySite(two);
    }),
};

async function returnFromOlderVolume(two) {
  const { test } = two;
  const copies = await copyVolumes(two, "east");
  await write(two, "east", "/app/late", WRITES);
  await countKeys(two, "west", "/app/late");
  // The restart makes the standby record how far the primary had got.
  await copyVolumes(two, "east");
  await two.follow("Fence a site by hand");
  await restoreVolumes(two, "east", copies);
  await two.patch("east", { paused: false });
  await two.waitForReason("east", "Available", "ClusterAvailable");
  await two.waitForReason("west", "StandbyInSync", "PartnerDiverged");
  test.check((await countKeys(two, "east", "/app/late")) === 0, `east serves without the ${WRITES} writes`);
  await refuseWithoutSnapshot(two);
  const output = await two.follow(REJOIN, undefined, "west");
  test.check((await countKeys(two, "west", "/app/late")) === 0, `west follows it again\n${output}`);
  const saved = await countSavedKeys(two, "west", output, "/app/late");
  test.check(saved === WRITES, `the last command of rejoin brings back ${saved} of the ${WRITES} writes`);
}

async function refuseWithoutSnapshot(two) {
  const { test } = two;
  const replaceKey = (SECRET_KEY) =>
    followRunbook(test, "backups.md#replace-the-keys", {
      SECRET: "s3-credentials",
      ACCESS_KEY: "demo",
      SECRET_KEY,
    });
  const state = async () => [await claimUids(two, "west"), (await test.objects.pods("west"))[0]?.metadata.uid].join();
  const before = await state();
  await replaceKey("wrong");
  const refusal = await two.follow(REJOIN, undefined, "west").catch(String);
  const isRefused = /--store.*--discard-writes/.test(refusal) && (await state()) === before;
  test.check(isRefused, `if the store refuses, west keeps its pod and its volume\n${refusal}`);
  await replaceKey("demo-secret");
}

async function restorePrimary(two) {
  await two.shell("kubectl kvorum backup east --context east");
  const { stderr } = await two.shell("kubectl kvorum restore east --context east --in-place");
  const [, command] = /"(kubectl kvorum rejoin west .*)"[^]*Continue/.exec(stderr);
  await two.waitForReason("west", "StandbyInSync", "PartnerDiverged");
  await two.shell(`${command.replace("STANDBY_CONTEXT", "west")} --discard-writes`);
  await write(two, "east", "/app/restored", WRITES);
  const count = await countKeys(two, "west", "/app/restored");
  two.test.check(
    count === WRITES,
    `after a restore in place, the command in its question makes west follow\n${stderr}`,
  );
}

/** Deletes all that the loss of the namespace would, except the site's operator. */
async function loseStandbySite(two) {
  const { test, cleanUp } = two;
  const { apiVersion, kind, spec } = await two.cluster("west");
  await test.kubectl("delete", "etcdcluster", "west", "--cascade=foreground");
  await test.kubectl("delete", "pvc/data-west-0", "secret/shared-ca", "etcdbackupstore/s3");
  await test.kubectl("delete", "services", "--selector=kvorum.io/link-of=west");
  await test.apply({ apiVersion, kind, metadata: { name: "west" }, spec });
  const [output, host] = await Promise.all([
    two.follow(REJOIN, undefined, "west"),
    provideLoadBalancer(cleanUp, test, "west-0-link", 6),
  ]);
  const { hosts } = (await two.cluster("east")).spec.partner;
  const isLinked = hosts[0] === host && (await countKeys(two, "west", "/app/restored")) === WRITES;
  test.check(isLinked, `rejoin creates the link Service, and east reaches its new address\n${output}`);
}
