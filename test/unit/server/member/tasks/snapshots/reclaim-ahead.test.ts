import { expect, test } from "vitest";
import { reclaimAhead } from "#/server/member/tasks/snapshots/reclaim-ahead.ts";

const MIB = 1024 * 1024;

/** Receives a database of 641 MiB, and returns the MiB that each request asked for. */
async function requestedMib(isInOrder: boolean): Promise<readonly number[]> {
  const chunk = new Uint8Array(MIB);
  async function* body(): AsyncGenerator<Uint8Array> {
    for (let i = 0; i < 641; i++) yield chunk;
  }
  const requests: number[] = [];
  let database: { sizeBytes: number; isInOrder: boolean } | undefined;
  const reclaim = async (bytes: number): Promise<void> => void requests.push(bytes / MIB);
  for await (const _ of reclaimAhead(body(), () => database, reclaim)) database = { sizeBytes: 641 * MIB, isInOrder };
  return requests;
}

test("space for the rest of a snapshot is requested in bounded steps while it arrives", async () => {
  expect(await requestedMib(true)).toEqual([512, 512, 512, 448, 384, 320, 256, 192, 128, 64]);
});

test("a snapshot that is saved before its import requests its size again at the end", async () => {
  expect((await requestedMib(false)).at(-1)).toBe(641);
});
