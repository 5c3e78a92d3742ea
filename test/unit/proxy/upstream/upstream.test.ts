import { create } from "@bufbuild/protobuf";
import { expect, onTestFinished, test } from "vitest";
import { KV, PutRequestSchema, RangeRequestSchema } from "../../../../server/proto/gen/rpc_pb.js";
import { Upstream } from "../../../../server/proxy/upstream/upstream.ts";
import { Code, RpcError } from "../../../../server/rpc/status.ts";
import { fakeEtcd } from "../../../support/fake-etcd.ts";
import { waitUntil } from "../../../support/wait-until.ts";

const { range, put } = KV.method;
const RANGE = create(RangeRequestSchema, { key: Uint8Array.of(1) });
const PUT = create(PutRequestSchema, { key: Uint8Array.of(1) });

function createUpstream(...endpoints: string[]): Upstream {
  const upstream = new Upstream(endpoints, { tls: undefined });
  onTestFinished(() => upstream.close());
  return upstream;
}

const member = (count: bigint) => fakeEtcd({ kv: { range: () => ({ count }), put: () => ({}) } });
const unavailable = (): never => {
  throw new RpcError(Code.UNAVAILABLE, "etcdserver: request timed out");
};

async function unreachableEndpoint(): Promise<string> {
  const { endpoint, stop } = await fakeEtcd({});
  stop();
  return endpoint;
}

test("distributes calls across the connected endpoints", async () => {
  const upstream = createUpstream((await member(1n)).endpoint, (await member(2n)).endpoint);
  const responders = new Set<bigint>();
  await waitUntil("both members have responded", async () => {
    responders.add((await upstream.unary(range, RANGE)).count);
    return responders.size === 2 ? true : undefined;
  });
});

test("an unreachable endpoint causes no read or write to fail", async () => {
  const good = await member(1n);
  const upstream = createUpstream(await unreachableEndpoint(), good.endpoint);
  for (let round = 0; round < 3; round++) {
    await upstream.unary(range, RANGE);
    await upstream.unary(put, PUT);
  }
  expect(good.calls).toEqual(["Range", "Put", "Range", "Put", "Range", "Put"]);
});

test("retries a failed read on the next member, but does not retry a write, which may have been applied", async () => {
  const bad = await fakeEtcd({ kv: { range: unavailable, put: unavailable } });
  const good = await member(1n);
  const both = createUpstream(bad.endpoint, good.endpoint);
  for (let round = 0; round < 4; round++) expect((await both.unary(range, RANGE)).count).toBe(1n);
  const alone = createUpstream(bad.endpoint);
  const before = bad.calls.length;
  await expect(alone.unary(put, PUT)).rejects.toMatchObject({ code: Code.UNAVAILABLE });
  expect(bad.calls.slice(before)).toEqual(["Put"]);
});

const refuse = (): never => {
  throw new RpcError(Code.PERMISSION_DENIED, "etcdserver: permission denied");
};

test("passes a permission error through unchanged", async () => {
  const upstream = createUpstream((await fakeEtcd({ kv: { range: refuse } })).endpoint);
  await expect(upstream.unary(range, RANGE)).rejects.toMatchObject({
    code: Code.PERMISSION_DENIED,
    message: "etcdserver: permission denied",
  });
});

test("cancels the upstream call when the caller cancels", async () => {
  const upstream = createUpstream((await fakeEtcd({ kv: { range: () => new Promise(() => {}) } })).endpoint);
  const cancellation = Promise.withResolvers<void>();
  const origin = { metadata: () => undefined, onCancelled: (run: () => void) => void cancellation.promise.then(run) };
  const calls = [upstream.unary(range, RANGE, { ...origin, onCancelled: (run) => run() })];
  calls.push(upstream.unary(range, RANGE, origin));
  cancellation.resolve();
  for (const call of calls) await expect(call).rejects.toMatchObject({ code: Code.CANCELED });
});

test("uses only the new endpoints after they are replaced", async () => {
  const [old, fresh] = [await member(1n), await member(2n)];
  const upstream = createUpstream(old.endpoint);
  await upstream.unary(range, RANGE);
  upstream.replaceEndpoints([fresh.endpoint]);
  expect(upstream.endpoints).toEqual([fresh.endpoint]);
  expect((await upstream.unary(range, RANGE)).count).toBe(2n);
  expect(old.calls).toEqual(["Range"]);
});
