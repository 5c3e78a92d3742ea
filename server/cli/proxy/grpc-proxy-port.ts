import type { Socket } from "node:net";
import { messageOf } from "../../lib/base/message-of.ts";
import { computeMaxConnections } from "../../process/config/features/max-connections.ts";
import { parseServerUrl, isTlsUrl, splitHostPort } from "../../process/config/values/server-url.ts";
import { ConnectionLimiter } from "../../api/grpc/listener/connection-limiter.ts";
import type { GrpcServer } from "../../api/grpc/grpc-server.ts";
import type { HttpResponder } from "../../api/grpc/http1/guarded-requests.ts";
import { httpServers } from "../../api/grpc/http1/http-servers.ts";
import { listenTarget } from "../../api/grpc/listener/listen-target.ts";
import type { ListenerTls } from "../../api/grpc/listener/connection-setup.ts";
import { SharedListener } from "../../api/grpc/listener/shared-listener.ts";
import { openFilesMax } from "../../lib/system/process-limits.ts";
import type { ClientGuard } from "../../lib/ports/client-guard.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import { ProxyStartupError } from "../proxy-main.ts";

/** The gRPC and HTTP handlers that serve a port's connections. */
export interface ProxyPortServices {
  /** The gRPC server, or undefined if the port serves only HTTP. */
  readonly grpc: GrpcServer | undefined;
  readonly http: HttpResponder;
}

/** A bound port. Its connections wait until `serve` is called. */
export interface ProxyPort {
  serve(services: ProxyPortServices): void;
  /** Stops accepting connections and closes the open ones. */
  close(): void;
}

/** The logger of a port, and the guard that catches and reports bugs in the handling of a connection. */
interface PortDependencies {
  readonly logger: Logger;
  readonly guard: ClientGuard;
}

/** Binds `host:port` for clients. */
export function bindClientPort(
  address: string,
  tls: ListenerTls | undefined,
  dependencies: PortDependencies,
): Promise<ProxyPort> {
  const target = splitHostPort(address);
  if (!target) throw new ProxyStartupError(`listen tcp: address ${address}: missing port in address`);
  return bind(listenTarget(target), address, tls, dependencies);
}

/** Binds a URL that serves only health and metrics. */
export function bindMetricsPort(
  text: string,
  tls: ListenerTls | undefined,
  dependencies: PortDependencies,
): Promise<ProxyPort> {
  const url = parseServerUrl(text);
  if (!url.ok) throw new ProxyStartupError(`cannot parse ${JSON.stringify(text)}: ${url.reason}`);
  const isSecure = isTlsUrl(url.value);
  if (isSecure && !tls) {
    throw new ProxyStartupError(`cannot listen on TLS for ${text}: KeyFile and CertFile are not presented`);
  }
  return bind(listenTarget(url.value), text, isSecure ? tls : undefined, dependencies);
}

async function bind(
  target: ReturnType<typeof listenTarget>,
  name: string,
  tls: ListenerTls | undefined,
  { logger, guard }: PortDependencies,
): Promise<ProxyPort> {
  const started = Promise.withResolvers<(socket: Socket, protocol: "http1" | "http2") => void>();
  const dispatch = (socket: Socket, protocol: "http1" | "http2"): void => {
    void started.promise.then((serve) => serve(socket, protocol));
  };
  // Use half of the connection limit, because each client connection may need a second connection, to the cluster.
  const limiter = new ConnectionLimiter(Math.floor(computeMaxConnections(openFilesMax()).clientConnections / 2), () => {
    logger.warn("too many client connections; refusing new ones", { limit: limiter.max });
  });
  const listener = new SharedListener(
    {
      guard,
      limiter,
      http1: (socket) => dispatch(socket, "http1"),
      http2: (socket) => dispatch(socket, "http2"),
      onRejected: (error, remote) => {
        logger.warn("rejected connection on client endpoint", { "remote-addr": remote, error: error.message });
      },
    },
    tls,
  );
  try {
    await listener.listen(target);
  } catch (error) {
    throw new ProxyStartupError(`listen tcp ${name}: ${messageOf(error)}`);
  }
  return {
    serve({ grpc, http }) {
      const { http1 } = httpServers(guard, http);
      started.resolve((socket, protocol) => {
        if (protocol === "http1") http1.emit("connection", socket);
        else if (grpc) grpc.serve(socket);
        else socket.destroy();
      });
    },
    close() {
      listener.stopAccepting();
      listener.destroyConnections();
    },
  };
}
