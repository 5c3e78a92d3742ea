import type { BoundMethod } from "../../../lib/rpc/service.ts";
import { redirectStream } from "./redirect-stream.ts";
import { redirectUnary } from "./redirect-unary.ts";
import { Redirector, type RedirectSource } from "./redirector.ts";

/** Makes a member that cannot serve send its clients to the other members. */
export function redirectCalls(node: RedirectSource, methods: readonly BoundMethod[]): readonly BoundMethod[] {
  const redirector = new Redirector(node);
  return methods.map((method) =>
    method.kind === "unary" ? redirectUnary(redirector, method) : redirectStream(redirector, method),
  );
}
