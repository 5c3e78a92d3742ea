import type { Socket } from "node:net";
import { setImmediate as nextIteration } from "node:timers/promises";
import { setupShare } from "../../../lib/scheduling/connection-schedulers.ts";
import { HANDSHAKES } from "../../../lib/scheduling/limits.ts";
import { WorkQueue } from "../../../lib/scheduling/work-queue.ts";
import { eventLoop } from "../../../lib/timers/event-loop.ts";
import { hasInputEnded } from "./input-ended.ts";

/**
 * Spreads the TLS handshakes of one listener over event-loop iterations. A handshake that has started does not wait
 * behind those that have not, so that a crowd cannot make its client time out and waste the signature. The methods never
 * resolve for a connection that closes while it waits.
 */
export class HandshakeQueue {
  readonly #firstSteps = new WorkQueue(eventLoop, HANDSHAKES);
  readonly #laterSteps = new WorkQueue(eventLoop, HANDSHAKES);

  /** Resolves when a handshake may start. If `isHello`, closes the socket instead once its client has given up. */
  async firstStep(socket: Socket, isHello: boolean): Promise<void> {
    // The client may have given up while in the listen backlog. Node reads the end of the input in the next iteration.
    await nextIteration();
    const owner = {
      get isCancelled(): boolean {
        if (isHello && hasInputEnded(socket)) socket.destroy();
        return socket.destroyed;
      },
    };
    await this.#firstSteps.next(owner, socket.remoteAddress);
    recordStep();
  }

  /** Resolves when more input of a handshake may be processed. */
  async laterStep(socket: Socket): Promise<void> {
    const owner = {
      get isCancelled(): boolean {
        return socket.destroyed;
      },
    };
    await this.#laterSteps.next(owner, socket.remoteAddress);
    recordStep();
  }
}

/** Measures the step that is about to run. It runs in promise callbacks, and Node runs a tick after the last of them. */
function recordStep(): void {
  const startMs = performance.now();
  process.nextTick(() => setupShare.record(performance.now() - startMs));
}
