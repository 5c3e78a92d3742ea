import { describe, expect, test } from "vitest";
import { Client, Code, type ClientOptions, type RpcError } from "#/server/client/client.ts";
import { prefixEnd } from "#/server/client/prefix-end.ts";
import type { WatchResponse } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { atEnd, forAll, withCleanups } from "#/test/support/harness/lifetime.ts";
import { limitedMember } from "#/test/support/members/limited-member.ts";
import { metricByLabel } from "#/test/support/kubernetes/policy-volume.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startProcess } from "#/test/support/processes/start-process.ts";

// A debt of one large request outlasts any test at a byte per second, so no test depends on the speed of the machine.
const LARGE = new Uint8Array(10_000);
const PATIENT = { timeoutMs: 60_000 };
const under = (prefix: string) => ({ key: bytes(prefix), rangeEnd: prefixEnd(bytes(prefix)) });

async function start(limits: readonly object[]) {
  const { member, setLimits } = await limitedMember(limits);
  const clients: Client[] = [];
  atEnd(() => clients.forEach((client) => client.close()));
  const connect = (options: Partial<ClientOptions> = {}): Client => {
    clients.push(new Client({ endpoints: [member.clientUrl], ...options }));
    return clients.at(-1)!;
  };
  const metric = (name: string) => metricByLabel(member, `kvorum_tenant_${name}`, "prefix");
  return {
    url: member.clientUrl,
    setLimits,
    connect,
    metric,
    client: connect(),
    admin: connect({ isMaintenance: true }),
  };
}

/** Returns the message of a call that must fail with ResourceExhausted. */
async function refusal(call: Promise<unknown>): Promise<string> {
  const error = (await call.then(
    () => ({ code: Code.OK }),
    (reason: unknown) => reason,
  )) as RpcError;
  expect(error).toMatchObject({ code: Code.RESOURCE_EXHAUSTED });
  return error.message;
}

function openWatches(client: Client) {
  const stream = client.watch.watch();
  const responses = stream[Symbol.asyncIterator]();
  return {
    create: (prefix: string, startRevision = 0n) =>
      stream.send({ requestUnion: { case: "createRequest", value: { ...under(prefix), startRevision } } }),
    cancel: (watchId: bigint) => stream.send({ requestUnion: { case: "cancelRequest", value: { watchId } } }),
    next: async () => (await responses.next()).value as WatchResponse,
    [Symbol.dispose]: () => stream.cancel(),
  };
}

const LIMITS = [
  { eachUnder: "/writes/", writeBytesPerSecond: 1 },
  { eachUnder: "/reads/", readBytesPerSecond: 1 },
  { eachUnder: "/requests/", requestsPerSecond: 1 },
  { eachUnder: "/watches/", watches: 2 },
  { prefix: "/history/", readBytesPerSecond: 1 },
  { prefix: "/free/" },
];
const open = forAll(() => start(LIMITS));
const secured = forAll(async () => {
  const fixture = await start([
    { eachUnder: "/t/", writeBytesPerSecond: 1 },
    { user: "bob", writeBytesPerSecond: 1 },
  ]);
  const { auth } = fixture.client;
  for (const [name, prefix] of [
    ["root", "/"],
    ["ann", "/t/ann/"],
    ["bob", "/bob/"],
  ] as const) {
    await auth.userAdd({ name, password: "secret" });
    await auth.roleAdd({ name });
    await auth.roleGrantPermission({ name, perm: { permType: 2, ...under(prefix) } });
    await auth.userGrantRole({ user: name, role: name });
  }
  await auth.authEnable({});
  const as = (name: string, isMaintenance = false) =>
    fixture.connect({ user: { name, password: "secret" }, isMaintenance });
  return { ...fixture, as };
});

// Each refusal takes a wait of four seconds, so the tests run at the same time, under different prefixes.
describe.concurrent("rate limits", () => {
  test("a write waits and is then refused over gRPC, JSON and the Lock service, while the same connection serves others", async () => {
    const { client, url, metric } = open();
    const key = bytes("/writes/a/key");
    await client.kv.put({ key, value: LARGE });
    const { ID: lease } = await client.lease.leaseGrant({ TTL: 60n });
    const refusals = [
      client.kv.put({ key }, PATIENT),
      client.kv.txn({ failure: [{ request: { case: "requestPut", value: { key } } }] }, PATIENT),
      client.lock.lock({ name: bytes("/writes/a/lock"), lease }, PATIENT),
      client.election.campaign({ name: bytes("/writes/a/election"), lease }, PATIENT),
    ].map(refusal);
    const json = fetch(`${url}/v3/kv/put`, {
      method: "POST",
      body: JSON.stringify({ key: Buffer.from(key).toString("base64") }),
    });
    await client.kv.put({ key: bytes("/writes/b/key") });
    expect((await client.kv.range(under("/writes/a/"))).kvs).toHaveLength(1);
    for (const message of await Promise.all(refusals))
      expect(message).toContain('rate limit exceeded for prefix "/writes/a/": its writeBytesPerSecond is 1');
    expect((await json).status).toBe(429);
    expect((await client.kv.deleteRange(under("/writes/a/"))).deleted).toBe(1n);
    expect(await metric("refused_requests_total")).toMatchObject({ "/writes/a/": 5 });
    expect(await metric("delayed_requests_total")).toMatchObject({ "/writes/a/": 5 });
    expect((await metric("delay_seconds_total"))["/writes/a/"]).toBeGreaterThan(19);
  });

  const READS: Readonly<Record<string, (client: Client, prefix: string) => Promise<unknown>>> = {
    get: ({ kv }, prefix) => kv.range({ key: bytes(`${prefix}e/key`) }),
    list: ({ kv }, prefix) => kv.range(under(prefix)),
    stream: ({ kv }, prefix) => Array.fromAsync(kv.rangeStream(under(prefix))),
    txn: ({ kv }, prefix) => kv.txn({ success: [{ request: { case: "requestRange", value: under(prefix) } }] }),
    put: ({ kv }, prefix) => kv.put({ key: bytes(`${prefix}e/key`), prevKv: true }),
    deletion: ({ kv }, prefix) => kv.deleteRange({ ...under(prefix), prevKv: true }),
    leader: ({ election }, prefix) => election.leader({ name: bytes(`${prefix}e`) }),
  };
  test("every kind of response that returns keys is charged by its size", async () => {
    const { client, admin, metric } = open();
    await Promise.all(
      Object.entries(READS).map(async ([name, read]) => {
        const prefix = `/reads/${name}/`;
        await admin.kv.put({ key: bytes(`${prefix}e/key`), value: LARGE });
        await read(client, prefix);
        expect(((await metric("read_bytes_total"))[prefix]! / LARGE.length).toFixed(1), name).toBe("1.0");
        const again = Array.fromAsync(client.kv.rangeStream(under(prefix)));
        expect(await refusal(again), name).toContain("readBytesPerSecond");
      }),
    );
  });

  test("an entry without limits counts its traffic, except for maintenance calls", async () => {
    const { client, admin, metric } = open();
    using watches = openWatches(client);
    await watches.create("/free/");
    await watches.next();
    await client.kv.put({ key: bytes("/free/key"), value: LARGE });
    await watches.next();
    await admin.kv.range(under("/free/"));
    const names = ["requests_total", "written_bytes_total", "read_bytes_total", "watches", "delayed_requests_total"];
    const values = await Promise.all(names.map(async (name) => (await metric(name))["/free/"]));
    expect(values).toEqual([2, 10_014, 10_073, 1, undefined]);
  });

  test("a watch beyond the limit is refused until another is canceled or its stream ends", async (context) => {
    const { client, metric } = open();
    {
      using watches = openWatches(client);
      const create = async () => (await watches.create("/watches/a/"), watches.next());
      const [first, , third] = [await create(), await create(), await create()];
      expect(third).toMatchObject({ created: true, canceled: true, watchId: -1n });
      expect(third.cancelReason).toContain(
        'ResourceExhausted desc = kvorum: watch limit exceeded for prefix "/watches/a/"',
      );
      const observing = Array.fromAsync(client.election.observe({ name: bytes("/watches/a/election") }));
      expect(await refusal(observing)).toContain("it has 2 of 2 watches");
      await watches.cancel(first.watchId);
      await watches.next();
      expect(await create()).toMatchObject({ created: true, canceled: false });
    }
    await context.expect.poll(async () => (await metric("watches"))["/watches/a/"]).toBeUndefined();
  });

  test("a new watch waits for its rate, unless that would delay another watch on its stream", async () => {
    using watches = openWatches(open().client);
    for (let count = 0; count < 2; count++) {
      await watches.create("/requests/a/");
      expect(await watches.next()).toMatchObject({ created: true, canceled: false });
    }
    const prefixes = [...Array.from({ length: 50 }, () => "/requests/a/"), "/requests/b/"];
    await Promise.all(prefixes.map((prefix) => watches.create(prefix)));
    const reasons: string[] = [];
    for (const _ of prefixes) reasons.push((await watches.next()).cancelReason);
    expect(reasons.at(-1)).toBe("");
    expect(reasons.filter((reason) => reason.includes("would delay other watches")).length).toBeGreaterThan(25);
  });

  test("a raised limit frees a waiting request and a watch that reads the history, and loses no event", async () => {
    const { client, admin, setLimits, metric } = open();
    const revisions: bigint[] = [];
    for (let count = 0; count < 5; count++)
      revisions.push((await admin.kv.put({ key: bytes("/history/key"), value: LARGE })).header!.revision);
    using watches = openWatches(client);
    await watches.create("/history/", revisions[0]);
    await watches.next();
    const received = (await watches.next()).events;
    expect(received).toHaveLength(1);
    // On a slow machine, the read may be refused before the member has reloaded its policy.
    const read = client.kv.range(under("/history/"), PATIENT).catch(() => undefined);
    setLimits([
      ...LIMITS.filter(({ prefix }) => prefix !== "/history/"),
      { prefix: "/history/", readBytesPerSecond: "1Gi" },
    ]);
    while (received.length < revisions.length) received.push(...(await watches.next()).events);
    expect(received.map(({ kv }) => kv!.modRevision)).toEqual(revisions);
    await read;
    expect(await metric("watches")).toMatchObject({ "/history/": 1 });
  });

  test("callers without permission neither use a prefix's limits nor create accounts", async () => {
    const { client, as, metric } = secured();
    for (const key of ["/t/ann/key", "/t/new/key"].map(bytes)) {
      await expect(client.kv.put({ key, value: LARGE })).rejects.toThrow("user name is empty");
      await expect(client.kv.put({ key, value: LARGE }, { metadata: { token: "x" } })).rejects.toThrow(
        "invalid auth token",
      );
      await expect(as("bob").kv.range({ key })).rejects.toThrow("permission denied");
    }
    await expect(as("ann").kv.put({ key: bytes("/t/new/key"), value: LARGE })).rejects.toThrow("permission denied");
    await as("ann").kv.put({ key: bytes("/t/ann/key"), value: LARGE });
    expect(await metric("requests_total")).toMatchObject({ "/t/ann/": 1 });
    expect(await metric("keys")).not.toHaveProperty(["/t/new/"]);
  });

  test("a user's limit applies to all its keys, and only root's maintenance mark counts", async () => {
    const { as } = secured();
    const bob = as("bob", true);
    await bob.kv.put({ key: bytes("/bob/1"), value: LARGE });
    for (const root of [as("root"), as("root", true)]) await root.kv.put({ key: bytes("/t/root/key"), value: LARGE });
    const calls = [
      bob.kv.put({ key: bytes("/bob/2") }, PATIENT),
      as("root").kv.put({ key: bytes("/t/root/key") }, PATIENT),
    ];
    expect(await Promise.all(calls.map(refusal))).toEqual([
      expect.stringContaining('for user "bob"'),
      expect.stringContaining('for prefix "/t/root/"'),
    ]);
  });

  test("the gRPC proxy passes a refusal on, and does not forward the maintenance mark", () =>
    withCleanups(async () => {
      const { url, connect } = open();
      const address = `127.0.0.1:${String((await freePorts(1))[0])}`;
      const args = [
        "grpc-proxy",
        "start",
        `--endpoints=${url}`,
        `--listen-addr=${address}`,
        `--advertise-client-url=${address}`,
      ];
      startProcess([...serverBinary("kvorum").command, ...args]);
      const { kv } = connect({ endpoints: [address], isMaintenance: true });
      await kv.put({ key: bytes("/writes/proxy/key"), value: LARGE }, PATIENT);
      expect(await refusal(kv.put({ key: bytes("/writes/proxy/key") }, PATIENT))).toContain('"/writes/proxy/"');
    }));
});
