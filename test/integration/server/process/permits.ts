import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { hexId } from "#/server/lib/base/ids.ts";
import type { MemberStep } from "#/server/process/pod/member-run.ts";
import type { IdentityResponse } from "#/server/process/operator-endpoints/phase.ts";
import { permitFromJson } from "#/server/member/data-dir/permits/permit.ts";
import { permittedMember } from "#/server/member/data-dir/permits/permitted-member.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { ManualOperator } from "#/test/support/operator/manual-operator.ts";
import { hashAgreement, hashText } from "#/test/support/clients/hash-agreement.ts";
import { kvorumTool } from "#/test/support/members/kvorum-tool.ts";
import { PermitSigner, type PermitFields } from "#/test/support/operator/permit-signer.ts";
import { kvorumCommand, Pod, type PodCluster } from "#/test/support/operator/pod.ts";
import { keepOption, suiteCommand } from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

const values = suiteCommand(
  "permits",
  `Runs "kvorum member" processes on loopback as pods, with a hand-driven operator. A seed bootstraps, two members join, disks are
lost, wiped, swapped and restored, permits are replayed and forged, members are removed, quorum is lost, and processes die
by kill -9 between any two steps of a start. There is never a second cluster, and never an old ID on an empty disk.`,
)
  .option("--server <name>", "kvorum (dist/bin/kvorum, the default), source (unbuilt), or a path", "kvorum")
  .option("--only <part>", '"life", "kills" or "restore"')
  .addOption(keepOption())
  .parse()
  .opts();

const KEYS = 300;
const STARTUP_STEPS: readonly MemberStep[] = ["permit-accepted", "granted", "log-written", "started"];
const SNAPSHOT = join(import.meta.dirname, "../../../support/golden/snapshots/keys100.db");

const verdicts = new Verdicts();

/**
 * One EtcdCluster with its pods, its folder, and an operator that the test drives by hand. A pod starts a new member
 * only with a permit, which is the operator's signed, single-use permission. The seed is the first member of a new
 * cluster.
 */
class TestCluster {
  readonly folder = mkdtempSync(join(tmpdir(), "kvorum-permits-"));
  readonly pods = new Map<string, Pod>();
  readonly operator: ManualOperator;
  readonly cluster: PodCluster;

  constructor(clusterUid: string) {
    this.operator = new ManualOperator(clusterUid, () => [...this.pods.values()].filter((pod) => pod.server.isRunning));
    this.cluster = {
      clusterUid,
      publicKey: this.operator.signer.publicKey,
      folder: this.folder,
      command: kvorumCommand(values.server),
    };
  }

  async pod(name: string, uid = `${name}-uid-1`): Promise<Pod> {
    return this.put(await Pod.create(this.cluster, name, uid));
  }

  /** Registers a pod, replacing any earlier pod of the same name. */
  put(pod: Pod): Pod {
    this.pods.set(pod.name, pod);
    return pod;
  }

  get running(): readonly Pod[] {
    return [...this.pods.values()].filter((pod) => pod.server.isRunning);
  }

  async destroy(): Promise<void> {
    await Promise.all([...this.pods.values()].map((pod) => pod.server.kill()));
    if (values.keep) console.log(`files are kept in ${this.folder}`);
    else rmSync(this.folder, { recursive: true, force: true });
  }
}

async function withTestCluster(clusterUid: string, run: (testCluster: TestCluster) => Promise<void>): Promise<void> {
  const testCluster = new TestCluster(clusterUid);
  try {
    await run(testCluster);
  } finally {
    await testCluster.destroy();
  }
}

/** Offers a permit and checks that it is rejected with the given status and message fragment. */
async function checkRejected(
  pod: Pod,
  description: string,
  body: string,
  status: number,
  expectedMessage: string,
): Promise<void> {
  const response = await pod.permit(body);
  verdicts.check(
    response.status === status && response.error.includes(expectedMessage),
    `${description} is refused (${String(response.status)}): ${response.error}`,
  );
}

async function write(testCluster: TestCluster, prefix: string): Promise<void> {
  for (let i = 0; i < KEYS; i++) {
    const key = `${prefix}/${String(i)}`;
    await testCluster.operator.callAnyPod("a write", (client) => client.put(key, key, 2000));
  }
}

async function hasKeys(pod: Pod, prefix: string): Promise<boolean> {
  const { count } = await pod.server.client.range(
    { key: bytes(`${prefix}/`), rangeEnd: bytes(`${prefix}0`), countOnly: true },
    10_000,
  );
  return count === BigInt(KEYS);
}

async function checkAgreement(testCluster: TestCluster, when: string): Promise<void> {
  const agreement = await hashAgreement(testCluster.running.map((pod) => pod.server));
  verdicts.check(agreement.isEqual, `${when}: all members have the same data, ${hashText(agreement)}`);
}

// ---- Cluster lifecycle

async function testLifecycle(testCluster: TestCluster): Promise<void> {
  const { operator } = testCluster;
  const seed = await (await testCluster.pod("x-0")).start();
  await checkWaitingPod(testCluster, seed);
  await checkBootstrap(testCluster, seed);
  for (const name of ["x-1", "x-2"]) await operator.join(await (await testCluster.pod(name)).start());
  await write(testCluster, "a");
  const voters = (await operator.members()).filter(({ isLearner }) => !isLearner);
  verdicts.check(voters.length === 3, "seed and two joins: three voters");
  await checkAgreement(testCluster, "after two joins");
  await checkRecreatedPod(testCluster);
  await checkQuorumLoss(testCluster);
  await checkWipedDisk(testCluster);
  await checkLostWal(testCluster);
  await checkForeignVolume(testCluster);
  await checkRemovedMember(testCluster);
  await checkAdoption(testCluster);
}

async function checkWaitingPod(testCluster: TestCluster, seed: Pod): Promise<void> {
  const identity = await seed.identity();
  verdicts.check(
    identity.phase === "Waiting" && identity.volume === "Empty" && identity.podUid === seed.uid,
    `a fresh pod waits: ${JSON.stringify(identity)}`,
  );
  const [live, ready, health, version] = await Promise.all(
    ["/livez", "/readyz", "/health", "/version"].map((path) => seed.probe(path)),
  );
  verdicts.check(
    live?.status === 200 && ready?.status === 503 && health?.status === 503 && version?.status === 200,
    `it is alive and not ready: ${ready?.text.trim().split("\n").at(-1) ?? ""}`,
  );
  await checkHealthPort(seed, "200,503,503");
  const stream = await fetch(`${seed.server.listenPeerUrl}/raft/stream/message/1`);
  verdicts.check(stream.status === 503, "its peer port reports that no member is running");
  // If the member kept the connection open, the call would fail with a deadline error instead.
  const call = await seed.server.client.status(30_000).then(
    () => "answered",
    (error: unknown) => String(error),
  );
  verdicts.check(
    call.includes("UNAVAILABLE"),
    "a gRPC client is disconnected at once, so that it tries another endpoint",
  );
  await checkInvalidPermits(testCluster, seed);
  verdicts.check(
    readdirSync(seed.server.dataDir).join(",") === "lock" && (await seed.identity()).volume === "Empty",
    "the rejected permits left nothing in the volume",
  );
  await seed.server.stop();
  verdicts.check(seed.server.exit === 0, `SIGTERM stops a waiting pod with status ${String(seed.server.exit)}`);
  await seed.start();
}

async function checkInvalidPermits(testCluster: TestCluster, seed: Pod): Promise<void> {
  const { operator, cluster } = testCluster;
  const { signer } = operator;
  const sign = (change: PermitFields): string => signer.sign(operator.newPermit(seed, change));
  const forged = new PermitSigner().sign(operator.newPermit(seed));
  await checkRejected(seed, "a permit signed by another key", forged, 403, "invalid permit signature");
  const { payload, signature } = JSON.parse(sign({})) as { payload: string; signature: string };
  const changed = Buffer.from(Buffer.from(payload, "base64").toString().replace(seed.uid, "other")).toString("base64");
  await checkRejected(seed, "a changed permit", JSON.stringify({ payload: changed, signature }), 403, "signature");
  await checkRejected(seed, "a body that is not JSON", "{", 400, "not JSON");
  await checkRejected(seed, "a body larger than 64 KiB", " ".repeat(64 * 1024 + 1), 413, "must not exceed 65536 bytes");
  await checkRejected(seed, "a permit without mode", sign({ mode: undefined }), 400, "New, Join, Restore or Adopt");
  await checkRejected(
    seed,
    "another cluster's permit",
    sign({ clusterUid: "other" }),
    409,
    `belongs to ${cluster.clusterUid}`,
  );
  await checkRejected(seed, "another pod's permit", sign({ podName: "x-9" }), 409, "this is pod x-0");
  await checkRejected(seed, "a permit for an earlier pod", sign({ podUid: "old" }), 409, "has UID x-0-uid-1");
  await checkRejected(seed, "a permit with another token", sign({ token: "t" }), 409, "it must be the cluster's UID");
  const twoMembers = [
    { name: "x-0", peerUrls: [seed.server.peerUrl] },
    { name: "x-1", peerUrls: ["http://x-1:2380"] },
  ];
  await checkRejected(
    seed,
    "a New permit for two members",
    sign({ initialCluster: twoMembers }),
    409,
    "is for one member",
  );
  await checkRejected(seed, "a Restore permit", sign({ mode: "Restore" }), 409, "holds no restored data");
  const expired = { issuedAt: new Date(Date.now() - 16 * 60 * 1000).toISOString() };
  await checkRejected(seed, "an expired permit", sign(expired), 409, "is valid for 15 minutes");
  const joinWithoutPeers = { mode: "Join", memberId: "1", etcdClusterId: "2" };
  await checkRejected(
    seed,
    "a Join permit that lists no other member",
    sign(joinWithoutPeers),
    409,
    "must list the running members",
  );
  const get = await fetch(`${seed.server.listenPeerUrl}/kvorum/v1/permit`);
  verdicts.check(get.status === 405, `GET of the permit is refused (${String(get.status)})`);
}

async function checkBootstrap(testCluster: TestCluster, seed: Pod): Promise<void> {
  const { operator } = testCluster;
  const permit = operator.newPermit(seed);
  // Either request may arrive first.
  const responses = await Promise.all([operator.offer(seed, permit), operator.offer(seed, permit)]);
  const isAcceptedOnce =
    responses.some(({ status }) => status === 200) &&
    responses.every(({ status, error }) => status === 200 || error.includes("has been used"));
  verdicts.check(isAcceptedOnce, "a New permit is accepted, even if it is sent twice at once");
  const identity = await seed.reaches("Running");
  const [member, ...others] = await operator.members();
  verdicts.check(
    others.length === 0 && identity.volume === "Owned" && identity.memberId === hexId(member?.ID ?? 0n),
    `it bootstraps a cluster: ${JSON.stringify(identity)}`,
  );
  verdicts.check(
    (await seed.probe("/livez")).status === 200 && (await seed.probe("/readyz")).status === 200,
    "it is alive and ready",
  );
  await checkHealthPort(seed, "200,200,200");
  await checkRejected(seed, "the same permit once more", operator.signer.sign(permit), 409, "the permit has been used");
  const next = operator.signer.sign(operator.newPermit(seed));
  await checkRejected(seed, "a second New permit", next, 409, "which needs no permit");
}

/** Checks that a leader transfers leadership before it exits, and that its re-created pod is the same member. */
async function checkRecreatedPod(testCluster: TestCluster): Promise<void> {
  const leader = await waitForLeader(testCluster);
  const before = await leader.identity();
  const startMs = performance.now();
  await leader.server.stop();
  verdicts.check(leader.server.exit === 0, `SIGTERM stops a leader with status ${String(leader.server.exit)}`);
  verdicts.check(hasTransferredLeadership(leader, before.memberId), "another leader was elected before it exited");
  await waitForLeader(testCluster);
  verdicts.report(`stop and a new leader: ${(performance.now() - startMs).toFixed(0)} ms`);
  const next = testCluster.put(leader.recreated({ uid: `${leader.name}-uid-2` }));
  await next.start();
  const after = await next.reaches("Running");
  verdicts.check(
    after.memberId === before.memberId && after.podUid === next.uid,
    "a pod with a new UID and the old volume serves at once, as the same member",
  );
  const { progress = 0, appliedIndex = Infinity, task } = after;
  verdicts.check(progress > appliedIndex && !task, "the load of its store has counted as progress, and has ended");
  await checkAgreement(testCluster, "after it came back");
}

async function checkQuorumLoss(testCluster: TestCluster): Promise<void> {
  const [first, second, third] = [...testCluster.pods.values()];
  if (!first || !second || !third) throw new Error("expected three pods");
  await Promise.all([second.server.kill(), third.server.kill()]);
  await waitUntil("x-0 detects the loss of quorum", async () =>
    (await first.probe("/readyz")).status === 503 ? true : undefined,
  );
  verdicts.check((await first.probe("/livez")).status === 200, "without quorum a member is alive and not ready");
  await first.server.kill();
  await first.start();
  const identity = await first.reaches("Starting");
  const [live, ready] = [await first.probe("/livez"), await first.probe("/readyz")];
  verdicts.check(
    live.status === 200 && ready.status === 503,
    `restarted without quorum it is alive and not ready: ${JSON.stringify(identity)}`,
  );
  await Promise.all([second.start(), third.start()]);
  for (const pod of [first, second, third]) await pod.reaches("Running");
  await checkAgreement(testCluster, "with quorum again");
}

/** Wipes the disk of x-2 and checks that no permit can start it under its old ID. */
async function checkWipedDisk(testCluster: TestCluster): Promise<void> {
  const { operator } = testCluster;
  const pod = mustPod(testCluster, "x-2");
  const oldId = BigInt(`0x${(await pod.identity()).memberId ?? "0"}`);
  await pod.server.kill();
  rmSync(pod.server.dataDir, { recursive: true });
  await pod.start();
  verdicts.check((await pod.identity()).volume === "Empty", "a wiped disk is Empty, and the member waits");
  const replayed = await operator.joinPermit(pod, oldId);
  const { status } = await operator.offer(pod, replayed);
  const stuck = await pod.reaches("Waiting");
  verdicts.check(
    status === 200 && stuck.volume === "Granted" && (stuck.message ?? "").includes("has run before"),
    `a permit under the old ID does not start the member: ${stuck.message ?? ""}`,
  );
  const id = await operator.startReplace(pod, oldId);
  const fresh = testCluster.put(pod.recreated({ uid: "x-2-uid-2" }));
  await pod.server.kill();
  await fresh.start();
  const granted = await fresh.identity();
  verdicts.check(
    granted.phase === "Waiting" && granted.volume === "Granted",
    `another pod waits: ${granted.message ?? ""}`,
  );
  const oldIdPermit = operator.signer.sign(await operator.joinPermit(fresh, oldId));
  verdicts.check(
    (await fresh.permit(oldIdPermit)).status === 200,
    "a permit under the old ID, while the learner has its URL, is tried",
  );
  const starting = await waitUntil("the pod reports the reason", async () => {
    const current = await fresh.identity();
    return (current.message ?? "").includes("start it with the ID that the cluster lists") ? current : undefined;
  });
  verdicts.check(starting.volume === "Granted", `and fails: ${starting.message ?? ""}`);
  const third = testCluster.put(fresh.recreated({ uid: "x-2-uid-3" }));
  await fresh.server.kill();
  await third.start();
  const offered = await operator.offer(third, await operator.joinPermit(third, id));
  verdicts.check(offered.status === 200, "a Join permit for the replacement learner is accepted");
  const running = await third.reaches("Running");
  await operator.finishReplace(third, oldId);
  const ids = (await operator.members()).map(({ ID }) => ID);
  verdicts.check(
    running.memberId === hexId(id) && ids.includes(id) && !ids.includes(oldId) && ids.length === 3,
    `it has taken the place of ${hexId(oldId)} as ${hexId(id)}`,
  );
  // The member rejects the read until it has applied its own promotion. Its first successful response is the one that
  // is checked.
  verdicts.check(await waitUntil(`${third.name} answers a read`, () => hasKeys(third, "a")), "it has all the data");
  await checkAgreement(testCluster, "after the disk was replaced");
}

/** Deletes the WAL of x-1, but keeps the owner file, which records that a WAL existed. */
async function checkLostWal(testCluster: TestCluster): Promise<void> {
  const { operator } = testCluster;
  const { signer } = operator;
  const pod = mustPod(testCluster, "x-1");
  const formerId = BigInt(`0x${(await pod.identity()).memberId ?? "0"}`);
  await pod.server.kill();
  rmSync(join(pod.server.dataDir, "member"), { recursive: true });
  await pod.start();
  const lost = await pod.identity();
  verdicts.check(
    lost.phase === "Waiting" && lost.volume === "Lost" && lost.memberId === hexId(formerId),
    `a member that lost its data does not start: ${lost.message ?? ""}`,
  );
  const owner = JSON.parse(readFileSync(join(pod.server.dataDir, "owner.json"), "utf8")) as { permit: PermitFields };
  await checkRejected(pod, "the permit that it had", signer.sign(owner.permit), 409, "the permit has been used");
  await checkRejected(pod, "a New permit", signer.sign(operator.newPermit(pod)), 409, "would create a second cluster");
  const oldIdPermit = signer.sign(await operator.joinPermit(pod, formerId));
  await checkRejected(pod, "a Join permit under the old ID", oldIdPermit, 409, "must not rejoin without its WAL");
  const otherClusterPermit = signer.sign(await operator.joinPermit(pod, formerId + 1n, { etcdClusterId: "1" }));
  await checkRejected(pod, "a Join permit for another cluster", otherClusterPermit, 409, "is for another cluster");
  const id = await operator.startReplace(pod, formerId);
  const offered = await operator.offer(pod, await operator.joinPermit(pod, id));
  await pod.reaches("Running");
  await operator.finishReplace(pod, formerId);
  verdicts.check(offered.status === 200, `under a new ID it joins: ${hexId(formerId)} is now ${hexId(id)}`);
  await checkAgreement(testCluster, "after the lost log was replaced");
}

async function checkForeignVolume(testCluster: TestCluster): Promise<void> {
  const pod = mustPod(testCluster, "x-2");
  await pod.server.stop();
  const before = listFiles(pod.server.dataDir);
  const otherCluster = { ...testCluster.cluster, clusterUid: "other-uid" };
  const cases: readonly (readonly [description: string, pod: Pod, expectedMessage: string])[] = [
    ["another pod", pod.recreated({ name: "x-7", uid: "x-7-uid" }), "belongs to pod x-2"],
    ["a pod of another cluster", pod.recreated({ cluster: otherCluster, uid: "y" }), "of cluster life-uid"],
  ];
  for (const [description, other, expectedMessage] of cases) {
    testCluster.put(other);
    await other.start();
    const { phase, volume, message = "" } = await other.identity();
    verdicts.check(
      phase === "Waiting" && volume === "Foreign" && message.includes(expectedMessage),
      `${description} does not touch the volume: ${message}`,
    );
    const permit = new ManualOperator(other === cases[1]?.[1] ? "other-uid" : "life-uid", () => []).newPermit(other);
    await checkRejected(
      other,
      "a permit on a foreign volume",
      testCluster.operator.signer.sign(permit),
      409,
      "the volume is left untouched",
    );
    await other.server.stop();
    testCluster.pods.delete("x-7");
    testCluster.put(pod);
  }
  verdicts.check(listFiles(pod.server.dataDir) === before, "the volume is as it was");
  const orphan = await testCluster.pod("x-5");
  cpSync(join(pod.server.dataDir, "member"), join(orphan.server.dataDir, "member"), { recursive: true });
  await orphan.start();
  const { volume, message = "" } = await orphan.identity();
  verdicts.check(volume === "Foreign" && message.includes("no owner.json"), `data without an owner file: ${message}`);
  await orphan.server.kill();
  testCluster.pods.delete("x-5");
  await pod.start();
  await pod.reaches("Running");
}

async function checkRemovedMember(testCluster: TestCluster): Promise<void> {
  const { operator } = testCluster;
  const pod = mustPod(testCluster, "x-1");
  const id = BigInt(`0x${(await pod.identity()).memberId ?? "0"}`);
  await operator.remove(id);
  for (const when of ["at once", "after a restart"]) {
    const identity = await pod.reaches("Waiting");
    const [live, ready, metrics] = [await pod.probe("/livez"), await pod.probe("/readyz"), await pod.probe("/metrics")];
    verdicts.check(
      identity.volume === "Owned" && identity.memberId === hexId(id) && live.status === 200 && ready.status === 503,
      `a removed member reports its removal and stays alive, ${when}: ${identity.message ?? ""}`,
    );
    verdicts.check(metrics.status === 200, "its metrics can be read");
    const permit = operator.signer.sign(operator.newPermit(pod));
    await checkRejected(pod, "a New permit", permit, 409, "was removed from the cluster");
    await pod.server.kill();
    await pod.start();
  }
  await pod.reaches("Waiting");
  await pod.server.stop();
  verdicts.check(pod.server.exit === 0, "SIGTERM stops it with status 0");
  testCluster.pods.delete("x-1");
  await checkAgreement(testCluster, "without the removed member");
}

/** Checks adoption: the EtcdCluster was deleted, its volumes were retained, and the same manifest is applied again. */
async function checkAdoption(testCluster: TestCluster): Promise<void> {
  const { clusterUid: former } = testCluster.cluster;
  const operator = new ManualOperator("next-uid", () => testCluster.running);
  const cluster = { ...testCluster.cluster, clusterUid: "next-uid", publicKey: operator.signer.publicKey };
  const retained = testCluster.running;
  const ids = new Map(await Promise.all(retained.map(async (pod) => [pod.name, await pod.identity()] as const)));
  await Promise.all(retained.map((pod) => pod.server.stop()));
  for (const pod of retained) await testCluster.put(pod.recreated({ cluster, uid: `${pod.name}-next` })).start();
  for (const pod of testCluster.running) {
    const { memberId, etcdClusterId } = ids.get(pod.name) ?? {};
    const found = await pod.identity();
    verdicts.check(
      found.volume === "Foreign" && found.formerClusterUid === former && found.memberId === memberId,
      `${pod.name} reports the volume's owner: ${JSON.stringify(found)}`,
    );
    const permit = operator.newPermit(pod, { mode: "Adopt", memberId, etcdClusterId, formerClusterUid: former });
    const otherMemberPermit = operator.signer.sign({ ...permit, memberId: "1" });
    await checkRejected(
      pod,
      "an Adopt permit for another member",
      otherMemberPermit,
      409,
      "the permit is for member 1",
    );
    const otherClusterPermit = operator.signer.sign({ ...permit, formerClusterUid: "y" });
    await checkRejected(
      pod,
      "an Adopt permit for another EtcdCluster",
      otherClusterPermit,
      409,
      "the permit is for a volume of cluster y",
    );
    const { error } = await operator.offer(pod, permit);
    verdicts.check(error === "", `${pod.name} accepts its Adopt permit ${error}`);
    await checkRejected(pod, "an additional New permit", operator.signer.sign(operator.newPermit(pod)), 409, "");
  }
  for (const pod of testCluster.running) {
    const { memberId, etcdClusterId } = await pod.reaches("Running");
    const before = ids.get(pod.name);
    const isSame = memberId === before?.memberId && etcdClusterId === before?.etcdClusterId;
    verdicts.check(isSame && (await hasKeys(pod, "a")), `${pod.name} continues as the same member, with its data`);
  }
  await checkAgreement(testCluster, "adopted by another EtcdCluster");
  const [first] = testCluster.running;
  if (!first) throw new Error("no pod is running");
  await first.server.kill();
  await first.start();
  await first.reaches("Running");
  verdicts.report("after kill -9 it needs no permit");
  await first.server.stop();
  const formerPod = await first.recreated({ cluster: testCluster.cluster }).start();
  verdicts.check(
    (await formerPod.identity()).volume === "Foreign",
    "for the former EtcdCluster the volume is now foreign",
  );
  await formerPod.server.stop();
}

// ---- kill -9 between any two startup steps

async function testKills(testCluster: TestCluster): Promise<void> {
  const { operator } = testCluster;
  let seed = await testCluster.pod("x-0");
  for (const step of STARTUP_STEPS) seed = await checkKilledSeed(testCluster, step);
  await write(testCluster, "k");
  const clusterId = (await seed.identity()).etcdClusterId;
  for (const step of STARTUP_STEPS) await checkKilledJoin(testCluster, step);
  await checkReplacedGrantedPod(testCluster);
  const ids = new Set(
    (await Promise.all(testCluster.running.map((pod) => pod.identity()))).map((current) => current.etcdClusterId),
  );
  verdicts.check(ids.size === 1 && ids.has(clusterId), `there is one cluster, ${String(clusterId)}`);
  verdicts.check((await operator.members()).length === 1, "and its members are those that were added");
}

/**
 * Kills a seed on a fresh volume at the given step. After a restart, it must be the member that the permit describes.
 */
async function checkKilledSeed(testCluster: TestCluster, step: MemberStep): Promise<Pod> {
  const { operator } = testCluster;
  const before = testCluster.pods.get("x-0");
  await before?.server.kill();
  rmSync(join(testCluster.folder, "x-0", "data"), { recursive: true, force: true });
  const pod = await testCluster.pod("x-0");
  const dying = await pod.recreated({ killAt: step }).start();
  const permit = operator.newPermit(pod);
  await operator.offer(dying, permit).catch(() => undefined);
  await dying.server.ended();
  await pod.start();
  const first = await pod.identity();
  if (step === "permit-accepted") {
    verdicts.check(first.volume === "Empty", `killed at ${step}: the volume is Empty, the permit was not stored`);
    await operator.offer(pod, permit);
  }
  const running = await pod.reaches("Running");
  const [member, ...others] = await operator.members();
  verdicts.check(
    dying.server.exit === "SIGKILL" && others.length === 0 && matchesPermit(running, permit, member?.ID),
    `seed killed at ${step}: it is the member that the permit describes, ${String(running.memberId)}`,
  );
  return pod;
}

async function checkKilledJoin(testCluster: TestCluster, step: MemberStep): Promise<void> {
  const { operator } = testCluster;
  const pod = await testCluster.pod(`x-${String(STARTUP_STEPS.indexOf(step) + 1)}`);
  const dying = await pod.recreated({ killAt: step }).start();
  const id = await operator.addLearner(pod);
  const permit = await operator.joinPermit(pod, id);
  await operator.offer(dying, permit).catch(() => undefined);
  await dying.server.ended();
  await pod.start();
  if (step === "permit-accepted") await operator.offer(pod, permit);
  const running = await pod.reaches("Running");
  verdicts.check(
    dying.server.exit === "SIGKILL" && running.memberId === hexId(id) && (await waitForKeys(pod, "k")),
    `learner killed at ${step}: it joins as ${hexId(id)} and has the data`,
  );
  await operator.remove(id);
  await pod.reaches("Waiting");
  await pod.server.kill();
  testCluster.pods.delete(pod.name);
}

/**
 * Replaces a pod whose volume holds a permit, before its member has contacted the cluster. The replacement pod needs
 * its own permit.
 */
async function checkReplacedGrantedPod(testCluster: TestCluster): Promise<void> {
  const { operator } = testCluster;
  const first = await testCluster.pod("x-9");
  const dying = await first.recreated({ killAt: "log-written" }).start();
  const id = await operator.addLearner(first);
  await operator.offer(dying, await operator.joinPermit(first, id)).catch(() => undefined);
  await dying.server.ended();
  const next = testCluster.put(first.recreated({ uid: "x-9-uid-2" }));
  await next.start();
  const waitingIdentity = await next.identity();
  verdicts.check(
    waitingIdentity.phase === "Waiting" &&
      waitingIdentity.volume === "Granted" &&
      existsSync(join(next.server.dataDir, "member/wal")),
    `another pod does not start a WAL that the cluster has not seen: ${waitingIdentity.message ?? ""}`,
  );
  await operator.offer(next, await operator.joinPermit(next, id));
  const running = await next.reaches("Running");
  verdicts.check(running.memberId === hexId(id), "with a permit of its own it joins as that learner");
  await operator.remove(id);
  await next.reaches("Waiting");
  await next.server.kill();
  testCluster.pods.delete(next.name);
}

// ---- Restore

async function testRestore(testCluster: TestCluster): Promise<void> {
  const { operator } = testCluster;
  const pod = await testCluster.pod("x-0");
  const marker = restoreInto(pod, "restore-uid", "another-uid");
  await pod.start();
  const foreign = await pod.identity();
  verdicts.check(foreign.volume === "Foreign", `data restored for another cluster: ${foreign.message ?? ""}`);
  await pod.server.kill();
  writeFileSync(marker, JSON.stringify({ clusterUid: "restore-uid", backup: "nightly" }));
  await pod.start();
  const waitingIdentity = await pod.identity();
  verdicts.check(
    waitingIdentity.volume === "Empty",
    `a pod with restored data waits: ${waitingIdentity.message ?? ""}`,
  );
  const bootstrapPermit = operator.signer.sign(operator.newPermit(pod));
  await checkRejected(pod, "a New permit on restored data", bootstrapPermit, 409, "which a New permit would discard");
  const dying = pod.recreated({ killAt: "granted" });
  await pod.server.kill();
  await dying.start();
  await operator.offer(dying, operator.newPermit(pod, { mode: "Restore" })).catch(() => undefined);
  await dying.server.ended();
  await pod.start();
  await pod.reaches("Running");
  const { count } = await pod.server.client.range({ key: bytes("\0"), rangeEnd: bytes("\0"), countOnly: true });
  verdicts.check(count > 0n, `a Restore permit, killed at granted, starts the member: ${String(count)} keys`);
  const joined = await (await testCluster.pod("x-1")).start();
  await operator.join(joined);
  await checkAgreement(testCluster, "restored, and one joined");
  await checkOtherMembersWal(testCluster);
}

/** Restores data under another token, so that the WAL belongs to a different member than the permit describes. */
async function checkOtherMembersWal(testCluster: TestCluster): Promise<void> {
  const pod = await testCluster.pod("x-4");
  restoreInto(pod, "some-other-token", "restore-uid");
  await pod.start();
  await testCluster.operator.offer(pod, testCluster.operator.newPermit(pod, { mode: "Restore" }));
  const waitingIdentity = await pod.reaches("Waiting");
  verdicts.check(
    waitingIdentity.volume === "Granted" &&
      (waitingIdentity.message ?? "").includes("the WAL in the volume belongs to member"),
    `a member does not start on data restored under another token: ${waitingIdentity.message ?? ""}`,
  );
}

/**
 * Restores a snapshot in the same way as the restore step that runs before the member starts. Restores into a temporary
 * folder, writes the marker file, and moves the data into place with one rename. Returns the marker file's path.
 */
function restoreInto(pod: Pod, token: string, clusterUid: string): string {
  const { dataDir, peerUrl } = pod.server;
  const stagingDir = join(dataDir, "restoring");
  const memberFlags = ["--name", pod.name, "--initial-advertise-peer-urls", peerUrl];
  const cluster = ["--initial-cluster", `${pod.name}=${peerUrl}`, "--initial-cluster-token", token];
  const { status, stderr } = kvorumTool(
    "etcdutl",
    "snapshot",
    "restore",
    SNAPSHOT,
    "--data-dir",
    stagingDir,
    ...memberFlags,
    ...cluster,
  );
  if (status !== 0) throw new Error(stderr);
  const marker = join(dataDir, "restored.json");
  writeFileSync(marker, JSON.stringify({ clusterUid, backup: "nightly" }));
  renameSync(join(stagingDir, "member"), join(dataDir, "member"));
  return marker;
}

// ---- Helpers

function matchesPermit(identity: IdentityResponse, permit: PermitFields, listedId: bigint | undefined): boolean {
  const { selfId, clusterId } = permittedMember(permitFromJson(permit));
  return listedId === selfId && identity.memberId === hexId(selfId) && identity.etcdClusterId === hexId(clusterId);
}

/** Checks whether a pod's log shows that another leader was elected after the pod received its stop signal. */
function hasTransferredLeadership(pod: Pod, memberId: string | undefined): boolean {
  const lines = readFileSync(pod.server.logPath, "utf8").trimEnd().split("\n");
  const after = lines.slice(lines.findLastIndex((line) => line.includes("received signal")));
  return after.some((line) => {
    const { msg, leader } = JSON.parse(line) as { readonly msg: string; readonly leader?: string };
    return msg === "elected leader" && leader !== memberId;
  });
}

function mustPod(testCluster: TestCluster, name: string): Pod {
  const pod = testCluster.pods.get(name);
  if (!pod) throw new Error(`there is no ${name}`);
  return pod;
}

function waitForLeader(testCluster: TestCluster): Promise<Pod> {
  return waitUntil("there is a leader", async () => {
    for (const pod of testCluster.running) {
      const status = await pod.server.client.status(1000).catch(() => undefined);
      if (status?.header && status.leader !== 0n && status.leader === status.header.memberId) return pod;
    }
    return undefined;
  });
}

async function waitForKeys(pod: Pod, prefix: string): Promise<boolean> {
  // A learner serves only serializable reads.
  const request = { key: bytes(`${prefix}/`), rangeEnd: bytes(`${prefix}0`), countOnly: true, serializable: true };
  return waitUntil(`${pod.name} has the keys`, async () => {
    const { count } = await pod.server.client.range(request);
    return count === BigInt(KEYS) ? true : undefined;
  });
}

function listFiles(folder: string): string {
  return readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((name) => !name.startsWith("lock"))
    .toSorted()
    .join("\n");
}

function isSelected(part: string): boolean {
  return values.only === undefined || values.only === part;
}

await verdicts.conclude(async () => {
  if (isSelected("life")) await withTestCluster("life-uid", testLifecycle);
  if (isSelected("kills")) await withTestCluster("kills-uid", testKills);
  if (isSelected("restore")) await withTestCluster("restore-uid", testRestore);
});

async function checkHealthPort(pod: Pod, expected: string): Promise<void> {
  const codes = async (...paths: readonly string[]): Promise<string> =>
    (await Promise.all(paths.map((path) => pod.probe(path, "health")))).map(({ status }) => status).join();
  const health = await codes("/livez", "/readyz", "/health");
  verdicts.check(health === expected, `its health port returns the same codes: ${health}`);
  const others = await codes("/metrics", "/version", "/debug/vars", "/v3/kv/range");
  verdicts.check(others === "404,404,404,404", `and has no other page: ${others}`);
}
