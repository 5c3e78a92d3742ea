import { setTimeout as sleep } from "node:timers/promises";
import { DeleteObjectCommand, ListObjectsV2Command } from "@aws-sdk/client-s3";
import { parseSegmentKey } from "#/operator/backup/archive/segment-name.ts";
import { nodeName } from "#/tools/kubernetes/layout.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { resumeArchiver, stopArchiver, waitForSchedule, waitUntilArchiving } from "../harness/archiver.ts";
import { findCondition } from "../harness/cluster-under-test.ts";
import { EtcdClients } from "../harness/etcd-clients.ts";
import { runPlugin } from "../harness/run-plugin.ts";
import { s3Client } from "../harness/s3-server.ts";
import type { Scenario } from "../harness/scenario.ts";
import { AppendingClient, readAppendedKeys } from "../observer/appending-client.ts";
import { longestGap } from "../observer/longest-gap.ts";

const WAIT_OPTIONS = { timeoutMs: 240_000, everyMs: 500 };
const MISSED_KEYS = 50;

/**
 * Tests the continuous archive, which stores every change of a cluster in a series of objects called segments. The
 * scenario deletes two segments and checks that archiving recovers. It then runs a rehearsal, which is a trial restore
 * in a temporary Job. Finally it restores the cluster in place to an earlier time, and reverses that restore. The archiver
 * misses the last writes before that restore, and a compaction removes their history.
 */
export const scenario: Scenario = {
  title:
    "an archive recovers from losing two segments, and an in-place restore is reversed up to the last acknowledged write",
  needsS3: true,
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 3 }, { writesPerSecond: 0 });
    await cluster.waitUntilSettled(3);
    await test.checkInvariants(cluster);
    const [{ volumeFreeBytes }] = (await cluster.status()).members;
    test.check(
      volumeFreeBytes > 0,
      `the status has the ${volumeFreeBytes} free bytes, which a restore needs for its space check`,
    );
    const clients = new EtcdClients();
    if (!test.isPlain) clients.useTls(await test.certificate("x-connection", "x-client"));
    const memberClients = async () =>
      (await cluster.pods()).flatMap(({ status }) => (status.podIP ? [clients.forAddress(status.podIP)] : []));
    // The writer keeps using the original pods for as long as they respond.
    const originalMembers = await memberClients();
    const writer = new AppendingClient({ perSecond: 60, endpoints: () => originalMembers });
    writer.start();
    try {
      const spec = { clusterRef: { name: "x" }, storeRef: { name: "s3" }, schedule: "@yearly" };
      await test.applyKvorum("EtcdBackupSchedule", "h", { ...spec, archive: { period: "3s" } });
      await waitUntilArchiving(test);
      await loseTwoSegments(test);
      await test.applyKvorum("EtcdBackupSchedule", "h", {
        ...spec,
        archive: { period: "3s" },
        rehearsal: { schedule: "@yearly" },
      });
      const { conditions } = await waitForSchedule(test, "a rehearsal has run", (status) => status.rehearsal?.jobUID);
      const { status, message } = findCondition(conditions, "Restorable");
      test.check(status === "True" && message.includes("rebuild"), `the rehearsal checks the archive: ${message}`);
      await checkUnschedulableRestore(test, cluster);

      const { time } = (await waitUntilArchiving(test)).archive;
      await stopArchiver(test);
      await writeAndCompact(originalMembers[0]);
      await refuseWithoutSnapshot(test, cluster, time);
      const output = await measureOutage(test, memberClients, () =>
        restoreInPlace(test, ["restore", "x", `--to=${time}`, "--in-place"]),
      );
      await writer.stop();
      await resumeArchiver(test);
      const lastAcknowledgedRevision = Math.max(...writer.writes.map(({ revision }) => revision));
      const restoredKeys = await readAppendedKeys((await memberClients())[0]);
      const targetRevision = Math.max(...[...restoredKeys.values()].map(({ modRevision }) => modRevision));
      const isExact = writer.writes.every(({ key, revision }) => restoredKeys.has(key) === revision <= targetRevision);
      test.check(
        isExact && targetRevision < lastAcknowledgedRevision,
        `it has the writes up to revision ${targetRevision}, and none up to ${lastAcknowledgedRevision}`,
      );
      test.check((await countMissed((await memberClients())[0])) === 0, "it lacks the keys that the archiver missed");
      await waitUntilArchiving(test);
      const { stderr } = await runPlugin(test, ["undo", "x", "--as-root", "--prefix=appended/", `--to=${time}`]);
      test.check(
        stderr.includes("--into past"),
        `an undo to a time before the restore suggests an alternative: ${stderr}`,
      );

      const printed = output.trim().split("\n").at(-1).trim();
      await restoreInPlace(test, printed.split(" ").slice(2));
      const returned = await countMissed((await memberClients())[0]);
      test.check(returned === MISSED_KEYS, `the printed command brings back ${returned} of those ${MISSED_KEYS} keys`);
      const keysAfterReversal = await readAppendedKeys((await memberClients())[0]);
      const lost = writer.writes.filter(({ key, revision }) => keysAfterReversal.get(key)?.modRevision !== revision);
      test.check(
        lost.length === 0,
        `reversing the restore lost ${lost.length} of ${writer.writes.length} acknowledged writes`,
      );
      // Delete these objects first. Once the backup store is gone, the archiver and the backups would delay the
      // namespace's deletion by 90 s.
      await test.kubectl("delete", "etcdbackupschedule", "h", "--cascade=foreground");
      await test.kubectl("delete", "etcdbackups", "--all");
    } finally {
      await writer.stop();
      clients.close();
    }
  },
};

async function writeAndCompact({ kv }) {
  for (let number = 0; number < MISSED_KEYS; number++) await kv.put({ key: Buffer.from(`missed/${number}`) });
  const { header } = await kv.put({ key: Buffer.from("compacted") });
  await kv.compact({ revision: header.revision, physical: true });
}

async function countMissed({ kv }) {
  const range = { key: Buffer.from("missed/"), rangeEnd: Buffer.from("missed0"), countOnly: true };
  return Number((await kv.range(range)).count);
}

async function refuseWithoutSnapshot(test, cluster, time) {
  const stringData = { accessKeyId: "demo", secretAccessKey: "wrong" };
  await test.apply({ apiVersion: "v1", kind: "Secret", metadata: { name: "wrong" }, stringData });
  const { s3 } = JSON.parse(await test.kubectl("get", "etcdbackupstore", "s3", "-o=json")).spec;
  await test.applyKvorum("EtcdBackupStore", "unwritable", { s3: { ...s3, credentialsSecretRef: { name: "wrong" } } });
  const uidsBefore = await podUids(cluster);
  const args = ["restore", "x", `--to=${time}`, "--in-place", "--replaced-store=unwritable", "--yes"];
  const { code, stderr } = await runPlugin(test, args);
  const message = stderr.trim().split("\n").at(-1);
  test.check(
    code === 1 && /--replaced-store.*--discard-writes/.test(message) && (await podUids(cluster)) === uidsBefore,
    `if the current data cannot be saved, no member stops: ${message}`,
  );
}

async function podUids(cluster) {
  return (await cluster.pods()).map(({ metadata }) => metadata.deletionTimestamp ?? metadata.uid).join();
}

/** Reports the longest time during `action` in which no pod serves a linearizable read. */
async function measureOutage(test, memberClients, action) {
  const servedMs = [];
  const request = { key: Buffer.from("compacted") };
  const probe = async () => {
    const results = await Promise.allSettled(
      (await memberClients()).map(({ kv }) => kv.range(request, { timeoutMs: 1000 })),
    );
    if (results.some(({ status }) => status === "fulfilled")) servedMs.push(performance.now());
  };
  const finished = new AbortController();
  const probeUntilFinished = async () => {
    while (!finished.signal.aborted) await Promise.all([probe(), sleep(200)]);
    await probe();
  };
  const [result] = await Promise.all([action().finally(() => finished.abort()), probeUntilFinished()]);
  test.report(`no member served for ${(longestGap(servedMs) / 1000).toFixed(0)} s`);
  return result;
}

async function loseTwoSegments(test) {
  await sleep(12_000);
  const s3 = await s3Client(test);
  const { Contents } = await s3.send(new ListObjectsV2Command({ Bucket: "backups" }));
  const segments = Contents.flatMap(({ Key }) => {
    const span = parseSegmentKey(Key.slice(Key.indexOf("_archive/")))?.span;
    return span && span.first <= span.last ? [{ Key, ...span }] : [];
  });
  const lost = segments.slice(-3, -1);
  for (const { Key } of lost) await s3.send(new DeleteObjectCommand({ Bucket: "backups", Key }));
  s3.destroy();
  const startMs = Date.now();
  const gap = `revisions ${lost[0].first} to ${lost[1].last}`;
  const statusWithGap = await waitForSchedule(
    test,
    "the status reports the gap",
    ({ archive }) => archive.lastGap === gap,
  );
  const { status, message } = findCondition(statusWithGap.conditions, "Archiving");
  test.check(
    status === "False" && statusWithGap.archive.revision === lost[0].first - 1,
    `after ${Math.round((Date.now() - startMs) / 1000)} s the restorable time range ends before ${gap}: ${message}`,
  );
  const { archive } = await waitUntilArchiving(test);
  test.check(
    archive.revision > lost[1].last && archive.recoverableFrom > statusWithGap.archive.time,
    `after ${Math.round((Date.now() - startMs) / 1000)} s a new restorable time range starts at ${archive.recoverableFrom}`,
  );
  const event = (await test.objects.waitForEvents("h", "ArchiveGap")).map(({ note }) => note).join("; ");
  test.check(event.includes(gap), `the ArchiveGap event names the gap: ${event}`);
  const timeInGap = new Date(lost[0].timeMs).toISOString();
  const { code, stderr } = await runPlugin(test, ["restore", "x", `--to=${timeInGap}`, "--into=never"]);
  test.check(
    code === 1 && stderr.includes(statusWithGap.archive.time),
    `a time in the gap is refused: ${stderr.trim().split("\n").at(-1)}`,
  );
}

/**
 * Checks that a restore that cannot be scheduled does not stop any member. The test changes the node's hostname label,
 * so that the node affinity of the members' volumes matches no node. Running pods are not affected.
 */
async function checkUnschedulableRestore(test, cluster) {
  const setHostnameLabel = (name) =>
    test.kubectl("label", "node", nodeName, `kubernetes.io/hostname=${name}`, "--overwrite");
  const uidsBefore = await podUids(cluster);
  await setHostnameLabel("elsewhere");
  try {
    const source = { latest: { storeRef: { name: "s3" } } };
    await test.applyKvorum("EtcdRestore", "unplaceable", { clusterName: "x", inPlace: true, source });
    const poll = async () => {
      const message = await test.kubectl("get", "etcdrestore", "unplaceable", "-o=jsonpath={.status.message}");
      return message.includes("cannot be scheduled") ? message : undefined;
    };
    const message = await waitUntil("the restore waits for a node", poll, WAIT_OPTIONS);
    test.check(message.includes("data-x-0") && (await podUids(cluster)) === uidsBefore, `no member stops: ${message}`);
    await test.kubectl("delete", "etcdrestore", "unplaceable", "--cascade=foreground");
  } finally {
    await setHostnameLabel(nodeName);
  }
}

async function restoreInPlace(test, args) {
  const { code, stdout, text } = await runPlugin(test, args, { input: "y\n" });
  if (code !== 0) throw new Error(`kubectl kvorum ${args.join(" ")} failed:${text}`);
  test.check(/x is restored/.test(stdout), `kubectl kvorum ${args.join(" ")}${text}`);
  return stdout;
}
