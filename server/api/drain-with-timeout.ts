import { DomainError } from "../base/domain-error.ts";
import type { Clock } from "../ports/clock.ts";
import type { StreamCall } from "../rpc/service.ts";

/** How long a client may take nothing of an answer for which the store is held as it was. */
const MAX_STALL_SECONDS = 30;

/**
 * Waits until the client takes more. One that takes nothing for `MAX_STALL_SECONDS` is ended; they are counted one by one,
 * so that a time in which this process did not run is not held against it. Fault: deadline-exceeded.
 */
export async function drainWithTimeout(call: Pick<StreamCall<never, never>, "drained">, clock: Clock): Promise<void> {
  const stalled = Promise.withResolvers<never>();
  let seconds = 0;
  const timer = clock.every(1000, () => {
    if (++seconds >= MAX_STALL_SECONDS) stalled.reject(new DomainError("deadline-exceeded"));
  });
  try {
    await Promise.race([call.drained(), stalled.promise]);
  } finally {
    timer.cancel();
  }
}
