import { waitUntil } from "#/test/support/time/wait-until.ts";
import { APPEND_PREFIX } from "../observer/appending-client.ts";
import { hashMembers } from "../observer/hash-members.ts";
import type { ClusterUnderTest } from "./cluster-under-test.ts";
import { etcdutlHashes, restoredHash } from "./etcdutl.ts";
import type { TestCase } from "./test-case.ts";

/**
 * Checks a new incarnation of a cluster, which means that a restore or a recovery has replaced the cluster's data.
 * `snapshots` must hold the data that was restored.
 *
 * The members' hashes must match the hashes that etcdutl's own restore of the snapshots produces. A watcher that was
 * open during the restore must see one compaction and then resume.
 */
export async function checkNewIncarnation(
  test: TestCase,
  cluster: ClusterUnderTest,
  snapshots: readonly Buffer[],
): Promise<void> {
  const hashes = (await etcdutlHashes(cluster)).join();
  const [{ revision } = { revision: 0 }] = await hashMembers(await cluster.servingMembers());
  const expectedHashes = (await Promise.all(snapshots.map((snapshot) => restoredHash(snapshot, revision)))).join();
  test.check(hashes === expectedHashes, `etcdutl's HashKV: ${hashes}; of its own restore: ${expectedHashes}`);
  const { revisions, compactions } = cluster.observer.watcher;
  const eventCount = revisions.length;
  const [firstMember] = await cluster.servingMembers();
  await firstMember?.client.kv.put({ key: Buffer.from(`${APPEND_PREFIX}later`) });
  const nextRevision = await waitUntil("the watcher sees a new write", () => revisions[eventCount]);
  test.check(
    eventCount > 0 && compactions.length === 1,
    `a watcher saw ${String(eventCount)} events, was notified of a compaction at ${compactions.join()}, and resumed at ${String(nextRevision)}`,
  );
}
