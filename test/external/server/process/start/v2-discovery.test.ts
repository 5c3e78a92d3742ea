import { readFileSync } from "node:fs";
import { createServer, request } from "node:http";
import type { IncomingMessage, RequestListener, Server, ServerResponse } from "node:http";
import { createServer as createTlsServer, type Server as TlsServer } from "node:https";
import { connect, type AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { TestCA } from "#/test/support/tls/certificates.ts";
import { startAll } from "#/test/support/members/cluster.ts";
import { createDiscoveryMember, type DiscoveryMemberOptions } from "#/test/support/members/discovery-member.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { V2Registry } from "#/test/support/members/v2-registry.ts";

const SERVERS = ["source", "etcd"] as const;
/** A member's ID, and therefore its registry key, is derived from this URL. */
const FIXED_PEER_URL_FLAG = "--initial-advertise-peer-urls=http://127.0.0.1:4242";

test("Kvorum and etcd members bootstrap one cluster through a discovery token on etcd 3.5", async () => {
  const registry = await V2Registry.start();
  const url = await registry.token("mixed", 3);
  const members = [];
  for (const [i, server] of (["source", "etcd", "source"] as const).entries()) {
    members.push(await createDiscoveryMember({ server, name: `m${String(i)}`, flags: [`--discovery=${url}`] }));
  }
  await startAll(members);
  const expectedRegistrations = members.map(({ peerUrl }, i) => `m${String(i)}=${peerUrl}`);
  expect((await registry.members(url)).map(({ value }) => value).toSorted()).toEqual(expectedRegistrations);
  const memberLists = members.map((member) => member.etcdctl("member", "list").trim().split("\n").toSorted());
  expect(memberLists[0]).toHaveLength(3);
  expect(memberLists[1]).toEqual(memberLists[0]);
  expect(memberLists[2]).toEqual(memberLists[0]);
  members[1]!.etcdctl("put", "key", "value");
  expect(members[0]!.etcdctl("get", "key", "--print-value-only")).toBe("value\n");

  // After a restart, the members read the membership from their logs and do not need the discovery service.
  await registry.stop();
  for (const member of members) await member.stop();
  await startAll(members);
  expect(members[2]!.etcdctl("get", "key", "--print-value-only")).toBe("value\n");
});

test("Kvorum and etcd members register under the same key and get the same IDs", async () => {
  let registryOrigin = "";
  // The IDs are derived from the whole discovery URL, so both members must use the same one.
  const reverseProxy = await startHttpServer((incoming, response) =>
    forward(registryOrigin + String(incoming.url), incoming, response),
  );
  const results = [];
  for (const server of SERVERS) {
    const registry = await V2Registry.start();
    const url = await registry.token("t", 1);
    registryOrigin = new URL(url).origin;
    const flags = [
      `--discovery=${reverseProxy.url}${new URL(url).pathname}`,
      "--initial-advertise-peer-urls=http://127.0.0.1:4242",
    ];
    const member = await createDiscoveryMember({ server, name: "a", flags });
    await startAll([member]);
    const { header } = JSON.parse(member.etcdctl("member", "list", "-w", "json")) as MemberListOutput;
    results.push({ written: await registry.members(url), cluster: header.cluster_id, member: header.member_id });
    await member.stop();
  }
  expect(results[0]?.written).toMatchObject([{ value: "a=http://127.0.0.1:4242" }]);
  expect(results[0]).toEqual(results[1]);
});

test.each(SERVERS)("%s exits and logs the reason when discovery fails permanently", async (server) => {
  const registry = await V2Registry.start();
  const fullClusterUrl = await registry.token("full", 1);
  await registry.write(fullClusterUrl, "1", "first=http://127.0.0.1:1");
  expect(await logOfFailedStart(server, fullClusterUrl)).toContain("discovery: cluster is full");

  const duplicateIdUrl = await registry.token("once", 2);
  const first = await createDiscoveryMember({
    server,
    name: "late",
    flags: [`--discovery=${duplicateIdUrl}`, FIXED_PEER_URL_FLAG],
  });
  first.start();
  await expect.poll(() => registry.members(duplicateIdUrl), { timeout: 30_000 }).toHaveLength(1);
  await first.kill();
  expect(await logOfFailedStart(server, duplicateIdUrl)).toContain("discovery: found duplicate id");

  const duplicateNameUrl = await registry.token("named", 2);
  await registry.write(duplicateNameUrl, "1", "late=http://127.0.0.1:1");
  expect(await logOfFailedStart(server, duplicateNameUrl)).toContain("discovery: found duplicate name");

  expect(await logOfFailedStart(server, await registry.token("many", "many"))).toContain("discovery: size key is bad");
  const missingSizeUrl = fullClusterUrl.replace("full", "unset");
  expect(await logOfFailedStart(server, missingSizeUrl)).toMatch(
    /100: Key not found \(\/discovery\/unset(\/_config\/size)?\) \[\d+\]/,
  );
  expect(await logOfFailedStart(server, fullClusterUrl.replace("/v2/keys", ""))).toContain(
    "discovery: bad discovery endpoint",
  );
  const unusedTokenUrl = await registry.token("free", 1);
  expect(await logOfFailedStart(server, unusedTokenUrl, "--initial-cluster-state=existing")).toContain(
    "discovery URL should not be set when joining existing initial cluster",
  );
  const unresponsive = await startHttpServer(() => undefined);
  expect(await logOfFailedStart(server, `${unresponsive.url}/t`)).toContain("context deadline exceeded");
});

test.each(SERVERS)("%s retries a discovery service that is down or has no leader", async (server) => {
  let requestCount = 0;
  const leaderless = await startHttpServer((_, response) => {
    requestCount++;
    response.writeHead(503).end();
  });
  for (const [url, reason] of [
    ["http://127.0.0.1:1/t", /refused/i],
    [`${leaderless.url}/t`, /has no leader/],
  ] as const) {
    const member = await createDiscoveryMember({ server, name: "a", flags: [`--discovery=${url}`] });
    member.start();
    for (const backoff of ["2s", "4s"]) await member.logged(`"backoff":"${backoff}"`);
    expect(member.lastLog()).toContain("retry connecting to discovery service");
    expect(member.lastLog()).toMatch(reason);
    await member.kill();
  }
  expect(requestCount).toBe(2);
});

test("members follow redirects from the discovery service", async () => {
  const registry = await V2Registry.start();
  const url = await registry.token("moved", 2);
  const requests: string[] = [];
  const redirector = await startHttpServer((incoming, response) => {
    requests.push(`${String(incoming.method)} ${String(incoming.url)}`);
    response.writeHead(307, { location: String(incoming.url).replace("/old", url) }).end();
  });
  await bootstrapMixedCluster(`${redirector.url}/old`);
  expect(requests).toContain("GET /old/_config/size?quorum=false&recursive=false&sorted=false");
  expect(requests.filter((line) => line.startsWith("PUT"))).toHaveLength(2);
});

test("members send discovery requests through --discovery-proxy", async () => {
  const registry = await V2Registry.start();
  const url = await registry.token("far", 2);
  const requests: string[] = [];
  const proxy = await startHttpServer((incoming, response) => {
    requests.push(`${String(incoming.method)} ${String(incoming.url)}`);
    forward(String(incoming.url), incoming, response);
  });
  await bootstrapMixedCluster(url, [`--discovery-proxy=${proxy.url.replace("http://", "")}`]);
  expect(requests.filter((line) => line.includes("/_config/size"))).toHaveLength(4);
  expect(requests.filter((line) => line.startsWith(`PUT ${url}/`))).toHaveLength(2);
});

test("members reach an https discovery service through a proxy tunnel", async () => {
  const ca = await TestCA.make(tempFolder(), "machine");
  const { certFile, keyFile } = await ca.issue("service", ["127.0.0.1"]);
  const registry = await V2Registry.start();
  const registryUrl = new URL(await registry.token("secret", 2));
  const listener: RequestListener = (incoming, response) =>
    forward(registryUrl.origin + String(incoming.url), incoming, response);
  const tlsPort = await listen(createTlsServer({ cert: readFileSync(certFile), key: readFileSync(keyFile) }, listener));
  const tunnels: string[] = [];
  const proxy = await startHttpServer(() => undefined);
  proxy.server.on("connect", (incoming, socket) => {
    tunnels.push(String(incoming.url));
    const upstream = connect(tlsPort, "127.0.0.1", () => socket.write("HTTP/1.1 200 OK\r\n\r\n"));
    upstream.pipe(socket).pipe(upstream);
    for (const end of [upstream, socket])
      end.on("error", () => [upstream, socket].forEach((connection) => connection.destroy()));
  });
  const url = `https://127.0.0.1:${String(tlsPort)}${registryUrl.pathname}`;
  await bootstrapMixedCluster(url, [`--discovery-proxy=${proxy.url}`], ["env", `SSL_CERT_FILE=${ca.caFile}`]);
  expect(new Set(tunnels)).toEqual(new Set([`127.0.0.1:${String(tlsPort)}`]));
});

interface MemberListOutput {
  readonly header: { readonly cluster_id: number; readonly member_id: number };
}

/** Starts a Kvorum member and an etcd member, and checks that they discover each other. */
async function bootstrapMixedCluster(
  url: string,
  flags: readonly string[] = [],
  wrapper: readonly string[] = [],
): Promise<void> {
  const members = [];
  for (const server of SERVERS) {
    members.push(
      await createDiscoveryMember({ server, name: server, flags: [`--discovery=${url}`, ...flags], wrapper }),
    );
  }
  await startAll(members);
  for (const member of members) {
    expect(member.etcdctl("member", "list").trim().split("\n")).toHaveLength(2);
  }
}

/** Starts a member that is expected to exit with status 1, and returns the end of its log. */
async function logOfFailedStart(
  server: DiscoveryMemberOptions["server"],
  url: string,
  ...flags: string[]
): Promise<string> {
  const member = await createDiscoveryMember({
    server,
    name: "late",
    flags: [`--discovery=${url}`, FIXED_PEER_URL_FLAG, ...flags],
  });
  member.start();
  await member.ended();
  expect(member.exit).toBe(1);
  return member.lastLog();
}

/** Starts an HTTP server that runs until the test finishes. */
async function startHttpServer(listener: RequestListener): Promise<{ readonly url: string; readonly server: Server }> {
  const server = createServer(listener);
  return { url: `http://127.0.0.1:${String(await listen(server))}`, server };
}

function listen(server: Server | TlsServer): Promise<number> {
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  return new Promise((resolve) => {
    server.listen(0, "127.0.0.1", () => resolve((server.address() as AddressInfo).port));
  });
}

/** Forwards a request to `url` and relays the response. */
function forward(url: string, incoming: IncomingMessage, response: ServerResponse): void {
  const { method = "GET", headers } = incoming;
  const upstreamRequest = request(url, { method, headers }, (upstreamResponse) => {
    response.writeHead(upstreamResponse.statusCode ?? 0, upstreamResponse.headers);
    // Flush the headers at once, because the service sends the headers of a long poll well before its body.
    response.flushHeaders();
    upstreamResponse.pipe(response);
  });
  upstreamRequest.on("error", () => response.destroy());
  response.on("close", () => upstreamRequest.destroy());
  incoming.pipe(upstreamRequest);
}
