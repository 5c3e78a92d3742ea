import { Auth, Compare_CompareResult, Compare_CompareTarget, KV, Maintenance } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes, type EtcdClient } from "#/test/support/clients/etcd-client.ts";
import { filledKey } from "#/test/support/clients/fill-keys.ts";
import { mebibytes } from "#/test/support/processes/process-stats.ts";
import { call, txn, type ExpensiveRequest } from "#/test/bench/server/api/cost/expensive-requests.ts";

const TIMEOUT_MS = 120_000;
const LOGINS = 300;

/** Returns the requests that are expensive on a store with `keys` keys, in the order in which they must run. */
export function largeWorkloads(keys: number): readonly ExpensiveRequest[] {
  const comparedRange = { key: filledKey(0), rangeEnd: filledKey(keys / 20) };
  const deletedRange = { key: filledKey(0), rangeEnd: filledKey(keys / 5) };
  const value = {
    target: Compare_CompareTarget.VALUE,
    result: Compare_CompareResult.NOT_EQUAL,
    targetUnion: { case: "value", value: bytes("x") },
  } as const;
  return [
    { name: "a snapshot", send: snapshot },
    txn(`8 compares of ${String(keys / 20)} values, and a put`, {
      compare: Array.from({ length: 8 }, () => ({ ...comparedRange, ...value })),
      success: [{ request: { case: "requestPut", value: { key: bytes("after") } } }],
    }),
    call(`${String(keys / 5)} keys deleted`, (client) => client.call(KV.method.deleteRange, deletedRange, TIMEOUT_MS)),
    call("a range over the deleted keys", (client) => client.call(KV.method.range, deletedRange, TIMEOUT_MS)),
  ];
}

/** Returns a request that logs in many users at once. It enables authentication, so it must run last. */
export function logins(): ExpensiveRequest {
  return call(`${String(LOGINS)} logins at once`, async (client) => {
    const [password, names] = ["secret", Array.from({ length: LOGINS }, (_, index) => `user ${String(index)}`)];
    await Promise.all(
      ["root", ...names].map((name) => client.call(Auth.method.userAdd, { name, password }, TIMEOUT_MS)),
    );
    await client.call(Auth.method.userGrantRole, { user: "root", role: "root" }, TIMEOUT_MS);
    await client.call(Auth.method.authEnable, {}, TIMEOUT_MS);
    await Promise.all(names.map((name) => client.call(Auth.method.authenticate, { name, password }, TIMEOUT_MS)));
  });
}

async function snapshot(client: EtcdClient): Promise<string> {
  let size = 0;
  for await (const { blob } of client.stream(Maintenance.method.snapshot, {})) size += blob.length;
  return mebibytes(size);
}
