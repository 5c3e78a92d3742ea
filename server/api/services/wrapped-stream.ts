import type { MovePreparation, StreamCall } from "../../lib/rpc/service.ts";
import { WrappedCall } from "./wrapped-call.ts";

/** A base class for stream wrappers. It forwards everything that a subclass does not override to the wrapped stream. */
export abstract class WrappedStream extends WrappedCall implements StreamCall<unknown, unknown> {
  abstract readonly requests: AsyncIterable<unknown>;
  readonly #call: StreamCall<unknown, unknown>;

  constructor(call: StreamCall<unknown, unknown>) {
    super(call);
    this.#call = call;
  }

  send(message: unknown): boolean {
    return this.#call.send(message);
  }

  drained(): Promise<void> {
    return this.#call.drained();
  }

  beforeMove(prepare: MovePreparation): void {
    this.#call.beforeMove?.(prepare);
  }
}
