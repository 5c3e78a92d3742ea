import { readFileSync } from "node:fs";
import { createServer } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { Client } from "#/server/client/client.ts";
import { faultStatus } from "#/server/lib/rpc/fault-status.ts";
import { Code, RpcError } from "#/server/lib/rpc/status.ts";
import { pause } from "#/server/lib/timers/pause.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";
import { fakeEtcd } from "#/test/support/operator/fake-etcd.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { checkFigure } from "#/test/support/harness/check-figure.ts";

vi.mock("#/server/lib/timers/pause.ts", { spy: true });

function createClient(...options: ConstructorParameters<typeof Client>): Client {
  const client = new Client(...options);
  onTestFinished(() => client.close());
  return client;
}

/**
 * Returns an endpoint that accepts connections and never responds, like a machine behind a switch that has lost power.
 */
async function silentEndpoint(): Promise<string> {
  const server = createServer((socket) => socket.on("error", () => {}));
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => {
    server.close();
  });
  const address = server.address();
  return `127.0.0.1:${String(typeof address === "object" ? address?.port : 0)}`;
}

/** Returns an endpoint that refuses connections. */
async function refusingEndpoint(): Promise<string> {
  const { endpoint, stop } = await fakeEtcd({});
  stop();
  return endpoint;
}

/** A timeout that is long enough for any call that gets a response, even on a slow machine. */
const LONG_TIMEOUT_MS = 30_000;

const rangeHandlers = { kv: { range: () => ({ count: 1n }) } };
const rejectAsLearner = (): never => {
  throw new RpcError(Code.FAILED_PRECONDITION, "etcdserver: rpc not supported for learner");
};
const cancel = (): never => {
  throw new RpcError(Code.CANCELED, "Call cancelled");
};
const refuse = (): never => {
  throw new RpcError(Code.UNAVAILABLE, `${faultStatus.impaired[1]} it hears from no leader`);
};
const unavailable = (): never => {
  throw new RpcError(Code.UNAVAILABLE, "etcdserver: request timed out");
};

test.each([
  ["refuses connections", refusingEndpoint],
  ["accepts connections and never responds", silentEndpoint],
])("a read fails over to the next endpoint when the first %s", async (_what, createEndpoint) => {
  const healthyMember = await fakeEtcd(rangeHandlers);
  const client = createClient({ endpoints: [await createEndpoint(), healthyMember.endpoint] });
  expect((await client.kv.range({}, { timeoutMs: LONG_TIMEOUT_MS })).count).toBe(1n);
  expect(healthyMember.calls).toEqual(["Range"]);
});

test.each([
  ["refuses connections", refusingEndpoint],
  ["accepts connections and never responds", silentEndpoint],
])(
  "a write fails over to the next endpoint when the first %s, because it was never sent",
  async (_what, createEndpoint) => {
    const healthyMember = await fakeEtcd({ kv: { put: () => ({}) } });
    const client = createClient({ endpoints: [await createEndpoint(), healthyMember.endpoint] });
    await client.kv.put({}, { timeoutMs: LONG_TIMEOUT_MS });
    expect(healthyMember.calls).toEqual(["Put"]);
  },
);

test("a read fails over to the next endpoint when the first member returns UNAVAILABLE", async () => {
  const failingMember = await fakeEtcd({ kv: { range: unavailable } });
  const healthyMember = await fakeEtcd(rangeHandlers);
  await createClient({ endpoints: [failingMember.endpoint, healthyMember.endpoint] }).kv.range({});
  expect([failingMember.calls, healthyMember.calls]).toEqual([["Range"], ["Range"]]);
});

test("a read fails over to the next endpoint when the first member accepts the call and never responds", async () => {
  const failingMember = await fakeEtcd({ kv: { range: () => new Promise(() => {}) } });
  const healthyMember = await fakeEtcd(rangeHandlers);
  await createClient({ endpoints: [failingMember.endpoint, healthyMember.endpoint] }).kv.range({}, { timeoutMs: 6000 });
  expect([failingMember.calls, healthyMember.calls]).toEqual([["Range"], ["Range"]]);
});

test("a write that was sent is never retried, because it may have been applied", async () => {
  const failingMember = await fakeEtcd({ kv: { put: unavailable } });
  const healthyMember = await fakeEtcd({ kv: { put: () => ({}) } });
  const put = createClient({ endpoints: [failingMember.endpoint, healthyMember.endpoint] }).kv.put({});
  await expect(put).rejects.toMatchObject({ code: Code.UNAVAILABLE, message: "etcdserver: request timed out" });
  expect([failingMember.calls, healthyMember.calls]).toEqual([["Put"], []]);
});

test("a request that a learner rejects is tried once on each other member", async () => {
  const learners = [await fakeEtcd({ kv: { put: rejectAsLearner } }), await fakeEtcd({ kv: { put: rejectAsLearner } })];
  const voter = await fakeEtcd({ kv: { put: () => ({}) } });
  const endpoints = learners.map(({ endpoint }) => endpoint);
  await createClient({ endpoints: [...endpoints, voter.endpoint] }).kv.put({});
  expect(voter.calls).toEqual(["Put"]);
  await expect(createClient({ endpoints }).kv.put({})).rejects.toThrow("rpc not supported for learner");
  expect(learners.map(({ calls }) => calls.length)).toEqual([2, 2]);
});

test("a permanent error is returned without trying another member", async () => {
  const failingMember = await fakeEtcd({
    kv: {
      range: () => {
        throw new RpcError(Code.OUT_OF_RANGE, "etcdserver: mvcc: required revision has been compacted");
      },
    },
  });
  const healthyMember = await fakeEtcd(rangeHandlers);
  const response = createClient({ endpoints: [failingMember.endpoint, healthyMember.endpoint] }).kv.range({});
  await expect(response).rejects.toMatchObject({ code: Code.OUT_OF_RANGE });
  expect(healthyMember.calls).toEqual([]);
});

test("keeps using the endpoint that responded", async () => {
  const healthyMember = await fakeEtcd(rangeHandlers);
  const other = await fakeEtcd(rangeHandlers);
  const client = createClient({ endpoints: [await refusingEndpoint(), healthyMember.endpoint, other.endpoint] });
  for (let call = 0; call < 3; call++) await client.kv.range({});
  expect([healthyMember.calls.length, other.calls.length]).toEqual([3, 0]);
});

test("a call fails with UNAVAILABLE at its deadline if no endpoint is reachable", async () => {
  const client = createClient({ endpoints: [await refusingEndpoint(), await refusingEndpoint()] });
  vi.mocked(pause).mockClear();
  const startMs = performance.now();
  const response = client.kv.range({}, { timeoutMs: 400 });
  await expect(response).rejects.toMatchObject({ code: Code.UNAVAILABLE });
  // With the default deadline, the call would have failed after five seconds.
  const tookMs = performance.now() - startMs;
  checkFigure(tookMs < 4500, `the call failed after ${tookMs.toFixed()} ms`);
  // A slow machine leaves less time for pauses, never more, so this bound holds on any machine.
  const pausedMs = vi.mocked(pause).mock.calls.reduce((sum, [ms]) => sum + ms, 0);
  expect(pausedMs).toBeLessThanOrEqual(400);
});

test("a call also fails with UNAVAILABLE if a pause between attempts overruns the deadline", async () => {
  const client = createClient({ endpoints: [await refusingEndpoint()] });
  onTestFinished(() => void vi.useRealTimers());
  vi.mocked(pause).mockImplementationOnce(() => {
    vi.setSystemTime(Date.now() + 61_000);
    return Promise.resolve();
  });
  await expect(client.kv.range({}, { timeoutMs: 60_000 })).rejects.toMatchObject({ code: Code.UNAVAILABLE });
});

test("a stream that fails before it is read throws its error to the reader, and not to the process", async () => {
  const client = createClient({ endpoints: [await refusingEndpoint()] });
  const [unread, readLate] = [client.lease.leaseKeepAlive(), client.watch.watch()];
  unread.cancel();
  await expect(Array.fromAsync(client.watch.watch())).rejects.toMatchObject({ code: Code.UNAVAILABLE });
  await expect(Array.fromAsync(readLate)).rejects.toMatchObject({ code: Code.UNAVAILABLE });
});

test("a read that a member cancels is repeated on the next endpoint, and one that its caller cancels is not", async () => {
  const members = [await fakeEtcd({ kv: { range: cancel } }), await fakeEtcd(rangeHandlers)];
  const client = createClient({ endpoints: members.map(({ endpoint }) => endpoint) });
  await expect(client.kv.range({}, { signal: AbortSignal.abort() })).rejects.toMatchObject({ code: Code.CANCELED });
  expect(members[1]!.calls).toEqual([]);
  expect((await client.kv.range({}, { timeoutMs: LONG_TIMEOUT_MS })).count).toBe(1n);
});

test("a write that an impaired member has refused is repeated on the next endpoint", async () => {
  const members = [await fakeEtcd({ kv: { put: refuse } }), await fakeEtcd({ kv: { put: () => ({}) } })];
  await createClient({ endpoints: members.map(({ endpoint }) => endpoint) }).kv.put({}, { timeoutMs: LONG_TIMEOUT_MS });
  expect(members.map(({ calls }) => calls)).toEqual([["Put"], ["Put"]]);
});

test("switches endpoints after a stream fails with UNAVAILABLE, but not after the caller closes one", async () => {
  const first = await fakeEtcd({
    maintenance: {
      async *snapshot() {
        yield { blob: new Uint8Array(10), remainingBytes: 0n };
        unavailable();
      },
    },
    kv: rangeHandlers.kv,
  });
  const second = await fakeEtcd(rangeHandlers);
  const client = createClient({ endpoints: [first.endpoint, second.endpoint] });
  for await (const { blob } of client.maintenance.snapshot({})) {
    expect(blob.length).toBe(10);
    break;
  }
  await client.kv.range({});
  expect([first.calls.length, second.calls.length]).toEqual([2, 0]);
  const readAll = async (): Promise<void> => {
    for await (const { blob } of client.maintenance.snapshot({})) expect(blob.length).toBe(10);
  };
  await expect(readAll()).rejects.toMatchObject({ code: Code.UNAVAILABLE });
  await client.kv.range({});
  expect(second.calls).toEqual(["Range"]);
});

interface TlsCase {
  readonly what: string;
  /** The hosts that the certificate is issued for. */
  readonly hosts: readonly string[];
  readonly host: string;
  readonly serverName?: string;
  readonly isGood: boolean;
}

const tlsCases: readonly TlsCase[] = [
  { what: "an IP address in the certificate", hosts: ["127.0.0.1"], host: "127.0.0.1", isGood: true },
  { what: "an IP address that is not in the certificate", hosts: ["10.1.1.1"], host: "127.0.0.1", isGood: false },
  {
    what: "an IP address, with a certificate that has only DNS names",
    hosts: ["localhost"],
    host: "127.0.0.1",
    isGood: false,
  },
  { what: "a DNS name in the certificate", hosts: ["localhost"], host: "localhost", isGood: true },
  { what: "a DNS name that is not in the certificate", hosts: ["example.org"], host: "localhost", isGood: false },
  {
    what: "an IP address with a matching serverName",
    hosts: ["x-0.x-peers.ns.svc"],
    host: "127.0.0.1",
    serverName: "x-0.x-peers.ns.svc",
    isGood: true,
  },
  {
    what: "an IP address with the wrong serverName",
    hosts: ["x-0.x"],
    host: "127.0.0.1",
    serverName: "x-1.x",
    isGood: false,
  },
];

test.each(tlsCases)("a TLS connection to $what succeeds: $isGood", async ({ hosts, host, serverName, isGood }) => {
  const ca = await TestCA.make(tempFolder(), "test");
  const { certFile, keyFile } = await ca.issue("server", hosts, "member");
  const member = await fakeEtcd(rangeHandlers, { tls: { cert: readFileSync(certFile), key: readFileSync(keyFile) } });
  const client = createClient({
    endpoints: [`https://${member.endpoint.replace("127.0.0.1", host)}`],
    tls: { ca: readFileSync(ca.caFile), ...(serverName !== undefined && { serverName }) },
  });
  if (isGood) {
    expect((await client.kv.range({}, { timeoutMs: LONG_TIMEOUT_MS })).count).toBe(1n);
    return;
  }
  // Use a stream, which is tried only once. A unary call is retried until its deadline, which may expire while it is
  // connecting.
  const readSnapshot = async (): Promise<void> => {
    for await (const _ of client.maintenance.snapshot({}));
  };
  await expect(readSnapshot()).rejects.toThrow(/does not match certificate.s altnames/);
});

test("rejects an empty list of endpoints", () => {
  expect(() => new Client({ endpoints: [] })).toThrow("a client needs at least one endpoint");
});
