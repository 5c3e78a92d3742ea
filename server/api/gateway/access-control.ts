import type { IncomingMessage, ServerResponse } from "node:http";
import { isSecure, tlsPeerOf } from "../../lib/rpc/tls-peer.ts";

export interface AccessControlOptions {
  /** The origins that browsers may call from. An empty list or `*` allows all origins. */
  readonly cors: readonly string[];
  /** The host names that requests without TLS may address. An empty list or `*` allows all hosts. */
  readonly hostWhitelist: readonly string[];
  /**
   * Whether the gateway must refuse a client certificate that has a common name. The common name identifies a user, and
   * the gateway would ignore that identity.
   */
  readonly refusesNamedCertificates: () => boolean;
  readonly onRefusedHost: (host: string) => void;
}

const CORS_HEADERS = {
  "Access-Control-Allow-Methods": "POST, GET, OPTIONS, PUT, DELETE",
  "Access-Control-Allow-Headers": "accept, content-type, authorization",
} as const;

/** Handles an HTTP request. A rejected promise is treated as a bug. */
export type HttpHandler = (request: IncomingMessage, response: ServerResponse) => Promise<void>;

/**
 * Wraps a handler with the host and origin checks for every HTTP request on the client port. It also maps the gateway's
 * legacy `/v3beta/` prefix to `/v3/`.
 */
export function accessControl(options: AccessControlOptions, next: HttpHandler): HttpHandler {
  return async (request, response) => {
    request.url = request.url?.replace(/^\/v3beta\//, "/v3/");
    const refusal = checkAccess(options, request);
    if (refusal) {
      response.writeHead(refusal.status, TEXT_HEADERS);
      response.end(refusal.text);
      return;
    }
    const origin = allowedOrigin(options.cors, request.headers.origin);
    if (origin !== undefined) {
      for (const [name, value] of Object.entries(CORS_HEADERS)) response.setHeader(name, value);
      response.setHeader("Access-Control-Allow-Origin", origin);
    }
    if (request.method === "OPTIONS") {
      response.writeHead(200, { "Content-Length": 0 });
      response.end();
      return;
    }
    await next(request, response);
  };
}

/**
 * Checks whether a connection may be upgraded to a WebSocket: it must use TLS or address an allowed host. Browsers
 * allow WebSocket requests from pages of any origin.
 */
export function mayUpgrade({ hostWhitelist }: AccessControlOptions, request: IncomingMessage): boolean {
  return isSecure(request.socket) || isAllowed(hostWhitelist, hostOf(request));
}

const TEXT_HEADERS = { "Content-Type": "text/plain; charset=utf-8", "X-Content-Type-Options": "nosniff" } as const;

function checkAccess(options: AccessControlOptions, request: IncomingMessage) {
  const { socket } = request;
  if (isSecure(socket)) {
    const isGateway = request.url?.startsWith("/v3/") === true;
    const isRefused = isGateway && options.refusesNamedCertificates() && Boolean(tlsPeerOf(socket)?.commonName);
    const text = "CommonName of client sending a request against gateway will be ignored and not used as expected\n";
    return isRefused ? { status: 400, text } : undefined;
  }
  const host = hostOf(request);
  if (isAllowed(options.hostWhitelist, host)) return undefined;
  options.onRefusedHost(host);
  return { status: 421, text: hostNotAllowedMessage(host) };
}

function isAllowed(list: readonly string[], name: string): boolean {
  return list.length === 0 || list.includes("*") || list.includes(name);
}

function allowedOrigin(cors: readonly string[], origin: string | undefined): string | undefined {
  if (isAllowed(cors, "*")) return "*";
  return origin !== undefined && cors.includes(origin) ? origin : undefined;
}

/** Returns the Host header without the port. */
function hostOf({ headers }: IncomingMessage): string {
  const host = headers.host ?? "";
  return /^\[(.*)\](?::\d+)?$/.exec(host)?.[1] ?? host.replace(/:\d*$/, "");
}

function hostNotAllowedMessage(host: string): string {
  return (
    `The Host header ${JSON.stringify(host)} is not allowed. The server rejects unknown host names to prevent DNS ` +
    `rebinding (CVE-2018-5702). Use TLS, or allow the name with --host-whitelist ${JSON.stringify(host)}\n`
  );
}
