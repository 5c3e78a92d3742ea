import type { RequestHeaders } from "../http2/request-headers.ts";
import type { BoundMethod } from "../../lib/rpc/service.ts";
import { Code, type Status } from "../../lib/rpc/status.ts";
import { parseTimeoutMs } from "../../lib/rpc/timeout-header.ts";

const GRPC_CONTENT_TYPE = "application/grpc";
/**
 * The maximum number of characters of a header value that an error message quotes. With HPACK, one byte on the wire can
 * expand to thousands of characters.
 */
const MAX_QUOTED_LENGTH = 256;

/**
 * Checks whether a request is a gRPC call. A content type suffix such as `+proto` names a codec. The suffix is ignored,
 * because the server has only one codec.
 */
export function isGrpcRequest(headers: RequestHeaders): boolean {
  const type = headers.get("content-type") ?? "";
  return (
    type.startsWith(GRPC_CONTENT_TYPE) &&
    (type.length === GRPC_CONTENT_TYPE.length ||
      type[GRPC_CONTENT_TYPE.length] === "+" ||
      type[GRPC_CONTENT_TYPE.length] === ";")
  );
}

/**
 * The result of parsing a call's headers: either the requested method and timeout, or a refusal with grpc-go's error
 * message and HTTP status.
 */
export type CallRequest =
  | { readonly method: BoundMethod; readonly timeoutMs: number | undefined }
  | { readonly refusal: Status; readonly httpStatus: number };

/** The gRPC methods that a server offers, by path. */
export class CallTable {
  readonly #methods: ReadonlyMap<string, BoundMethod>;
  readonly #services: ReadonlySet<string>;

  constructor(methods: readonly BoundMethod[]) {
    this.#methods = new Map(methods.map((method) => [method.path, method]));
    this.#services = new Set(methods.map(({ service }) => service));
  }

  /** Whether there are no methods, which means that the port serves only plain HTTP. */
  get isEmpty(): boolean {
    return this.#methods.size === 0;
  }

  /**
   * Validates a call's headers and finds its method, as grpc-go does (internal/transport/http2_server.go,
   * `operateHeaders`).
   */
  parseRequest(headers: RequestHeaders): CallRequest {
    const verb = headers.get(":method") ?? "";
    if (verb !== "POST") {
      const message = `Received a HEADERS frame with :method ${JSON.stringify(verb.slice(0, MAX_QUOTED_LENGTH))} which should be POST`;
      return { refusal: { code: Code.INTERNAL, message }, httpStatus: 405 };
    }
    const timeout = headers.get("grpc-timeout");
    const timeoutMs = parseTimeoutMs(timeout);
    if (timeout !== undefined && timeoutMs === undefined) {
      const message = `malformed grpc-timeout: ${JSON.stringify(timeout.slice(0, MAX_QUOTED_LENGTH))}`;
      return { refusal: { code: Code.INTERNAL, message }, httpStatus: 400 };
    }
    const path = headers.get(":path") ?? "";
    const method = this.#methods.get(path);
    if (method) return { method, timeoutMs };
    return {
      refusal: {
        code: Code.UNIMPLEMENTED,
        message: unknownMethodText(path.slice(0, MAX_QUOTED_LENGTH), this.#services),
      },
      httpStatus: 200,
    };
  }
}

/** Returns grpc-go's error message for a path that matches no method. */
export function unknownMethodText(path: string, services: ReadonlySet<string>): string {
  const name = path.startsWith("/") ? path.slice(1) : path;
  const slashIndex = name.lastIndexOf("/");
  if (slashIndex < 0) return `malformed method name: ${JSON.stringify(path)}`;
  const service = name.slice(0, slashIndex);
  if (!services.has(service)) return `unknown service ${service}`;
  return `unknown method ${name.slice(slashIndex + 1)} for service ${service}`;
}
