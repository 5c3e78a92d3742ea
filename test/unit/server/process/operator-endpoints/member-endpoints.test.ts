import { createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import { onTestFinished, describe, expect, test, vi } from "vitest";
import { fetchIdentity, sendOperatorReport } from "#/operator/etcd/identity.ts";
import { peerRequest } from "#/operator/etcd/peer-request.ts";
import { LastOperatorReport } from "#/server/process/operator-endpoints/operator-report.ts";
import {
  memberEndpointHandler,
  memberPeerHandler,
  type MemberEndpoints,
} from "#/server/process/operator-endpoints/member-endpoints.ts";
import { guardRequests } from "#/server/api/grpc/http1/guarded-requests.ts";
import type { PeerHandler } from "#/server/consensus/transport/peer-http.ts";
import { permitJson, type Permit } from "#/server/member/data-dir/permits/permit.ts";
import { strictGuard } from "#/test/support/harness/strict-guard.ts";
import { NEW_PERMIT, TARGET_POD } from "#/test/unit/server/member/data-dir/permit-table.ts";

const { podName, podUid, clusterUid } = TARGET_POD;
const IDENTITY = { podName, podUid, clusterUid, phase: "Waiting", volume: "Empty", message: "waits" } as const;

/** Serves the endpoints on a free port, and returns its URL. */
async function serve(
  endpoints: Partial<MemberEndpoints> = {},
  raft?: PeerHandler,
  onOperatorHost?: (host: string) => void,
): Promise<string> {
  const endpointHandler = memberEndpointHandler({
    etcdVersion: "3.6.16",
    identity: () => IDENTITY,
    isSigned: () => true,
    offer: async () => undefined,
    verify: () => true,
    promote: () => undefined,
    admit: async () => undefined,
    keepReport: () => undefined,
    holdCompaction: () => undefined,
    ...endpoints,
  });
  const handler = memberPeerHandler(endpointHandler, () => raft, onOperatorHost);
  const server = createServer(guardRequests(strictGuard, handler));
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => {
    server.close();
    server.closeAllConnections();
  });
  return `http://127.0.0.1:${String((server.address() as AddressInfo).port)}`;
}

async function send(url: string, method = "GET", body?: string) {
  const response = await fetch(url, { method, ...(body !== undefined && { body }) });
  const text = await response.text();
  return { status: response.status, text };
}

/**
 * Returns a request body with a permit and a dummy signature. A permit is the operator's permission for a pod to start
 * a member on its volume.
 */
const signedPermitBody = (permit: unknown): string =>
  JSON.stringify({ payload: Buffer.from(JSON.stringify(permit)).toString("base64"), signature: "AA==" });

describe("the peer port of a supervised member", () => {
  test("reports the pod's identity", async () => {
    const { status, text } = await send(`${await serve()}/kvorum/v1/identity`);
    expect([status, JSON.parse(text)]).toEqual([200, IDENTITY]);
  });

  test.each([true, false])("names damaged keys only over TLS: %s", async (isEncrypted) => {
    const finding = { file: "000001.val", reason: "corrupt", revision: 2 };
    const identity = () => ({ ...IDENTITY, damage: [{ ...finding, key: "secret" }] });
    const socket = isEncrypted ? { encrypted: true } : {};
    const response = { writeHead: () => response, end: vi.fn<(body: string) => void>() };
    const handler = memberPeerHandler(memberEndpointHandler({ identity } as never), () => undefined);
    await handler({ method: "GET", url: "/kvorum/v1/identity", complete: true, socket } as never, response as never);
    const damage = [isEncrypted ? { ...finding, key: "secret" } : finding];
    expect(JSON.parse(response.end.mock.calls[0]![0])).toEqual({ ...IDENTITY, damage });
  });

  test("reports the address of the operator, but not that of a peer", async () => {
    const hosts: string[] = [];
    const url = await serve({}, undefined, (host) => hosts.push(host));
    for (const path of ["/version", "/kvorum/v1/identity"]) await send(url + path);
    expect(hosts).toEqual(["127.0.0.1"]);
  });

  test("passes a signed permit to the member unchanged", async () => {
    const offered: Permit[] = [];
    const url = await serve({
      offer: async (permit) => {
        offered.push(permit);
        return undefined;
      },
    });
    expect(await send(`${url}/kvorum/v1/permit`, "POST", signedPermitBody(permitJson(NEW_PERMIT)))).toEqual({
      status: 200,
      text: "{}\n",
    });
    expect(offered).toEqual([NEW_PERMIT]);
  });

  test.each<[string, string, string, Partial<MemberEndpoints>, number, string]>([
    [
      "a permit that the member declines",
      "POST",
      signedPermitBody(permitJson(NEW_PERMIT)),
      { offer: async () => "no" },
      409,
      "no",
    ],
    ["an invalid signature", "POST", signedPermitBody({}), { isSigned: () => false }, 403, "invalid permit signature"],
    ["a signed payload that is not a permit", "POST", signedPermitBody({}), {}, 400, "clusterUid is missing"],
    ["a body that is not JSON", "POST", "permit", {}, 400, "the body is not JSON"],
    ["an unsigned payload", "POST", `{"payload":"e30="}`, {}, 400, "signature is missing"],
    ["an oversized body", "POST", " ".repeat(64 * 1024 + 1), {}, 413, "must not exceed 65536 bytes"],
    ["a PUT", "PUT", "{}", {}, 405, "use POST"],
  ])("rejects %s with an error message", async (_what, method, body, endpoints, status, message) => {
    const response = await send(`${await serve(endpoints)}/kvorum/v1/permit`, method, body);
    expect(response.status).toBe(status);
    expect((JSON.parse(response.text) as { error: string }).error).toContain(message);
  });

  test("does not parse a payload that the operator has not signed", async () => {
    const url = await serve({ isSigned: () => false });
    expect((await send(`${url}/kvorum/v1/permit`, "POST", signedPermitBody("no permit"))).status).toBe(403);
  });

  test("disconnects a client that sends an endless body", async () => {
    const url = new URL(`${await serve()}/kvorum/v1/permit`);
    const outcome = await new Promise<string>((resolve) => {
      const sender = request({ host: url.hostname, port: url.port, path: url.pathname, method: "POST" });
      sender.on("error", () => resolve("cut"));
      sender.on("response", () => resolve("answered"));
      const writeMore = (): void => {
        while (!sender.destroyed && sender.write(" ".repeat(64 * 1024)));
      };
      sender.on("drain", writeMore);
      writeMore();
    });
    expect(outcome).toBe("cut");
  });

  test("reports to peers that no member is running, and still serves its version", async () => {
    const url = await serve();
    const stream = await send(`${url}/raft/stream/message/1`);
    expect(stream).toEqual({ status: 503, text: "no member is running here: waits\n" });
    expect((await send(`${url}/members`)).status).toBe(503);
    expect(JSON.parse((await send(`${url}/version`)).text)).toMatchObject({ kvorum: expect.any(String) });
  });

  test("serves both peers and the operator while a member is running", async () => {
    const url = await serve({}, async (_request, response) => void response.end("raft"));
    for (const path of ["/members", "/version", "/raft"]) expect((await send(url + path)).text).toBe("raft");
    expect((await send(`${url}/kvorum/v1/identity`)).status).toBe(200);
  });
});

test.each([
  [`{"request":"a"}`, true, 200],
  [`{"request":"a"}`, false, 409],
  [`{"request":""}`, true, 400],
  [JSON.stringify({ request: "a".repeat(129) }), true, 400],
  ["null", true, 400],
  ["{", true, 400],
])("the request to verify %s, while a member runs is %s, gets the status %i", async (body, isRunning, status) => {
  const url = await serve({ verify: () => isRunning });
  expect((await send(`${url}/kvorum/v1/verify`, "POST", body)).status).toBe(status);
});

test("the identity returns the operator's last report with its age, unless that is too large", async () => {
  let nowMs = 0;
  const last = new LastOperatorReport({ monotonicMs: () => nowMs });
  const url = await serve({
    keepReport: (text) => last.replace(text),
    identity: () => ({ ...IDENTITY, operatorReport: last.current }),
  });
  const switchover = { status: "False", reason: "SwitchoverBlocked", message: "why" } as const;
  const report = { role: "Standby", hasHadData: true, switchover } as const;
  const unknown = { ...switchover, reason: "OfALaterRelease" } as never;
  expect(await sendOperatorReport(url, { ...report, failover: unknown }, peerRequest)).toEqual({ kind: "Accepted" });
  nowMs += 500;
  expect((await send(`${url}/kvorum/v1/report`, "POST", "x".repeat(70_000))).status).toBe(413);
  expect((await fetchIdentity(url)).identity.operatorReport).toEqual({ ...report, ageMs: 500 });
  await send(`${url}/kvorum/v1/report`, "POST", "{");
  expect((await fetchIdentity(url)).identity).toEqual(IDENTITY);
});

const HOLD = { podUid, etcdClusterId: "c1", sequence: 1, revision: 7 };

test.each([
  ["a signed hold", signedPermitBody(HOLD), true, 200],
  ["a hold with a wrong signature", signedPermitBody(HOLD), false, 403],
  ["a hold without a signature", JSON.stringify(HOLD), true, 400],
  ["a hold with a negative revision", signedPermitBody({ ...HOLD, revision: -1 }), true, 400],
  ["a signed permit", signedPermitBody({ ...permitJson(NEW_PERMIT), etcdClusterId: "c1" }), true, 400],
])("only a signed compaction hold reaches the member: %s", async (_, body, isSigned, status) => {
  const holdCompaction = vi.fn();
  const url = await serve({ isSigned: () => isSigned, holdCompaction });
  expect((await send(`${url}/kvorum/v1/compaction-hold`, "POST", body)).status).toBe(status);
  expect(holdCompaction.mock.calls).toEqual(status === 200 ? [[HOLD]] : []);
});
