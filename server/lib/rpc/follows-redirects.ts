import { REDIRECT_MARK } from "./redirect-mark.ts";
import type { CallContext } from "./service.ts";

/** Checks whether the call comes from etcd's Go client, which is the only one that sends this header. */
export function isFromGoClient(call: CallContext): boolean {
  return call.metadata("client-api-version") !== undefined;
}

/** Checks whether the call's client is known to try another member when this one refuses. Other clients might fail. */
export function followsRedirects(call: CallContext): boolean {
  return isFromGoClient(call) || call.metadata(REDIRECT_MARK) === "true";
}
