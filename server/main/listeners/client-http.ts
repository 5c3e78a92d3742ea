import type { IncomingMessage } from "node:http";
import type { Duplex } from "node:stream";
import type { Config } from "../../config/config.ts";
import {
  accessControl,
  mayUpgrade,
  type AccessControlOptions,
  type HttpHandler,
} from "../../gateway/access-control.ts";
import { Gateway } from "../../gateway/gateway.ts";
import { httpHandler, type HttpSources } from "../../gateway/http-handler.ts";
import type { JsonCallOptions } from "../../gateway/json-exchange.ts";
import { readingTargets, redirectingToClean } from "../../gateway/request-target.ts";
import type { Node } from "../../node/node.ts";
import type { Logger } from "../../ports/logger.ts";
import type { BoundMethod } from "../../rpc/service.ts";

export interface ClientHttpOptions {
  readonly config: Config;
  readonly logger: Logger;
  readonly sources: HttpSources;
}

/**
 * The HTTP handlers of the client port. Health checks and metrics are served from the start, and the JSON gateway while
 * a member is running.
 */
export class ClientHttp {
  /** Answers health and metrics alone, on ports that ask nobody who he is. */
  readonly probes: HttpHandler;
  /** Answers health alone, on a port that everybody may reach. */
  readonly health: HttpHandler;
  /** Answers all of it. */
  readonly all: HttpHandler;
  readonly #access: AccessControlOptions;
  readonly #isGatewayWanted: boolean;
  #served: { readonly gateway: Gateway; readonly node: Node } | undefined;

  constructor({ config, logger, sources }: ClientHttpOptions) {
    const { cors, hostWhitelist, enableGrpcGateway, clientTls } = config;
    this.#isGatewayWanted = enableGrpcGateway;
    this.#access = {
      cors,
      hostWhitelist,
      refusesNamedCertificates: () =>
        enableGrpcGateway && clientTls.clientCertAuth && this.#served?.node.machine.auth.isEnabled === true,
      onRefusedHost: (host) => {
        logger.warn("rejecting HTTP request to prevent DNS rebinding attacks", { host });
      },
    };
    const { health, check, metrics } = sources;
    // The flags in /debug/vars are nobody's business who has shown no certificate.
    this.probes = readingTargets(redirectingToClean(httpHandler({ health, check, metrics })));
    this.health = readingTargets(redirectingToClean(httpHandler({ health, check })));
    const pages = httpHandler(sources);
    const all = redirectingToClean((request, response) => {
      const served = this.#served;
      const isGateway = served !== undefined && Gateway.owns(request.url ?? "/");
      return isGateway ? served.gateway.answer(request, response) : pages(request, response);
    });
    this.all = readingTargets(accessControl(this.#access, all));
  }

  /** From now on the gateway calls these methods. */
  serveGateway(node: Node, methods: readonly BoundMethod[], options: JsonCallOptions): void {
    if (!this.#isGatewayWanted) return;
    this.#served = { node, gateway: new Gateway(methods, options) };
  }

  stopGateway(): void {
    this.#served = undefined;
  }

  /** A connection wants to become something else: a WebSocket to the gateway, or nothing that is known here. */
  readonly upgrade = (request: IncomingMessage, socket: Duplex, head: Buffer): void => {
    if (this.#served && Gateway.owns(request.url ?? "/") && mayUpgrade(this.#access, request)) {
      this.#served.gateway.upgrade(request, socket, head);
    } else socket.destroy();
  };
}
