import { waitUntil } from "../../support/wait-until.ts";
import { APPENDED } from "../observer/appending-client.ts";
import { hashMembers } from "../observer/hash-members.ts";
import type { ClusterUnderTest } from "./cluster-under-test.ts";
import { etcdutlHashes, restoredHash } from "./etcdutl.ts";
import type { TestCase } from "./test-case.ts";

/** Judges a cluster that was given the data of these snapshots while it was watched. */
export async function judgeNewLife(
  test: TestCase,
  cluster: ClusterUnderTest,
  snapshots: readonly Buffer[],
): Promise<void> {
  const hashes = (await etcdutlHashes(cluster)).join();
  const [{ revision } = { revision: 0 }] = await hashMembers(await cluster.serving());
  const expected = (await Promise.all(snapshots.map((snapshot) => restoredHash(snapshot, revision)))).join();
  test.check(hashes === expected, `etcdutl's HashKV: ${hashes}; of its own restore: ${expected}`);
  const { revisions, compactions } = cluster.observer.watcher;
  const seen = revisions.length;
  const [first] = await cluster.serving();
  await first?.client.kv.put({ key: Buffer.from(`${APPENDED}later`) });
  const next = await waitUntil("the watcher sees a new write", () => revisions[seen]);
  test.check(
    seen > 0 && compactions.length === 1,
    `a watcher saw ${String(seen)} events, was told of a compaction at ${compactions.join()}, and went on at ${String(next)}`,
  );
}
