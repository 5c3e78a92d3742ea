import { expect, test } from "vitest";
import { decodeRequest, encodedResponseToJson } from "#/server/api/gateway/json-codec.ts";
import { Lease, type LeaseGrantRequest } from "#/server/lib/proto/gen/rpc_pb.js";
import { bindService, type Implementation } from "#/server/lib/rpc/service.ts";

const [grant] = bindService(Lease, new Proxy({}, { get: () => () => undefined }) as Implementation<typeof Lease>);

test.each([
  ['{"ID":1668364678317166355}', 1668364678317166355n],
  ['{"ID":-9223372036854775808}', -9223372036854775808n],
  ['{"ID":"1668364678317166355"}', 1668364678317166355n],
  ['{"ID":9007199254740993, "TTL":20}', 9007199254740993n],
  ['{"ID":7}', 7n],
])("decodes the ID in %s without losing precision", async (text, id) => {
  if (!grant) throw new Error("the service has no methods");
  expect(((await decodeRequest(grant, text, 1000)) as LeaseGrantRequest).ID).toBe(id);
});

test("rejects a number that does not fit in 64 bits", async () => {
  if (!grant) throw new Error("the service has no methods");
  await expect(decodeRequest(grant, '{"ID":99999999999999999999}', 1000)).rejects.toThrow(/99999999999999999999/);
});

test("the error for a response that is too large for JSON says that a write was applied", async () => {
  const response = new Uint8Array(384 * 1024 * 1024 + 1);
  await expect(encodedResponseToJson(grant, response)).rejects.toThrow("any write in the request was applied");
});
