import type { CallContext } from "./service.ts";

/** Returns a call's auth token. gRPC clients send the key `token`, and HTTP clients `authorization`. */
export function tokenOf(call: Pick<CallContext, "metadata">): string | undefined {
  return call.metadata("token") ?? call.metadata("authorization");
}
