import type { IncomingMessage, ServerResponse } from "node:http";
import { describe, expect, test } from "vitest";
import { accessControl, type AccessControlOptions } from "#/server/api/gateway/access-control.ts";

const ALLOW_ALL: AccessControlOptions = {
  cors: ["*"],
  hostWhitelist: ["*"],
  refusesNamedCertificates: () => false,
  onRefusedHost: () => {},
};

interface Outcome {
  readonly status: number | undefined;
  readonly headers: Record<string, unknown>;
  /** The path that the next handler received, if the request was forwarded. */
  readonly forwardedPath: string | undefined;
}

function sendRequest(options: Partial<AccessControlOptions>, request: Partial<IncomingMessage>): Outcome {
  const headers: Record<string, unknown> = {};
  let status: number | undefined;
  let forwardedPath: string | undefined;
  const response = {
    setHeader: (name: string, value: unknown) => (headers[name] = value),
    writeHead: (code: number) => (status = code),
    end: () => undefined,
  } as unknown as ServerResponse;
  const incoming = { method: "POST", url: "/v3/kv/range", headers: {}, socket: {}, ...request } as IncomingMessage;
  const next = async ({ url }: IncomingMessage): Promise<void> => void (forwardedPath = url);
  void accessControl({ ...ALLOW_ALL, ...options }, next)(incoming, response);
  return { status, headers, forwardedPath };
}

describe("plain HTTP on the client port", () => {
  test.each<[readonly string[], string | undefined, string | undefined]>([
    [["*"], "http://a", "*"],
    [[], "http://a", "*"],
    [["http://a", "http://b"], "http://b", "http://b"],
    [["http://a"], "http://b", undefined],
    [["http://a"], undefined, undefined],
  ])("with --cors %j, origin %j gets Access-Control-Allow-Origin %j", (cors, origin, allowed) => {
    const { headers, forwardedPath } = sendRequest({ cors }, { headers: { origin } });
    expect(headers["Access-Control-Allow-Origin"]).toBe(allowed);
    expect(forwardedPath).toBe("/v3/kv/range");
  });

  test.each<[readonly string[], string, boolean]>([
    [["*"], "anything:2379", true],
    [["good", "10.0.0.1", "::1"], "good:2379", true],
    [["good", "10.0.0.1", "::1"], "good", true],
    [["good", "10.0.0.1", "::1"], "[::1]:2379", true],
    [["good"], "bad:2379", false],
    [["good"], "", false],
  ])("with --host-whitelist %j, a request for host %j is allowed: %j", (hostWhitelist, host, isAllowed) => {
    const refused: string[] = [];
    const { status, forwardedPath } = sendRequest(
      { hostWhitelist, onRefusedHost: (name) => refused.push(name) },
      { headers: { host } },
    );
    expect([status, forwardedPath !== undefined, refused.length]).toEqual(
      isAllowed ? [undefined, true, 0] : [421, false, 1],
    );
  });

  test("responds to a CORS preflight request without forwarding it", () => {
    expect(sendRequest({}, { method: "OPTIONS" })).toMatchObject({ status: 200, forwardedPath: undefined });
  });

  test("rewrites /v3beta paths to /v3", () => {
    expect(sendRequest({}, { url: "/v3beta/kv/put" }).forwardedPath).toBe("/v3/kv/put");
  });
});
