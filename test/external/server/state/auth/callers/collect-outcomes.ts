import { GATEWAY_ROUTES } from "#/server/api/gateway/gateway-routes.ts";
import { pathOf } from "#/test/external/server/api/bad-input/bad-call.ts";
import type { OutcomeTable } from "./outcome-table.ts";
import type { ServerFixture } from "./server-fixture.ts";
import type { Caller } from "./callers.ts";
import { GrpcConnection } from "./grpc-connection.ts";
import { HttpConnection } from "./http-connection.ts";
import { METHOD_REQUESTS, type MethodRequest } from "./method-requests.ts";

/** The HTTP endpoints of the client port. The probe endpoints are also served on the metrics ports. */
const CLIENT_HTTP_REQUESTS = "health livez readyz metrics version debug/vars v3/kv/range"
  .split(" ")
  .map((endpoint) => `GET /${endpoint}`);

/** All endpoints that members call on each other, with the HTTP method that they use. */
const PEER_HTTP_REQUESTS = [
  "POST /raft",
  "GET /raft/probing",
  "POST /raft/snapshot",
  "GET /raft/stream/message/1",
  "GET /raft/stream/msgapp/1",
  "GET /members",
  "POST /members/promote/1",
  "GET /members/hashkv",
  "POST /leases",
  "POST /leases/internal",
  "GET /version",
  "GET /downgrade/enabled",
  "GET /kvorum/entries/1",
  "GET /kvorum/records/2_0",
  "POST /kvorum/renewals",
  "GET /",
] as const;

/** Calls every method over gRPC as each caller. */
export async function collectGrpcOutcomes(server: ServerFixture, callers: readonly Caller[]): Promise<OutcomeTable> {
  const connections = callers.map((caller) => new GrpcConnection(caller, server));
  const rows = [];
  for (const request of METHOD_REQUESTS) {
    const outcomes = await sendOnEachConnection(server, request, connections, (connection) => connection.send(request));
    rows.push({ request: `${pathOf(request.method)} ${request.label}`.trimEnd(), outcomes });
  }
  for (const connection of connections) connection.close();
  return { title: "gRPC, client port", callers: callers.map(({ name }) => name), rows };
}

/** Calls every method of the JSON gateway as each caller. */
export async function collectGatewayOutcomes(server: ServerFixture, callers: readonly Caller[]): Promise<OutcomeTable> {
  const connections = callers.map((caller) => new HttpConnection(caller, server));
  const routes = new Map([...GATEWAY_ROUTES].map(([route, path]) => [path, route]));
  const rows = [];
  for (const request of METHOD_REQUESTS) {
    const route = routes.get(pathOf(request.method));
    if (route === undefined) continue;
    const outcomes = await sendOnEachConnection(server, request, connections, (connection) =>
      connection.sendToGateway(route, request),
    );
    rows.push({ request: `POST ${route} ${request.label}`.trimEnd(), outcomes });
  }
  for (const connection of connections) connection.close();
  return { title: "JSON, client port", callers: callers.map(({ name }) => name), rows };
}

async function sendOnEachConnection<C>(
  server: ServerFixture,
  { isSequential, cleanUp }: MethodRequest,
  connections: readonly C[],
  send: (connection: C) => Promise<string>,
): Promise<readonly string[]> {
  let outcomes: string[] = [];
  if (isSequential) for (const connection of connections) outcomes.push(await send(connection));
  else outcomes = await Promise.all(connections.map(send));
  await cleanUp?.(server);
  return outcomes;
}

/**
 * Calls the plain HTTP endpoints of the client port and the peer port as each caller, and those of the metrics port
 * without credentials.
 */
export async function collectHttpOutcomes(
  server: ServerFixture,
  callers: readonly Caller[],
): Promise<readonly OutcomeTable[]> {
  const { clientUrl, metricsUrl, peerUrl } = server;
  return [
    await collectUrlOutcomes("HTTP, client port", clientUrl, CLIENT_HTTP_REQUESTS, server, callers),
    await collectUrlOutcomes("HTTP, metrics port", metricsUrl, CLIENT_HTTP_REQUESTS, server, [{ name: "anybody" }]),
    await collectUrlOutcomes("HTTP, peer port", peerUrl, PEER_HTTP_REQUESTS, server, callers),
  ];
}

async function collectUrlOutcomes(
  title: string,
  url: string,
  requests: readonly string[],
  server: ServerFixture,
  callers: readonly Caller[],
): Promise<OutcomeTable> {
  const connections = callers.map((caller) => new HttpConnection(caller, server));
  const rows = [];
  for (const request of requests) {
    const [method = "", path = ""] = request.split(" ");
    const httpRequest = { url: `${url}${path}`, method, body: method === "POST" ? "no message" : "" };
    rows.push({ request, outcomes: await Promise.all(connections.map((connection) => connection.send(httpRequest))) });
  }
  for (const connection of connections) connection.close();
  return { title, callers: callers.map(({ name }) => name), rows };
}
