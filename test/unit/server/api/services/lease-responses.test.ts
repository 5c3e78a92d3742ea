import { create, toBinary } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { LeaseKeysWireResponse, LeaseListWireResponse } from "#/server/api/services/lease-responses.ts";
import {
  LeaseLeasesResponseSchema,
  LeaseTimeToLiveResponseSchema,
  ResponseHeaderSchema,
} from "#/server/lib/proto/gen/rpc_pb.js";

const header = create(ResponseHeaderSchema, { clusterId: 5n, memberId: 2n ** 63n, revision: 300n, raftTerm: 2n });

test.each([
  [[]],
  [[7n]],
  [[1n, -1n, 2n ** 62n, 300n]],
  [Array.from({ length: 12_000 }, (_, index) => BigInt(index + 1))],
])("encodes a lease list to the same bytes as the generated codec", (ids) => {
  const leases = ids.map((ID) => ({ ID }));
  const expected = toBinary(LeaseLeasesResponseSchema, create(LeaseLeasesResponseSchema, { header, leases }));
  const response = new LeaseListWireResponse(header, ids);
  expect(Buffer.from(response.takeEncoded()).equals(expected)).toBe(true);
  expect(response.leases.map(({ ID }) => ID)).toEqual(ids);
});

test.each([
  [[], 0n],
  [["a", "", "long".repeat(100)], -1n],
])("encodes a lease with its keys to the same bytes as the generated codec", (names, TTL) => {
  const keys = names.map((name) => Buffer.from(name));
  const fields = { ID: 77n, TTL, grantedTTL: 60n };
  const message = create(LeaseTimeToLiveResponseSchema, { header, ...fields, keys });
  const expected = toBinary(LeaseTimeToLiveResponseSchema, message);
  expect(Buffer.from(new LeaseKeysWireResponse(header, fields, keys).takeEncoded()).equals(expected)).toBe(true);
});
