import type { ClusterMember } from "#/test/support/members/cluster.ts";

const WRITERS = 16;

/** Writes the value under `count` keys, with several writers at once. */
export async function putEach(
  { client }: ClusterMember,
  count: number,
  key: (number: number) => string,
  value: string,
  timeoutMs = 30_000,
): Promise<void> {
  let next = 0;
  const write = async (): Promise<void> => {
    while (next < count) await client.put(key(next++), value, timeoutMs);
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
}
