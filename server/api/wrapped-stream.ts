import type { ResponseConsumer } from "../memory/response-consumer.ts";
import type { CallAudit } from "../rpc/call-audit.ts";
import type { CallOrigin, StreamCall } from "../rpc/service.ts";

/** A base class for stream wrappers. It forwards everything that a subclass does not override to the wrapped stream. */
export abstract class WrappedStream implements StreamCall<unknown, unknown> {
  abstract readonly requests: AsyncIterable<unknown>;
  readonly #call: StreamCall<unknown, unknown>;

  constructor(call: StreamCall<unknown, unknown>) {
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

  onCancelled(run: () => void): void {
    this.#call.onCancelled(run);
  }

  metadata(key: string): string | undefined {
    return this.#call.metadata(key);
  }

  peerCommonName(): string | undefined {
    return this.#call.peerCommonName();
  }

  send(message: unknown): boolean {
    return this.#call.send(message);
  }

  drained(): Promise<void> {
    return this.#call.drained();
  }
}
