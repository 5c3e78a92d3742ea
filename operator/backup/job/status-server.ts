import { createServer, type IncomingMessage, type RequestListener, type Server } from "node:http";
import type { Socket } from "node:net";
import { POD_UID_HEADER } from "../../types/names.ts";

const MAX_REMOTE_CONNECTIONS = 16;
/** The addresses from which a port-forward arrives. */
const LOCAL_ADDRESSES: ReadonlySet<string | undefined> = new Set(["127.0.0.1", "::ffff:127.0.0.1", "::1"]);

/**
 * Creates the HTTP server on which the pod of a Job or an archiver reports to the operator. No NetworkPolicy covers
 * these pods, so the server answers only a port-forward, and a caller that names the pod's UID. Both take a permission
 * in Kubernetes. The kubelet gets `/livez`, which says nothing.
 */
export function createStatusServer(podUid: string | undefined, respond: RequestListener): Server {
  const remoteSockets = new Set<Socket>();
  const server = createServer((request, response) => {
    if (request.url === "/livez") return void response.end("{}");
    const knowsPod = !!podUid && request.headers[POD_UID_HEADER] === podUid;
    if (knowsPod || isLocal(request)) return respond(request, response);
    response.writeHead(403, { connection: "close" }).end("{}");
  });
  // The oldest connection gives way, so that idle callers cannot keep the operator out.
  return server.on("connection", (socket) => {
    if (isLocal({ socket })) return;
    remoteSockets.add(socket.once("close", () => remoteSockets.delete(socket)));
    const [oldest] = remoteSockets;
    if (remoteSockets.size > MAX_REMOTE_CONNECTIONS && oldest) remoteSockets.delete(oldest.destroy());
  });
}

/** Checks whether a request comes from inside the pod, as that of a port-forward does. */
export function isLocal({ socket }: Pick<IncomingMessage, "socket">): boolean {
  return LOCAL_ADDRESSES.has(socket.remoteAddress);
}
