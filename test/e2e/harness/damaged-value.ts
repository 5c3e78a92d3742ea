import { join } from "node:path";
import { volumesFolder } from "../../../tools/kubernetes/cluster.ts";
import { findText, flipBit } from "../../support/storage/damaged-files.ts";
import { waitUntil } from "../../support/time/wait-until.ts";
import type { ClusterUnderTest } from "./cluster-under-test.ts";
import type { TestCase } from "./test-case.ts";

/** The key of a value that no client reads. */
export const UNREAD_KEY = "unread";
const TEXT = "a value that no client reads";

/** Writes a value that is large enough for a value file, and returns its revision. */
export async function writeUnreadValue(cluster: ClusterUnderTest): Promise<number> {
  const [{ client }] = await cluster.servingMembers();
  const { header } = await client.kv.put({ key: Buffer.from(UNREAD_KEY), value: Buffer.from(TEXT.padEnd(4000, ".")) });
  return Number(header?.revision);
}

/** Flips one bit of that value on a pod's volume. */
export async function damageUnreadValue(test: TestCase, pod: string): Promise<void> {
  const volume = await test.kubectl("get", "pvc", `data-${pod}`, "--output=jsonpath={.spec.volumeName}");
  const folder = join(volumesFolder, volume.trim());
  await waitUntil(`the value is in a value file of ${pod}`, () => findText(folder, ".val", TEXT));
  flipBit(folder, ".val", TEXT);
}
