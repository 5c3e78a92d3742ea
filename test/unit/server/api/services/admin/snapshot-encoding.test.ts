import { create, toBinary } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { encodeSnapshotResponse } from "#/server/api/services/admin/snapshot-encoding.ts";
import { SnapshotResponseSchema } from "#/server/lib/proto/gen/rpc_pb.js";

test("encodes a snapshot chunk to the same bytes as the generated codec", async () => {
  const response = fc.record({
    remainingBytes: fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }),
    blob: fc.uint8Array({ maxLength: 400 }),
    version: fc.string(),
  });
  await fc.assert(
    fc.property(response, (init) => {
      const message = create(SnapshotResponseSchema, init);
      expect([...encodeSnapshotResponse(message)]).toEqual([...toBinary(SnapshotResponseSchema, message)]);
    }),
  );
});
