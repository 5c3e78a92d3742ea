import { create, toBinary } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { encodeLargeResponse, watchEncoder } from "#/server/api/services/watch/watch-encoding.ts";
import { toWatchEvent } from "#/server/state/mvcc/events.ts";
import type { Fetching } from "#/server/state/mvcc/fetching.ts";
import type { Node } from "#/server/member/assembly/node.ts";
import { WatchResponseSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes } from "#/test/support/storage/test-machine.ts";

test("encodes a large response in time slices to the same bytes as the generated codec, and encodes shared events only once", async () => {
  let pauses = 0;
  const read = <T>(work: Fetching<T>): T => {
    let step = work.next();
    for (; !step.done; step = work.next()) pauses++;
    return step.value;
  };
  const node = { read } as unknown as Node;
  const version = { main: 3, sub: 0, isTombstone: false, createRevision: 2, version: 1, rowBytes: 0 };
  const events = Array.from({ length: 4500 }, (_, i) => {
    const name = `k${String(i)}`;
    return toWatchEvent({ name, key: bytes(name), value: bytes("v"), lease: 0n, version });
  });
  for (const [watchId, pausesAfter] of [
    [5n, 5],
    [6n, 6],
  ] as const) {
    const response = create(WatchResponseSchema, { watchId, header: { revision: 3n } });
    response.events = events;
    const encoded = watchEncoder(await encodeLargeResponse(node, response));
    expect(Buffer.from(encoded).equals(toBinary(WatchResponseSchema, response))).toBe(true);
    expect(pauses).toBe(pausesAfter);
  }
});
