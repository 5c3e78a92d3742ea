import { readFileSync } from "node:fs";
import { request as plaintextRequest, type IncomingMessage } from "node:http";
import { Agent, request as tlsRequest } from "node:https";
import { toJsonString } from "@bufbuild/protobuf";
import type { ServerFixture } from "./server-fixture.ts";
import type { Caller } from "./callers.ts";
import type { MethodRequest } from "./method-requests.ts";
import { REFUSED } from "./outcome-table.ts";

export interface HttpRequest {
  readonly url: string;
  readonly method?: string;
  readonly body?: string;
  /** Whether the first line of the response determines the outcome. Further lines may never arrive. */
  readonly isStream?: boolean;
}

/** A caller's HTTP/1.1 connections to one server. */
export class HttpConnection {
  readonly #caller: Caller;
  readonly #server: ServerFixture;
  readonly #agent: Agent;

  constructor(caller: Caller, server: ServerFixture) {
    this.#caller = caller;
    this.#server = server;
    const { certificate } = caller;
    this.#agent = new Agent({
      keepAlive: true,
      ca: readFileSync(server.caFile),
      ...(certificate && { cert: readFileSync(certificate.certFile), key: readFileSync(certificate.keyFile) }),
    });
  }

  /**
   * Sends a request to the JSON gateway and returns its outcome as a short text, such as "ok" or an error code and
   * message.
   */
  async sendToGateway(route: string, { method, make }: MethodRequest): Promise<string> {
    const body = toJsonString(method.input, await make(this.#server), { useProtoFieldName: true });
    const isStream = method.methodKind !== "unary";
    return this.send({ url: `${this.#server.clientUrl}${route}`, method: "POST", body, isStream });
  }

  send({ url, method = "GET", body = "", isStream = false }: HttpRequest): Promise<string> {
    const token = this.#caller.token?.(this.#server);
    const headers = {
      ...(token !== undefined && { authorization: token }),
      ...(!this.#caller.omitsAcceptHeader && { accept: "*/*" }),
    };
    return new Promise((resolve) => {
      const onResponse = (response: IncomingMessage): void => {
        let text = "";
        const finish = (): void => resolve(describeOutcome(response.statusCode ?? 0, text));
        response.setEncoding("utf8");
        response.on("data", (chunk: string) => {
          text += chunk;
          if (!isStream || !text.includes("\n")) return;
          finish();
          response.destroy();
        });
        response.on("end", finish);
        response.on("error", () => undefined);
      };
      const request = url.startsWith("https:")
        ? tlsRequest(url, { method, headers, agent: this.#agent }, onResponse)
        : plaintextRequest(url, { method, headers, agent: false }, onResponse);
      request.on("error", () => resolve(REFUSED));
      request.end(body);
    });
  }

  close(): void {
    this.#agent.destroy();
  }
}

interface GatewayResponse {
  readonly code?: number;
  readonly message?: string;
  readonly error?: { readonly code: number; readonly message: string };
  readonly result?: { readonly canceled?: boolean; readonly cancel_reason?: string };
}

/** Describes a response. If the gateway forwarded a gRPC status, the text has the same format as for a gRPC call. */
function describeOutcome(status: number, text: string): string {
  const { code, message, error, result } = parseBody(text);
  if (error) return `${String(error.code)} ${error.message}`;
  if (code !== undefined && message !== undefined) return `${String(code)} ${message}`;
  if (result?.canceled === true) return `canceled: ${result.cancel_reason ?? ""}`;
  if (status !== 200) return `HTTP ${String(status)} ${text.split("\n")[0] ?? ""}`;
  return text === "" ? "nothing" : "ok";
}

function parseBody(text: string): GatewayResponse {
  try {
    return JSON.parse(text) as GatewayResponse;
  } catch {
    return {};
  }
}
