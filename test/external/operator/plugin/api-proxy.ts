import { once } from "node:events";
import { readFileSync } from "node:fs";
import {
  createServer as createHttpServer,
  request,
  type IncomingMessage,
  type RequestListener,
  type Server,
} from "node:http";
import { createServer } from "node:https";
import { connect, type AddressInfo } from "node:net";
import type { TLSSocket } from "node:tls";
import type { CertificateFiles } from "#/test/support/tls/certificates.ts";
import { atEnd } from "#/test/support/harness/lifetime.ts";

const VERSION = { groupVersion: "kvorum.io/v1alpha1", version: "v1alpha1" };
const CLUSTERS = { name: "etcdclusters", kind: "EtcdCluster", namespaced: true, verbs: ["get"] };
const PODS = { name: "pods", kind: "Pod", namespaced: true, verbs: ["get"] };
/** The discovery documents that kubectl reads before it can get an EtcdCluster or a pod. */
const DISCOVERY = new Map<string, object>([
  ["/version", { major: "1" }],
  ["/api", { kind: "APIVersions", versions: ["v1"] }],
  ["/api/v1", { kind: "APIResourceList", groupVersion: "v1", resources: [PODS] }],
  ["/apis", { kind: "APIGroupList", groups: [{ name: "kvorum.io", versions: [VERSION], preferredVersion: VERSION }] }],
  ["/apis/kvorum.io/v1alpha1", { kind: "APIResourceList", groupVersion: VERSION.groupVersion, resources: [CLUSTERS] }],
]);

/** Returns the identity that an API server would see for a request. */
export function identityOf({ headers, socket }: IncomingMessage): string {
  const certificate = (socket as TLSSocket).authorized && (socket as TLSSocket).getPeerCertificate().subject.CN;
  const parts = [certificate, headers.authorization, headers["impersonate-user"], headers["impersonate-group"]];
  return parts.filter(Boolean).join(" ") || "anonymous";
}

/**
 * Starts a reverse proxy that adds TLS and the discovery documents to a fake API server. It serves the API both at the
 * root and under the path prefix /behind, and calls `onRequest` for each request. Returns a TLS port and a plaintext
 * port.
 */
export async function startApiProxy(
  target: string,
  { certFile, keyFile }: CertificateFiles,
  caFile: string,
  onRequest: (incoming: IncomingMessage) => void,
): Promise<{ readonly port: number; readonly plainPort: number }> {
  const [cert, key, ca] = [certFile, keyFile, caFile].map((file) => readFileSync(file));
  const serve: RequestListener = (incoming, response) => {
    onRequest(incoming);
    const { url = "", method, headers } = incoming;
    const path = url.replace(/^\/behind/, "");
    const discoveryDocument = DISCOVERY.get(path.split("?")[0] ?? "");
    if (discoveryDocument)
      return void response.setHeader("Content-Type", "application/json").end(JSON.stringify(discoveryDocument));
    const forwarded = request(target + path, { method, headers }, (upstreamResponse) => {
      upstreamResponse.pipe(response.writeHead(upstreamResponse.statusCode ?? 500, upstreamResponse.headers));
    });
    incoming.pipe(forwarded.on("error", () => response.destroy()));
  };
  const secure = createServer({ cert, key, ca, requestCert: true, rejectUnauthorized: false }, serve);
  return { port: await listen(secure), plainPort: await listen(createHttpServer(serve)) };
}

/**
 * Starts an HTTP proxy that tunnels every CONNECT to one local port, regardless of the requested host. Returns the
 * proxy's port.
 */
export function startHttpProxy(port: number): Promise<number> {
  const server = createHttpServer().on("connect", (_request, socket) => {
    const upstream = connect(port, "127.0.0.1", () => socket.write("HTTP/1.1 200 OK\r\n\r\n"));
    socket.on("error", () => upstream.destroy()).pipe(upstream);
    upstream.on("error", () => socket.destroy()).pipe(socket);
  });
  return listen(server);
}

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  atEnd(() => void server.close());
  return (server.address() as AddressInfo).port;
}
