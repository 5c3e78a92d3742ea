import { createServer } from "node:http";
import type { IncomingMessage, ServerResponse } from "node:http";
import { expect, onTestFinished, test } from "vitest";
import { fetchIdentity, sendPermit } from "#/operator/etcd/identity.ts";

async function startPeerServer(respond: (request: IncomingMessage, response: ServerResponse, body: string) => void) {
  const server = createServer((request, response) => {
    let body = "";
    request.on("data", (chunk: Buffer) => (body += chunk.toString()));
    request.on("end", () => respond(request, response, body));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  const address = server.address();
  return `http://127.0.0.1:${String(typeof address === "object" ? address?.port : 0)}`;
}

/**
 * The identity that a pod reports while it waits for a permit, which is the operator's signed permission to start a
 * member.
 */
const waitingIdentity = { podName: "x-0", podUid: "u0", clusterUid: "c", phase: "Waiting", volume: "Empty" };
const runningIdentity = { ...waitingIdentity, phase: "Running", volume: "Owned", memberId: "a0", etcdClusterId: "c1" };

test.each([
  waitingIdentity,
  runningIdentity,
  { ...runningIdentity, policy: {} },
  { ...runningIdentity, damage: [], verification: { request: "r", state: "Clean" } },
  { ...runningIdentity, refusesToStart: true, damage: [{ file: "f", reason: "r", key: "k", revision: 2 }] },
  {
    ...runningIdentity,
    policy: {
      checksum: "ab",
      error: "line 1: wrong",
      committedBytes: 5,
      lacksCompaction: true,
    },
  },
  { ...waitingIdentity, volume: "Foreign", message: "the volume belongs to y-0" },
])("reads an identity and ignores unknown fields: %o", async (identity) => {
  const url = await startPeerServer((request, response) => {
    expect([request.method, request.url]).toEqual(["GET", "/kvorum/v1/identity"]);
    response.end(JSON.stringify({ ...identity, somethingNew: 1 }));
  });
  expect(await fetchIdentity(url)).toEqual({ kind: "Identity", identity });
});

test.each([
  ["an error status", (response: ServerResponse) => response.writeHead(404).end("404 page not found"), "status 404"],
  ["no JSON", (response: ServerResponse) => response.end("hello"), "the response is not a member identity"],
  ["null", (response: ServerResponse) => response.end("null"), "the response is not a member identity"],
  [
    "an unknown phase",
    (response: ServerResponse) => response.end(JSON.stringify({ ...waitingIdentity, phase: "Dreaming" })),
    "the response is not a member identity",
  ],
  [
    "no pod UID",
    (response: ServerResponse) => response.end(JSON.stringify({ ...waitingIdentity, podUid: undefined })),
    "the response is not a member identity",
  ],
  ["an oversized body", (response: ServerResponse) => response.end("x".repeat(140_000)), "the response is too large"],
  ["a redirect", (response: ServerResponse) => response.writeHead(302, { location: "/" }).end(), "redirect"],
] as const)("a response with %s counts as unreachable", async (_label, respond, reason) => {
  const url = await startPeerServer((_request, response) => {
    respond(response);
  });
  const result = await fetchIdentity(url);
  expect(result).toMatchObject({ kind: "Unreachable", message: expect.stringContaining(reason) as string });
});

test("a pod whose port is closed is unreachable", async () => {
  const result = await fetchIdentity("http://127.0.0.1:1");
  expect(result.kind).toBe("Unreachable");
  expect(await sendPermit("http://127.0.0.1:1", { payload: "", signature: "" })).toMatchObject({
    kind: "Unreachable",
  });
});

test("a permit is accepted, refused with the pod's reason, or reported as unreachable after a server error", async () => {
  const permit = { payload: "cGF5bG9hZA==", signature: "c2lnbmF0dXJl" };
  let status = 200;
  let body = "{}";
  const bodies: string[] = [];
  const url = await startPeerServer((request, response, requestBody) => {
    expect([request.method, request.url]).toEqual(["POST", "/kvorum/v1/permit"]);
    bodies.push(requestBody);
    response.writeHead(status).end(body);
  });
  expect(await sendPermit(url, permit)).toEqual({ kind: "Accepted" });
  expect(bodies.map((text) => JSON.parse(text) as unknown)).toEqual([permit]);
  [status, body] = [403, '{"error":"the signature is not the operator\'s"}'];
  expect(await sendPermit(url, permit)).toEqual({ kind: "Refused", message: "the signature is not the operator's" });
  [status, body] = [409, "not JSON"];
  expect(await sendPermit(url, permit)).toEqual({ kind: "Refused", message: "status 409" });
  [status, body] = [500, ""];
  expect(await sendPermit(url, permit)).toMatchObject({ kind: "Unreachable" });
});

test("reads the longest report of damage, and ignores an impairment and a state that it does not know", async () => {
  const damage = Array.from({ length: 16 }, () => ({ file: "f", reason: "r", key: "\\x00".repeat(1024) }));
  const faults = { damage, impairment: "new", verification: { request: "r", state: "New" } };
  const url = await startPeerServer((_, response) => response.end(JSON.stringify({ ...runningIdentity, ...faults })));
  const shortened = damage.map((finding) => ({ ...finding, key: `${"\\x00".repeat(64)}...` }));
  expect(await fetchIdentity(url)).toEqual({ kind: "Identity", identity: { ...runningIdentity, damage: shortened } });
});

test("gives the cause of an impairment the name that the status uses", async () => {
  const identity = { ...runningIdentity, impairment: "wal-stalled" };
  const url = await startPeerServer((_, response) => response.end(JSON.stringify(identity)));
  expect(await fetchIdentity(url)).toMatchObject({ identity: { impairment: "WalStalled" } });
});
