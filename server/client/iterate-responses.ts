import type { ClientDuplexStream, ClientReadableStream, ServiceError } from "@grpc/grpc-js";
import { Code, RpcError } from "../lib/rpc/status.ts";

type StreamingCall<Response> = ClientReadableStream<Response> | ClientDuplexStream<unknown, Response>;

/**
 * Returns the iterator function for a gRPC stream that has just been opened. The iterator yields the responses, and
 * throws an RpcError if the stream fails. Leaving the loop cancels the call.
 */
export function iterateResponses<Response>(
  call: StreamingCall<Response>,
  onUnavailable: () => void = () => undefined,
): () => AsyncGenerator<Response> {
  // An error event without a listener would crash the process. One can come before the loop begins, or after it ends.
  let failure: Error | undefined;
  call.on("error", (error: Error) => (failure ??= error));
  return () => readResponses(call, () => failure, onUnavailable);
}

async function* readResponses<Response>(
  call: StreamingCall<Response>,
  earlierFailure: () => Error | undefined,
  onUnavailable: () => void,
): AsyncGenerator<Response> {
  try {
    for await (const response of call) yield response as Response;
    const failure = earlierFailure();
    if (failure) throw failure;
  } catch (error) {
    if (!isServiceError(error)) throw error;
    const failure = toRpcError(error);
    // A rejected request, or a cancellation by the caller, does not mean that the endpoint has failed.
    if (failure.code === Code.UNAVAILABLE) onUnavailable();
    throw failure;
  } finally {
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
