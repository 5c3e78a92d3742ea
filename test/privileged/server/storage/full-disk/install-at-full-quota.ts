import { setTimeout as sleep } from "node:timers/promises";
import { quotaBytes } from "#/operator/resources/pod/server-arguments.ts";
import { KV } from "#/server/lib/proto/gen/rpc_pb.js";
import type { Cluster, ClusterMember } from "#/test/support/members/cluster.ts";
import { bytes, details } from "#/test/support/clients/etcd-client.ts";
import { hashAgreement, hashText } from "#/test/support/clients/hash-agreement.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { freeMib, MIB, mount } from "./small-disk.ts";
import { putEach } from "./put-each.ts";

/** Two full stores leave a tenth of the volume, which must hold the WAL and the reserved space. */
const DISK_MIB = 2048;
/** The quota that the operator sets by default for this volume. */
export const DEFAULT_QUOTA_BYTES = quotaBytes({ server: {}, storage: { size: `${String(DISK_MIB)}Mi` } });
const VALUE = "v".repeat(64 * 1024);
/** These keys fill 97% of the quota, which counts a value with a tenth of free space in its pages. */
const KEYS = Math.floor((0.97 * 0.9 * DEFAULT_QUOTA_BYTES) / VALUE.length);
const HOLD_MS = 32_000;
const TIMEOUT_MS = 300_000;

/**
 * Checks that a follower installs a snapshot on the operator's default volume while its quota is full, although its value
 * files hold so much garbage that the snapshot does not fit beside them.
 */
export async function checkInstallAtFullQuota(cluster: Cluster, verdicts: Verdicts): Promise<void> {
  const label = "a snapshot at a full quota";
  const [writer, follower] = [cluster.member(0), cluster.member(2)];
  mount(follower, DISK_MIB);
  await cluster.start();
  await fillWithGarbage(writer);
  await hashAgreement(cluster.members, { timeoutMs: TIMEOUT_MS });
  await follower.stop();
  const stoppedMs = performance.now();
  await cluster.leader();
  await lengthenLog(writer, 0.6 * KEYS * VALUE.length);
  const refusal = await putEach(writer, KEYS, (number) => `more/${String(number)}`, VALUE, TIMEOUT_MS).then(
    () => "none",
    details,
  );
  verdicts.check(refusal.includes("database space exceeded"), `${label}: the quota refuses writes: ${refusal}`);
  const neededMib = (KEYS * VALUE.length) / MIB;
  const space = `${freeMib(follower).toFixed(0)} MiB are free for more than ${neededMib.toFixed(0)} MiB`;
  verdicts.check(freeMib(follower) < neededMib, `${label}: it does not fit beside the garbage: ${space}`);
  // If the follower has fallen behind during the fill, the leader keeps up to 1 GiB of its log for this long.
  await sleep(Math.max(0, stoppedMs + HOLD_MS - performance.now()));
  follower.start();
  await follower.logged("applied snapshot", TIMEOUT_MS);
  const failure = follower.lineWith("failed to save incoming database snapshot");
  verdicts.check(failure === undefined, `${label}: the first transfer succeeds ${failure ?? ""}`);
  const agreement = await hashAgreement(cluster.members, { timeoutMs: TIMEOUT_MS });
  verdicts.check(agreement.isEqual, `${label}: HashKV is equal everywhere ${hashText(agreement)}`);
}

/** Replaces every third value, so that each value file keeps live records and the garbage stays below its limit. */
async function fillWithGarbage(member: ClusterMember): Promise<void> {
  const { client } = member;
  await putEach(member, KEYS, (number) => `${number % 3 === 0 ? "old" : "kept"}/${String(number)}`, VALUE, TIMEOUT_MS);
  const { header } = await client.call(
    KV.method.deleteRange,
    { key: bytes("old/"), rangeEnd: bytes("old0") },
    TIMEOUT_MS,
  );
  await client.call(KV.method.compact, { revision: header?.revision ?? 0n, physical: true }, TIMEOUT_MS);
  await putEach(member, Math.floor(KEYS / 3), (number) => `new/${String(number)}`, VALUE, TIMEOUT_MS);
}

/** Proposes puts that are never executed. A follower gets a snapshot only if it has missed more than half of the store. */
async function lengthenLog({ client }: ClusterMember, totalBytes: number): Promise<void> {
  const put = { key: bytes("never"), value: new Uint8Array(MIB) };
  const txn = { failure: [{ request: { case: "requestPut", value: put } }] } as const;
  for (let sent = 0; sent < totalBytes; sent += MIB) await client.call(KV.method.txn, txn, TIMEOUT_MS);
}
