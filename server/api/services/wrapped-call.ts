import type { Redirection } from "../../lib/base/redirection.ts";
import type { ResponseConsumer } from "../../lib/memory/response-consumer.ts";
import type { CallAudit } from "../../lib/rpc/call-audit.ts";
import type { CallOrigin, CallContext, CallLogin } from "../../lib/rpc/service.ts";

/** A base class for wrappers of a call's context. It forwards everything that a subclass does not override. */
export abstract class WrappedCall implements CallContext {
  readonly #call: CallContext;

  constructor(call: CallContext) {
    this.#call = call;
  }

  get isCancelled(): boolean {
    return this.#call.isCancelled;
  }

  get consumer(): ResponseConsumer | undefined {
    return this.#call.consumer;
  }

  get origin(): CallOrigin | undefined {
    return this.#call.origin;
  }

  get audit(): CallAudit | undefined {
    return this.#call.audit;
  }

  get redirection(): Redirection | undefined {
    return this.#call.redirection;
  }

  get login(): CallLogin | undefined {
    return this.#call.login;
  }

  onCancelled(run: () => void): void {
    this.#call.onCancelled(run);
  }

  metadata(key: string): string | undefined {
    return this.#call.metadata(key);
  }

  peerCommonName(): string | undefined {
    return this.#call.peerCommonName();
  }
}
