import { DomainError } from "../../lib/base/domain-error.ts";
import type { Clock } from "../../lib/ports/clock.ts";
import type { StreamCall } from "../../lib/rpc/service.ts";

/** How long a client may stall while it reads a streamed response. Such a response pins an old state of the store. */
const MAX_STALL_SECONDS = 30;

/**
 * Waits until the client reads more. Throws deadline-exceeded if it reads nothing for `MAX_STALL_SECONDS`. The seconds
 * are counted one by one, so that a pause of this process does not count against the client.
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
