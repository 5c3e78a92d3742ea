import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { assert, array, bigInt, boolean, integer, property, record } from "fast-check";
import { expect, test } from "vitest";
import { FROM_NOW_ON, nextRevisionAfter } from "#/server/client/watch-position.ts";
import { WatchResponseSchema } from "#/server/lib/proto/gen/rpc_pb.js";

type Fields = Omit<MessageInitShape<typeof WatchResponseSchema>, "$typeName">;

const eventsAt = (...revisions: bigint[]) => ({ events: revisions.map((modRevision) => ({ kv: { modRevision } })) });
const header = { revision: 40n };

test.each<readonly [what: string, response: Fields, fromNowOn: bigint, from11: bigint, from50: bigint]>([
  ["a creation response", { header, created: true }, 41n, 11n, 50n],
  ["a progress notification", { header }, 41n, 41n, 50n],
  ["a progress notification from a lagging member", { header: { revision: 5n } }, 6n, 11n, 50n],
  ["events that are older than the header's revision", { header, ...eventsAt(12n, 30n) }, 31n, 31n, 50n],
  ["several events of one revision", { header, ...eventsAt(12n, 12n) }, 13n, 13n, 50n],
  ["events that were already delivered", { header, ...eventsAt(3n) }, 4n, 11n, 50n],
  ["a fragment with several revisions", { header, ...eventsAt(12n, 30n), fragment: true }, 0n, 11n, 50n],
  ["the last fragment", { header, ...eventsAt(30n, 31n) }, 32n, 32n, 50n],
  ["a rejected creation", { header, created: true, canceled: true, cancelReason: "no" }, 0n, 11n, 50n],
  ["a cancellation", { header, canceled: true }, 0n, 11n, 50n],
  ["a cancellation due to compaction", { header, canceled: true, compactRevision: 20n }, 0n, 11n, 50n],
  ["a compact revision without a cancellation", { header, compactRevision: 20n }, 0n, 11n, 50n],
  ["a creation response without a header", { created: true }, 0n, 11n, 50n],
  ["an empty response", {}, 0n, 11n, 50n],
])("computes the resume revision after %s", (_what, fields, fromNowOn, from11, from50) => {
  const response = create(WatchResponseSchema, fields);
  expect(nextRevisionAfter(response, FROM_NOW_ON)).toBe(fromNowOn);
  expect(nextRevisionAfter(response, 11n)).toBe(from11);
  expect(nextRevisionAfter(response, 50n)).toBe(from50);
});

test("the resume revision never decreases", async () => {
  const response = record({
    revision: bigInt({ min: 0n, max: 60n }),
    revisions: array(bigInt({ min: 1n, max: 60n }), { maxLength: 3 }),
    created: boolean(),
    canceled: boolean(),
    fragment: boolean(),
    compacted: integer({ min: 0, max: 1 }),
  });
  await assert(
    property(array(response), bigInt({ min: 0n, max: 60n }), (responses, start) => {
      let next = start;
      for (const { revision, revisions, compacted, ...rest } of responses) {
        const fields = { header: { revision }, ...eventsAt(...revisions), compactRevision: BigInt(compacted), ...rest };
        const after = nextRevisionAfter(create(WatchResponseSchema, fields), next);
        expect(after).toBeGreaterThanOrEqual(next);
        next = after;
      }
    }),
  );
});
