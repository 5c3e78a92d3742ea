import { create } from "@bufbuild/protobuf";
import { expect, onTestFinished, test } from "vitest";
import { KV, PutRequestSchema, RangeRequestSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { Upstream } from "#/server/api/proxy/upstream/upstream.ts";
import { Code, RpcError } from "#/server/lib/rpc/status.ts";
import { fakeEtcd } from "#/test/support/operator/fake-etcd.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

const { range, put } = KV.method;
const RANGE = create(RangeRequestSchema, { key: Uint8Array.of(1) });
const PUT = create(PutRequestSchema, { key: Uint8Array.of(1) });

function createUpstream(...endpoints: string[]): Upstream {
  const upstream = new Upstream(endpoints, { tls: undefined });
  onTestFinished(() => upstream.close());
  return upstream;
}

const startMember = (count: bigint) => fakeEtcd({ kv: { range: () => ({ count }), put: () => ({}) } });
const unavailable = (): never => {
  throw new RpcError(Code.UNAVAILABLE, "etcdserver: request timed out");
};

async function unreachableEndpoint(): Promise<string> {
  const { endpoint, stop } = await fakeEtcd({});
  stop();
  return endpoint;
}

test("distributes calls across the connected endpoints", async () => {
  const upstream = createUpstream((await startMember(1n)).endpoint, (await startMember(2n)).endpoint);
  const responders = new Set<bigint>();
  await waitUntil("both members have responded", async () => {
    responders.add((await upstream.unary(range, RANGE)).count);
    return responders.size === 2 ? true : undefined;
  });
});

test("an unreachable endpoint causes no read or write to fail", async () => {
  const healthyMember = await startMember(1n);
  const upstream = createUpstream(await unreachableEndpoint(), healthyMember.endpoint);
  for (let round = 0; round < 3; round++) {
    await upstream.unary(range, RANGE);
    await upstream.unary(put, PUT);
  }
  expect(healthyMember.calls).toEqual(["Range", "Put", "Range", "Put", "Range", "Put"]);
});

test("retries a failed read on the next member, but does not retry a write, which may have been applied", async () => {
  const failingMember = await fakeEtcd({ kv: { range: unavailable, put: unavailable } });
  const healthyMember = await startMember(1n);
  const upstreamWithBothMembers = createUpstream(failingMember.endpoint, healthyMember.endpoint);
  for (let round = 0; round < 4; round++) expect((await upstreamWithBothMembers.unary(range, RANGE)).count).toBe(1n);
  const upstreamWithFailingMember = createUpstream(failingMember.endpoint);
  const callsBefore = failingMember.calls.length;
  await expect(upstreamWithFailingMember.unary(put, PUT)).rejects.toMatchObject({ code: Code.UNAVAILABLE });
  expect(failingMember.calls.slice(callsBefore)).toEqual(["Put"]);
});

const denyPermission = (): never => {
  throw new RpcError(Code.PERMISSION_DENIED, "etcdserver: permission denied");
};

test("passes a permission error through unchanged", async () => {
  const upstream = createUpstream((await fakeEtcd({ kv: { range: denyPermission } })).endpoint);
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
  const [oldMember, newMember] = [await startMember(1n), await startMember(2n)];
  const upstream = createUpstream(oldMember.endpoint);
  await upstream.unary(range, RANGE);
  upstream.replaceEndpoints([newMember.endpoint]);
  expect(upstream.endpoints).toEqual([newMember.endpoint]);
  expect((await upstream.unary(range, RANGE)).count).toBe(2n);
  expect(oldMember.calls).toEqual(["Range"]);
});
