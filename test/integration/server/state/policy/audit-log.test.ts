import { execFileSync } from "node:child_process";
import { constants, openSync, readFileSync, renameSync, statSync, writeFileSync } from "node:fs";
import { request as httpsRequest } from "node:https";
import { Socket } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { create, fromJson, toJson } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { GATEWAY_ROUTES } from "#/server/api/gateway/gateway-routes.ts";
import { Auth, Cluster as ClusterService, KV, Lease, Maintenance, Watch } from "#/server/lib/proto/gen/rpc_pb.js";
import { Election } from "#/server/lib/proto/gen/v3election_pb.js";
import { Lock } from "#/server/lib/proto/gen/v3lock_pb.js";
import { TestCA } from "#/test/support/tls/certificates.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { atEnd } from "#/test/support/harness/lifetime.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { TEST_SEED } from "#/test/support/harness/test-seed.ts";

const SECRET = "s3cret";
const TIMEOUT_MS = 60_000;

/** Starts a cluster whose members have the audit rules. Its policy has a quota and rates, so that those wrappers run. */
async function auditedCluster(rules, { flags = [], size = 1, ...options } = {}) {
  const policyFile = join(tempFolder(), "policy.json");
  const limits = [{ prefix: "/", keys: 1e6, requestsPerSecond: 1e6, watches: 1000 }];
  const setRules = (next) => writeFileSync(policyFile, JSON.stringify({ limits, audit: { rules: next } }));
  setRules(rules);
  const allFlags = ["--policy-file", policyFile, "--bcrypt-cost=4", ...flags];
  const cluster = await startCluster({ binary: serverBinary("kvorum"), size, flags: allFlags, ...options });
  return { cluster, member: cluster.member(0), setRules };
}

const parseLines = (log: string) =>
  log
    .split("\n")
    .filter((line) => line.startsWith('{"kind":"audit",'))
    .map((line) => JSON.parse(line));
const linesIn = (path: string) => parseLines(readFileSync(path, "utf8"));
const prefixRange = (prefix: string) => ({ key: bytes(prefix), rangeEnd: bytes(`${prefix.slice(0, -1)}0`) });
const operation = (kind, value) => ({ request: { case: kind, value } });

async function metric(member: ClusterMember, name: string): Promise<number> {
  const metrics = await (await fetch(`${member.clientUrl}/metrics`)).text();
  return Number(new RegExp(`^${name} (.*)`, "m").exec(metrics)![1]);
}

async function callGateway(member: ClusterMember, method, request, token: string) {
  const [route] = [...GATEWAY_ROUTES].find(([, path]) => path === `/${method.parent.typeName}/${method.name}`)!;
  const body = JSON.stringify(toJson(method.input, create(method.input, request)));
  const response = await fetch(member.clientUrl + route, { method: "POST", body, headers: { authorization: token } });
  if (!response.ok) throw new Error(await response.text());
  return fromJson(method.output, await response.json());
}

/** Enables auth with root, a user shop who may write everything under `/`, and a user guest without permissions. */
async function logIn({ client }: ClusterMember): Promise<Record<string, string>> {
  const users = ["root", "shop", "guest"];
  for (const name of users) await client.call(Auth.method.userAdd, { name, password: `${SECRET}-${name}` }, TIMEOUT_MS);
  await client.call(Auth.method.roleAdd, { name: "shop" });
  await client.call(Auth.method.roleGrantPermission, { name: "shop", perm: { permType: 2, ...prefixRange("/") } });
  for (const user of ["root", "shop"]) await client.call(Auth.method.userGrantRole, { user, role: user });
  await client.call(Auth.method.authEnable, {});
  const login = (name) => client.call(Auth.method.authenticate, { name, password: `${SECRET}-${name}` }, TIMEOUT_MS);
  return Object.fromEntries(await Promise.all(users.map(async (name) => [name, (await login(name)).token])));
}

/** Returns the changes of each revision up to the current one, as a watch reports them. */
async function history({ client }: ClusterMember, token: string): Promise<Map<number, object[]>> {
  const last = (await client.call(KV.method.put, { key: bytes("/end") }, TIMEOUT_MS, { token })).header.revision;
  const changes = new Map<number, object[]>();
  const watch = { requestUnion: { case: "createRequest", value: { ...prefixRange("/"), startRevision: 1n } } };
  for await (const { events } of client.stream(Watch.method.watch, watch, { token })) {
    for (const { type, kv } of events) {
      if (kv.modRevision === last) return changes;
      const change = { action: type === 0 ? "put" : "delete", key: Buffer.from(kv.key).toString() };
      changes.set(Number(kv.modRevision), [...(changes.get(Number(kv.modRevision)) ?? []), change]);
    }
  }
  throw new Error("the watch ended early");
}

test("under random calls, each change of an audited key has exactly one line, and no line has a secret", async () => {
  const file = join(tempFolder(), "audit.log");
  const rules = [{ prefix: "/a/", operations: ["Write"] }, { operations: ["Admin", "Login", "Denied"] }];
  const { member } = await auditedCluster(rules, { flags: ["--audit-log-file", file] });
  const tokens = await logIn(member);
  const acknowledged: { revision: number; user: string; method: string; branch: string | undefined }[] = [];
  let denials = 0;

  async function runClient(id: number): Promise<void> {
    const random = seededRandom(TEST_SEED * 100 + id);
    const pick = (items) => items[random.below(items.length)];
    const key = () => bytes(`/${pick(["a", "b"])}/${String(random.below(8))}`);
    const value = bytes(SECRET);
    const user = pick(["root", "shop"]);
    const call = async (method, request) => {
      const token = tokens[user];
      const response = await (random.below(3) === 0
        ? callGateway(member, method, request, token)
        : member.client.call(method, request, TIMEOUT_MS, { token }));
      const branch = method === KV.method.txn ? (response.succeeded ? "success" : "failure") : undefined;
      // The header of any other write that changes nothing has the revision of another client's write.
      if (method === KV.method.put || branch || response.deleted > 0n)
        acknowledged.push({ revision: Number(response.header.revision), user, method: method.name, branch });
      return response;
    };
    const newLease = async () => (await call(Lease.method.leaseGrant, { TTL: 600n })).ID;
    const put = () => operation("requestPut", { key: key(), value });
    const compare = () => [{ key: key(), targetUnion: { case: "version", value: 0n } }];
    const steps = [
      () => call(KV.method.put, { key: key(), value, prevKv: true }),
      () => call(KV.method.deleteRange, pick([{ key: key() }, prefixRange("/"), prefixRange("/b/")])),
      () => {
        const nested = operation("requestTxn", { compare: compare(), success: [put()], failure: [put()] });
        return call(KV.method.txn, { compare: compare(), success: [put()], failure: [nested] });
      },
      async () => {
        const lease = await newLease();
        for (let n = 0; n < 2; n++) await call(KV.method.put, { key: key(), value, lease });
        await call(Lease.method.leaseRevoke, { ID: lease });
      },
      async () => {
        const lock = await call(Lock.method.lock, { name: bytes(`/a/lock${String(id)}`), lease: await newLease() });
        await call(Lock.method.unlock, { key: lock.key });
      },
      async () => {
        const name = bytes(`/a/election${String(id)}`);
        const { leader } = await call(Election.method.campaign, { name, value, lease: await newLease() });
        // Another client's deletion may have ended the leadership.
        await call(Election.method.proclaim, { leader, value }).catch((error) =>
          expect(error.message).toContain("not leader"),
        );
        await call(Election.method.resign, { leader });
      },
      async () => {
        const token = pick([tokens.guest, `${SECRET}.1`]);
        await expect(member.client.call(KV.method.put, { key: key(), value }, TIMEOUT_MS, { token })).rejects.toThrow();
        denials++;
      },
    ];
    for (let n = 0; n < 40; n++) await pick(steps)();
  }
  await Promise.all([0, 1, 2, 3, 4, 5].map(runClient));
  const changes = await history(member, tokens.root);
  await member.client
    .call(Auth.method.authenticate, { name: "shop", password: `${SECRET}-wrong` }, TIMEOUT_MS)
    .catch(() => undefined);
  expect(await metric(member, "kvorum_audit_dropped_lines_total")).toBe(0);
  await member.stop();

  const lines = linesIn(file);
  const changeLines = lines.filter(({ changed }) => changed).toSorted((a, b) => a.revision - b.revision);
  const expected = [...changes]
    .map(([revision, all]) => ({ revision, changed: all.length, keys: all.filter(({ key }) => key.startsWith("/a/")) }))
    .filter(({ keys }) => keys.length > 0);
  expect(changeLines.map(({ revision, changed, keys }) => ({ revision, changed, keys }))).toEqual(expected);
  const audited = acknowledged.filter(({ revision }) => expected.some((change) => change.revision === revision));
  expect(audited.length).toBeGreaterThan(30);
  for (const write of audited) {
    const { revision, user, method, branch } = changeLines.find((line) => line.revision === write.revision);
    expect({ revision, user, method, branch }).toEqual(write);
  }
  expect(lines.filter(({ method, result }) => method === "Put" && result === "Denied")).toHaveLength(denials);
  expect(lines[0]).toMatchObject({ member: "m0", method: "UserAdd", target: { user: "root" } });
  expect(lines.at(-1)).toMatchObject({ method: "Authenticate", user: "shop", result: "Denied", error: "auth-failed" });
  expect(lines.filter(({ address }) => !/^127\.0\.0\.1:\d+$/.test(address))).toEqual([]);
  const log = readFileSync(file, "utf8");
  for (const secret of [SECRET, btoa(SECRET), "$2", ...Object.values(tokens)]) expect(log).not.toContain(secret);
  expect(statSync(file).mode & 0o777).toBe(0o600);
});

test("streams get a line for each watch, range and snapshot, also when they are denied", async () => {
  const { member } = await auditedCluster([{ prefix: "/a/", operations: ["Read"] }]);
  const tokens = await logIn(member);
  await member.client.call(Election.method.campaign, { name: bytes("/a") }, TIMEOUT_MS, { token: tokens.shop });
  const firstResponse = async (method, request, user) => {
    const stream = member.client.stream(method, request, { token: tokens[user], hasleader: "true" });
    await stream.next().catch(() => undefined);
    await stream.return(undefined);
  };
  const watch = { requestUnion: { case: "createRequest", value: prefixRange("/") } };
  for (const user of ["root", "guest"]) {
    await firstResponse(Watch.method.watch, watch, user);
    await firstResponse(Election.method.observe, { name: bytes("/a") }, user);
    await Array.fromAsync(member.client.stream(KV.method.rangeStream, prefixRange("/"), { token: tokens[user] })).catch(
      () => [],
    );
    await Array.fromAsync(member.client.stream(Maintenance.method.snapshot, {}, { token: tokens[user] })).catch(
      () => [],
    );
  }
  await member.stop();
  const methods = ["Watch", "Observe", "RangeStream", "Snapshot"];
  expect(linesIn(member.logPath).map(({ user, method, result }) => `${user} ${method} ${result}`)).toEqual([
    ...methods.map((method) => `root ${method} OK`),
    ...methods.map((method) => `guest ${method} Denied`),
  ]);
});

test("the leader records an expired lease, and a write that has no quorum gets an unknown result", async () => {
  const flags = ["--heartbeat-interval=50", "--election-timeout=500"];
  const { cluster } = await auditedCluster([{ prefix: "/a/", operations: ["Write"] }], { size: 2, flags });
  const leader = await cluster.leader();
  const follower = cluster.members.find((member) => member !== leader)!;
  const { ID: lease } = await follower.client.call(Lease.method.leaseGrant, { TTL: 2n });
  await follower.client.call(KV.method.put, { key: bytes("/a/leased"), lease });
  const expiries = () =>
    cluster.members
      .flatMap(({ logPath }) => linesIn(logPath))
      .filter(({ changed, method }) => changed && method === "LeaseExpiry");
  await expect
    .poll(expiries, { timeout: TIMEOUT_MS })
    .toMatchObject([
      { revision: 3, target: { lease: lease.toString(16) }, keys: [{ action: "delete", key: "/a/leased" }] },
    ]);
  await follower.kill();
  await expect(leader.client.put("/a/late", SECRET, 500)).rejects.toThrow();
  await expect
    .poll(() => linesIn(leader.logPath).at(-1), { timeout: TIMEOUT_MS })
    .toMatchObject({ method: "Put", result: "Unknown", keys: [{ action: "put", key: "/a/late" }] });
});

test("a blocked reader delays no write and no shutdown, and learns how many lines it has missed", async () => {
  const pipe = join(tempFolder(), "pipe");
  execFileSync("mkfifo", [pipe]);
  const fd = openSync(pipe, constants.O_RDWR | constants.O_NONBLOCK);
  const wrapper = () => ["sh", "-c", 'exec "$@" > "$0"', pipe];
  const { member } = await auditedCluster([{ operations: ["Write"] }], { wrapper });
  // Each zero byte takes five bytes of a line.
  const request = { key: new Uint8Array(512), rangeEnd: new Uint8Array(512) };
  const write = () => member.client.call(KV.method.deleteRange, request, TIMEOUT_MS);
  let writes = 0;
  for (; (await metric(member, "kvorum_audit_dropped_lines_total")) === 0; writes += 200)
    await Promise.all(Array.from({ length: 200 }, write));
  const dropped = await metric(member, "kvorum_audit_dropped_lines_total");
  expect(await metric(member, "kvorum_audit_lines_total")).toBe(writes);

  let log = "";
  const reader = new Socket({ fd, writable: false }).setEncoding("utf8").on("data", (data) => (log += data));
  atEnd(() => reader.destroy());
  await expect.poll(() => log.split("\n").length - 1, { timeout: TIMEOUT_MS }).toBe(writes - dropped + 1);
  expect(parseLines(log).filter(({ method }) => !method)).toMatchObject([{ member: "m0", dropped }]);

  reader.pause();
  await Promise.all(Array.from({ length: 200 }, write));
  await member.stop();
  expect([member.exit, member.lastLog(1)]).toEqual(["SIGTERM", expect.stringContaining("audit lines are lost")]);
});

test("a member follows new rules and a rotated file, and names the certificate over gRPC and JSON", async () => {
  const folder = tempFolder();
  const ca = await TestCA.make(folder, "ca");
  const tls = { caFile: ca.caFile, ...(await ca.issue("app", ["localhost", "127.0.0.1"])) };
  const file = join(folder, "audit.log");
  const { member, setRules } = await auditedCluster([], { tls, flags: ["--audit-log-file", file] });
  await member.client.put("/before", SECRET);
  setRules([{ user: "app", operations: ["Write"] }]);
  await member.logged('"audit-rules":1');
  await member.client.put("/grpc", SECRET);
  await expect.poll(() => linesIn(file)).toMatchObject([{ certificate: "app", keys: [{ key: "/grpc" }] }]);
  renameSync(file, `${file}.1`);
  const files = { ca: readFileSync(tls.caFile), cert: readFileSync(tls.certFile), key: readFileSync(tls.keyFile) };
  await new Promise((resolve, reject) => {
    httpsRequest(`${member.clientUrl}/v3/kv/put`, { method: "POST", agent: false, ...files }, (response) =>
      resolve(text(response)),
    )
      .on("error", reject)
      .end(JSON.stringify({ key: btoa("/json") }));
  });
  await member.stop();
  expect(linesIn(file)).toMatchObject([{ certificate: "app", keys: [{ key: "/json" }] }]);

  member.start("--audit-log-file", join(folder, "missing", "audit.log"));
  await member.ended();
  expect([member.exit, member.lastLog(1)]).toEqual([
    1,
    expect.stringContaining("cannot open --audit-log-file: ENOENT"),
  ]);
});

test("a member records its own removal before it exits", async () => {
  const flags = ["--strict-reconfig-check=false"];
  const { cluster } = await auditedCluster([{ operations: ["Admin"] }], { size: 2, flags });
  const leader = await cluster.leader();
  const follower = cluster.members.find((member) => member !== leader)!;
  const { header } = await follower.client.status();
  await follower.client.call(ClusterService.method.memberRemove, { ID: header!.memberId }).catch(() => undefined);
  await follower.ended();
  expect(linesIn(follower.logPath)).toMatchObject([{ method: "MemberRemove" }]);
});

test("a read of a lease's keys gets a line with the keys that a rule selects", async () => {
  const path = join(tempFolder(), "audit.log");
  const { member } = await auditedCluster([{ prefix: "/a/", operations: ["Read"] }], {
    flags: ["--audit-log-file", path],
  });
  await member.client.call(Lease.method.leaseGrant, { ID: 7n, TTL: 600n });
  for (const key of ["/a/1", "/b/1"]) await member.client.call(KV.method.put, { key: bytes(key), lease: 7n });
  for (const keys of [false, true]) await member.client.call(Lease.method.leaseTimeToLive, { ID: 7n, keys });
  await member.stop();
  expect(linesIn(path)).toMatchObject([
    { method: "LeaseTimeToLive", target: { lease: "7" }, keys: [{ action: "read", key: "/a/1" }] },
  ]);
});
