import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { status } from "@grpc/grpc-js";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { Membership } from "#/server/lib/proto/gen/kvorum_membership_pb.js";
import { KV, Lease } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { ResourceWatcher } from "#/test/external/server/api/control-plane/resource-watcher.ts";
import { prepareRun, type Run } from "#/test/external/server/api/control-plane/run.ts";
import {
  makeStoreCertificate,
  startControlPlane,
  STORE_FLAGS,
} from "#/test/external/server/api/control-plane/start-control-plane.ts";
import {
  verifyCompaction,
  verifyDeploymentSizes,
  verifyMembersAgree,
  verifyNoObjectLost,
  verifyNoRestart,
  verifyWatchesAgree,
} from "#/test/external/server/api/control-plane/verify-run.ts";
import { WATCHED_RESOURCES } from "#/test/external/server/api/control-plane/watched-resources.ts";
import { writeEvents } from "./event-writer.ts";
import { SwappedCluster, type TrialOptions } from "./swapped-cluster.ts";

/** The flags with which kubeadm starts etcd, apart from its addresses and certificates. */
const FLAGS = [...STORE_FLAGS, "--snapshot-count=10000", "--feature-gates=InitialCorruptCheck=true"];
const RUN = { minutes: 1, deployments: 5, rounds: 3, replicas: 4, nodes: 5, compactionMs: 30_000 };
/** The pause after each restart, in which the API server connects to the member again. */
const SETTLE_MS = 8000;
const LEASE = { ID: 7n, TTL: 3600n };

/** Restarts etcd, moves to Kvorum and moves back, under the writes, leases and watches of a real control plane. */
export async function swapUnderControlPlane(verdicts: Verdicts, options: TrialOptions): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), "kvorum-etcd-swap-"));
  const storeTls = await makeStoreCertificate(folder);
  await SwappedCluster.run(verdicts, { ...options, tls: storeTls, flags: FLAGS }, async (swapped) => {
    const { cluster } = swapped;
    await cluster.member(0).client.call(Lease.method.leaseGrant, LEASE);
    await cluster.member(0).client.call(KV.method.put, { key: bytes("leased"), lease: LEASE.ID });
    const planeOptions = { ...RUN, folder, storeUrls: cluster.endpoints, storeTls, isLeaderElected: true };
    const plane = await startControlPlane(planeOptions);
    try {
      await runPhases(verdicts, swapped, await prepareRun({ ...RUN, seed: options.seed }, cluster, plane));
    } finally {
      plane.api.close();
      for (const program of [plane.controllerManager, plane.scheduler, plane.apiServer]) await program.stop();
    }
  });
  if (options.keep || verdicts.hasFailed) console.log(`logs of the control plane are kept in ${folder}`);
  else rmSync(folder, { recursive: true, force: true });
}

async function runPhases(verdicts: Verdicts, swapped: SwappedCluster, run: Run): Promise<void> {
  const seenVersions = new Set<string>();
  const recorders = WATCHED_RESOURCES.filter(({ name }) => name === "configmaps" || name === "secrets").map(
    (resource) =>
      new ResourceWatcher(run.plane.api, resource, {
        random: seededRandom(run.options.seed),
        onObject: ({ metadata }) => seenVersions.add(metadata.resourceVersion),
      }),
  );
  try {
    for (const recorder of recorders) recorder.start();
    await waitUntil("the watches have started", () => recorders.every(({ watches }) => watches > 0) || undefined);
    run.churn.start();
    const ids = await swapped.verifyAgreement(verdicts, "at the start");
    const phases = { "etcd restarts": undefined, "to Kvorum": swapped.useKvorum, "back to etcd": swapped.useEtcd };
    for (const [name, change] of Object.entries(phases)) await runPhase(verdicts, { swapped, run, name, change, ids });
    await run.churn.stop();
    await verifyEnd(verdicts, run);
    const versions = run.churn.acknowledgedVersions;
    const missed = versions.filter((version) => !seenVersions.has(version));
    verdicts.check(
      versions.length > 0 && missed.length === 0,
      `a watch got the event of each of ${String(versions.length)} acknowledged writes: ${String(missed.length)} are missing`,
    );
  } finally {
    await Promise.all([run.churn, run.nodes, ...recorders, ...run.watchers].map((part) => part.stop()));
  }
}

interface Phase {
  readonly swapped: SwappedCluster;
  readonly run: Run;
  readonly name: string;
  readonly change: ((member: ClusterMember) => Promise<void> | void) | undefined;
  /** The member list from before the first phase. */
  readonly ids: string;
}

async function runPhase(verdicts: Verdicts, { swapped, run, name, change, ids }: Phase): Promise<void> {
  const { churn, times, scaling } = run;
  using _ = writeEvents(run.plane.api);
  const before = { failed: churn.unanswered, acknowledged: times.count };
  const restartsMs: number[] = [];
  times.takeLongestMs();
  const round = scaling.round(RUN.replicas);
  round.catch(() => undefined);
  const order = await swapped.restartOrder();
  verdicts.report(`${name}: the order is ${order.map((member) => member.name).join(", ")}, with the leader last`);
  for (const member of order) {
    restartsMs.push(await swapped.restart(member, change));
    await sleep(SETTLE_MS);
    const step = `${name}, ${member.name}`;
    const list = await swapped.verifyAgreement(verdicts, step);
    const { grantedTTL, keys } = await member.client.call(Lease.method.leaseTimeToLive, { ID: LEASE.ID, keys: true });
    const isKvorum = await runsKvorum(member);
    verdicts.check(
      list === ids && grantedTTL === LEASE.TTL && keys.length === 1 && isKvorum === (change === swapped.useKvorum),
      `${step}: it runs ${isKvorum ? "Kvorum" : "etcd"}, the lease has its key, and the members are still ${list}`,
    );
  }
  await round;
  const failed = churn.unanswered - before.failed;
  verdicts.report(
    `${name}: ${String(failed)} of ${String(failed + times.count - before.acknowledged)} writes through the API server failed, ` +
      `the slowest took ${times.takeLongestMs().toFixed(0)} ms, and the restarts took ` +
      `${restartsMs.map((ms) => (ms / 1000).toFixed(1)).join(", ")} s`,
  );
  for (const write of churn.failedWrites.slice(before.failed))
    verdicts.report(`${name}: ${swapped.timeline.describe(write)}`);
}

/** Only Kvorum has the service `kvorum.v1.Membership`, which refuses a switchover without a standby. */
function runsKvorum({ client }: ClusterMember): Promise<boolean> {
  return client.call(Membership.method.switchover, { number: 0n }).then(
    () => true,
    ({ code }) => code !== status.UNIMPLEMENTED,
  );
}

async function verifyEnd(verdicts: Verdicts, run: Run): Promise<void> {
  const { apiServer, controllerManager, scheduler } = run.plane;
  await verifyDeploymentSizes(verdicts, run);
  await run.nodes.stop();
  for (const program of [apiServer, controllerManager, scheduler]) verifyNoRestart(verdicts, program);
  for (const program of [controllerManager, scheduler]) await program.stop();
  await verifyWatchesAgree(verdicts, run);
  await verifyNoObjectLost(verdicts, run);
  await verifyMembersAgree(verdicts, run);
  await verifyCompaction(verdicts, run);
}
