import { join } from "node:path";
import { volumesFolder } from "#/tools/kubernetes/cluster.ts";
import { findText, flipBit } from "#/test/support/storage/damaged-files.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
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
export function damageUnreadValue(test: TestCase, pod: string): Promise<void> {
  return damageValues(test, { [pod]: [TEXT] });
}

/** Flips one bit in each value that contains one of a pod's texts. All bits flip at the same moment. */
export async function damageValues(
  test: TestCase,
  textsByPod: Readonly<Record<string, readonly string[]>>,
): Promise<void> {
  const targets: (readonly [folder: string, text: string])[] = [];
  for (const [pod, texts] of Object.entries(textsByPod)) {
    const volume = await test.kubectl("get", "pvc", `data-${pod}`, "--output=jsonpath={.spec.volumeName}");
    targets.push(...texts.map((text) => [join(volumesFolder, volume.trim()), text] as const));
  }
  for (const [folder, text] of targets)
    await waitUntil(`"${text}" is in a value file in ${folder}`, () => findText(folder, ".val", text));
  for (const [folder, text] of targets) flipBit(folder, ".val", text);
}
