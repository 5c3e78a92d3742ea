import type { IncomingMessage } from "node:http";
import type { Duplex } from "node:stream";
import type { Config } from "../config/config.ts";
import {
  accessControl,
  mayUpgrade,
  type AccessControlOptions,
  type HttpHandler,
} from "../../api/gateway/access-control.ts";
import { Gateway } from "../../api/gateway/gateway.ts";
import { httpHandler, type HttpSources } from "../../api/gateway/http-handler.ts";
import type { JsonCallOptions } from "../../api/gateway/json-exchange.ts";
import { withNormalizedTarget, withCleanPathRedirect } from "../../api/gateway/request-target.ts";
import type { Node } from "../../member/assembly/node.ts";
import type { PprofEndpoints } from "../../observability/profiles/pprof-endpoints.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import type { BoundMethod } from "../../lib/rpc/service.ts";

export interface ClientHttpOptions {
  readonly config: Config;
  readonly logger: Logger;
  readonly sources: HttpSources;
  readonly clientPort: Pick<HttpSources, "checkThreads">;
  readonly pprof?: PprofEndpoints | undefined;
}

/**
 * The HTTP handlers of the client port. Health checks and metrics are served from the start, and the JSON gateway while
 * a member is running.
 */
export class ClientHttp {
  /** Serves only health checks and metrics, for ports that do not authenticate clients. */
  readonly probes: HttpHandler;
  /** Serves only health checks, for a port that is open to all clients. */
  readonly health: HttpHandler;
  /** Serves all routes. */
  readonly all: HttpHandler;
  readonly #access: AccessControlOptions;
  readonly #isGatewayEnabled: boolean;
  #active: { readonly gateway: Gateway; readonly node: Node } | undefined;

  constructor({ config, logger, sources, pprof, clientPort: { checkThreads } }: ClientHttpOptions) {
    const { cors, hostWhitelist, enableGrpcGateway, clientTls } = config;
    this.#isGatewayEnabled = enableGrpcGateway;
    this.#access = {
      cors,
      hostWhitelist,
      refusesNamedCertificates: () =>
        enableGrpcGateway && clientTls.clientCertAuth && this.#active?.node.machine.auth.isEnabled === true,
      onRefusedHost: (host) => {
        logger.warn("rejecting HTTP request to prevent DNS rebinding attacks", { host });
      },
    };
    const { health, check, isStopping, checkPeerLinks, metrics } = sources;
    const checks = { health, check, isStopping, checkPeerLinks, checkThreads };
    // /debug/vars is left out, because it would expose the flags to clients that have presented no certificate.
    this.probes = withNormalizedTarget(withCleanPathRedirect(httpHandler({ ...checks, metrics })));
    this.health = withNormalizedTarget(withCleanPathRedirect(httpHandler(checks)));
    const nonGatewayHandler = httpHandler({ ...sources, checkThreads });
    const all = withCleanPathRedirect((request, response) => {
      const active = this.#active;
      const isGateway = active !== undefined && Gateway.handlesPath(request.url ?? "/");
      return isGateway ? active.gateway.handle(request, response) : nonGatewayHandler(request, response);
    });
    this.all = withNormalizedTarget(accessControl(this.#access, pprof?.before(all) ?? all));
  }

  /** Starts serving these methods through the JSON gateway, if it is enabled. */
  serveGateway(node: Node, methods: readonly BoundMethod[], options: JsonCallOptions): void {
    if (!this.#isGatewayEnabled) return;
    this.#active = { node, gateway: new Gateway(methods, options) };
  }

  stopGateway(): void {
    this.#active = undefined;
  }

  /**
   * Handles an HTTP upgrade request. Only WebSocket connections to the gateway are supported, and all others are
   * closed.
   */
  readonly upgrade = (request: IncomingMessage, socket: Duplex, head: Buffer): void => {
    if (this.#active && Gateway.handlesPath(request.url ?? "/") && mayUpgrade(this.#access, request)) {
      this.#active.gateway.upgrade(request, socket, head);
    } else socket.destroy();
  };
}
