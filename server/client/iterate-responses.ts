import type { ClientDuplexStream, ClientReadableStream, ServiceError } from "@grpc/grpc-js";
import { Code, RpcError } from "../rpc/status.ts";

/**
 * Yields the responses of a gRPC stream, and throws an RpcError if the stream fails. Leaving the loop cancels the call.
 */
export async function* iterateResponses<Response>(
  call: ClientReadableStream<Response> | ClientDuplexStream<unknown, Response>,
  onUnavailable: () => void = () => undefined,
): AsyncGenerator<Response> {
  try {
    for await (const response of call) yield response as Response;
  } catch (error) {
    if (!isServiceError(error)) throw error;
    const failure = toRpcError(error);
    // A rejected request, or a cancellation by the caller, does not mean that the endpoint has failed.
    if (failure.code === Code.UNAVAILABLE) onUnavailable();
    throw failure;
  } finally {
    // Leaving the loop destroys the stream, which then emits an error for its own cancellation. Ignore that error.
    call.on("error", () => undefined);
    call.cancel();
  }
}

/** Converts a grpc-js error to an RpcError. */
export function toRpcError(error: ServiceError): RpcError {
  return new RpcError(error.code, error.details, { cause: error });
}

function isServiceError(error: unknown): error is ServiceError {
  return error instanceof Error && "code" in error && "details" in error;
}
