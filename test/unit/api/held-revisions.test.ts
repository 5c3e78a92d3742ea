import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { HeldRevisions } from "../../../server/api/held-revisions.ts";
import type { CallMemory } from "../../../server/base/call-memory.ts";
import { EventSchema } from "../../../server/proto/gen/kv_pb.js";

test("a revision counts once, for as long as any stream holds it, and each copy of it again", () => {
  const revision = Array.from({ length: 1000 }, () => create(EventSchema));
  const copy = [...revision];
  const counted = [0, 0, 0];
  const [first, second, third] = counted.map(
    (_, at) => new HeldRevisions({ hold: (bytes: number) => void (counted[at] = bytes) } as CallMemory),
  ) as [HeldRevisions, HeldRevisions, HeldRevisions];
  for (const stream of [first, first, second]) stream.add(revision);
  third.add(copy);
  first.remove(revision);
  expect(counted).toEqual([364_000, 0, 364_000]);
  first.remove(revision);
  expect(counted).toEqual([0, 364_000, 364_000]);
  second.clear();
  third.remove(revision);
  expect(counted).toEqual([0, 0, 364_000]);
});
