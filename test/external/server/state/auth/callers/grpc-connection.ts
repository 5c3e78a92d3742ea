import { readFileSync } from "node:fs";
import { fromBinary, toBinary, type DescMethod } from "@bufbuild/protobuf";
import { Client, credentials, Metadata } from "@grpc/grpc-js";
import { Watch } from "#/server/lib/proto/gen/rpc_pb.js";
import { Code } from "#/server/lib/rpc/status.ts";
import { rawExchange, type RawResult } from "#/test/support/clients/raw-exchange.ts";
import { pathOf } from "#/test/external/server/api/bad-input/bad-call.ts";
import { REFUSED } from "./outcome-table.ts";
import type { ServerFixture } from "./server-fixture.ts";
import type { Caller } from "./callers.ts";
import type { MethodRequest } from "./method-requests.ts";

/** A caller's gRPC connection to one server. */
export class GrpcConnection {
  readonly #caller: Caller;
  readonly #server: ServerFixture;
  readonly #client: Client;

  constructor(caller: Caller, server: ServerFixture) {
    this.#caller = caller;
    this.#server = server;
    const { certificate } = caller;
    const tls = credentials.createSsl(
      readFileSync(server.caFile),
      certificate ? readFileSync(certificate.keyFile) : null,
      certificate ? readFileSync(certificate.certFile) : null,
    );
    this.#client = new Client(new URL(server.clientUrl).host, tls, {
      "grpc.ssl_target_name_override": "localhost",
      "grpc.use_local_subchannel_pool": 1,
      "grpc.enable_retries": 0,
    });
  }

  /**
   * Sends a request and returns its outcome as a short text, such as "ok" or an error code and message. For a stream,
   * the first response determines the outcome.
   */
  async send({ method, make }: MethodRequest): Promise<string> {
    const requests = [toBinary(method.input, await make(this.#server))];
    const metadata = new Metadata();
    const token = this.#caller.token?.(this.#server);
    if (token !== undefined) metadata.set("token", token);
    const isEnded = method.methodKind !== "bidi_streaming";
    const call = { path: pathOf(method), requests, isEnded, ...(method.methodKind !== "unary" && { responses: 1 }) };
    return describeOutcome(method, await rawExchange(this.#client, call, metadata));
  }

  close(): void {
    this.#client.close();
  }
}

function describeOutcome(method: DescMethod, { code, details, messages: [first] }: RawResult): string {
  if (code > 0) {
    const isFromServer = code !== Code.UNAVAILABLE || details.startsWith("etcdserver");
    return isFromServer ? `${String(code)} ${details}` : REFUSED;
  }
  if (!first) return "nothing";
  if (method !== Watch.method.watch) return "ok";
  const { canceled, cancelReason } = fromBinary(Watch.method.watch.output, first);
  return canceled ? `canceled: ${cancelReason}` : "ok";
}
