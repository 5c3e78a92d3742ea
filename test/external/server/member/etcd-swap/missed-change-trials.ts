import { setTimeout as sleep } from "node:timers/promises";
import { status } from "@grpc/grpc-js";
import { Membership } from "#/server/lib/proto/gen/kvorum_membership_pb.js";
import { Cluster as ClusterService } from "#/server/lib/proto/gen/rpc_pb.js";
import { MembershipDriver } from "#/test/support/clients/etcd-membership.ts";
import { WriteLoad } from "#/test/support/clients/write-load.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { makeLeader } from "#/test/support/members/leadership.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { SwappedCluster, type TrialOptions } from "./swapped-cluster.ts";

/** The words of the leader's log line that name the remedy. */
const REMEDY = "start it with Kvorum again";
/** After this time, every member has polled the others, and remembers that they run Kvorum. */
const VERSION_POLL_MS = 5000;
/** An etcd that cannot register with its cluster ignores SIGTERM. */
const STUCK_STOP_TIMEOUT_MS = 2000;

/**
 * Replaces a member while another is down, which then returns as etcd. It does so twice: under a leader that the absent
 * member knows, which uses a stream, and under the successor, which can only post its messages.
 */
export async function returnAfterReplacement(verdicts: Verdicts, options: TrialOptions): Promise<void> {
  for (const isLedBySuccessor of [false, true]) {
    await underWrites(verdicts, options, async (swapped, driver) => {
      const [absent, replaced, survivor] = await swapped.restartOrder();
      await absent.stop();
      const successor = await driver.replace(replaced);
      await replaced.kill();
      const leader = isLedBySuccessor ? successor : survivor;
      await makeLeader([survivor, successor], leader);

      await swapped.restart(absent, swapped.useEtcd);
      await swapped.verifyAgreement(verdicts, `${absent.name} has returned as etcd under ${leader.name}`);
      verdicts.check(absent.lineWith("applied snapshot") !== undefined, "it got a snapshot in place of the change");
      const joiner = await driver.add({ isLearner: true, binary: options.etcd });
      await driver.promote(joiner);
      await swapped.verifyAgreement(verdicts, `${joiner.name} has joined the mixed cluster`);

      for (const member of [survivor, successor]) await swapped.restart(member, swapped.useEtcd);
      await driver.remove(joiner);
      await joiner.kill();
      await swapped.verifyAgreement(verdicts, `all run etcd, and ${joiner.name} is removed`);
    });
  }
}

/** Removes a member while another is down. The joint change needs the absent member, which returns as etcd. */
export async function returnIntoJointChange(verdicts: Verdicts, options: TrialOptions): Promise<void> {
  // The strict check refuses a removal that the running members cannot complete.
  await underWrites(verdicts, { ...options, flags: ["--strict-reconfig-check=false"] }, async (swapped, driver) => {
    const [absent, removed, leader] = await swapped.restartOrder();
    const ID = await driver.idOf(removed);
    await absent.stop();
    await leader.client.call(ClusterService.method.memberRemove, { ID }, 3000).catch(() => undefined);
    await swapped.useEtcd(absent);
    absent.start();
    const line = await waitUntil("a leader logs the remedy", () => leader.lineWith(REMEDY) ?? removed.lineWith(REMEDY));
    verdicts.check(absent.isRunning, `etcd keeps running, and the leader logs: ${JSON.parse(line).msg}`);

    await absent.stop(STUCK_STOP_TIMEOUT_MS);
    await swapped.restart(absent, swapped.useKvorum);
    await waitUntil("the removal is complete", async () => (await driver.list()).length === 2 || undefined);
    await removed.kill();
    swapped.cluster.forget(removed);
    await swapped.verifyAgreement(verdicts, "after the remedy");
    for (const member of [absent, leader]) await swapped.restart(member, swapped.useEtcd);
    await swapped.verifyAgreement(verdicts, "both run etcd");
  });
}

/**
 * Adds a learner with the peer URL of the voter that it replaces, which etcd would reject. One member misses that and
 * returns as etcd. A second attempt then meets a running etcd, and follows the advice of its refusal.
 */
export async function replaceAtSameUrl(verdicts: Verdicts, options: TrialOptions): Promise<void> {
  await underWrites(verdicts, options, async (swapped, driver) => {
    const [absent, replaced, leader] = await swapped.restartOrder();
    const request = { memberId: await driver.idOf(replaced), peerUrls: [replaced.peerUrl] };
    await absent.stop();
    await leader.client.call(Membership.method.replace, request);
    await swapped.restart(absent, swapped.useEtcd);
    await swapped.verifyAgreement(verdicts, `${absent.name} has missed the learner, and returned as etcd`);
    const ID = (await driver.list()).find(({ isLearner }) => isLearner)?.ID;
    await leader.client.call(ClusterService.method.memberRemove, { ID });

    const refusal = await leader.client.call(Membership.method.replace, request).catch((error) => error);
    verdicts.check(refusal.code === status.FAILED_PRECONDITION, `the next attempt is refused: ${refusal.details}`);
    await swapped.verifyAgreement(verdicts, "after the refusal");
    await replaced.kill();
    await driver.remove(replaced);
    await driver.promote(await driver.addLearner());
    await swapped.verifyAgreement(verdicts, "after the remedy");
  });
}

/** Moves a new cluster to Kvorum, runs the trial under writes, and checks that none of them is lost. */
function underWrites(
  verdicts: Verdicts,
  options: Parameters<typeof SwappedCluster.run>[1],
  trial: (swapped: SwappedCluster, driver: MembershipDriver) => Promise<void>,
): Promise<void> {
  return SwappedCluster.run(verdicts, options, async (swapped) => {
    const { cluster } = swapped;
    const endpoints = () => cluster.members.map(({ client }) => client);
    const load = new WriteLoad({ endpoints, perSecond: 50, prefix: "load", valueBytes: 100 });
    load.start();
    try {
      for (const member of await swapped.restartOrder()) await swapped.restart(member, swapped.useKvorum);
      await swapped.verifyAgreement(verdicts, "all run Kvorum");
      await sleep(VERSION_POLL_MS);
      await trial(swapped, new MembershipDriver(cluster));
      await load.progress(30_000);
    } finally {
      await load.stop();
    }
    const { acknowledged, lost, wrong } = await load.verify(cluster.member(0).client);
    verdicts.check(
      acknowledged > 0 && lost.length + wrong.length === 0,
      `none of ${String(acknowledged)} acknowledged writes is lost or changed ${[...lost, ...wrong].slice(0, 5).join(", ")}`.trim(),
    );
  });
}
