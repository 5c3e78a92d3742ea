import { SocketAccounts } from "../grpc/listener/socket-accounts.ts";
import { nodeClock } from "../host/node-clock.ts";
import { ClientMemory } from "../memory/client-memory.ts";
import { memoryLimits } from "../memory/limits.ts";
import type { Logger } from "../ports/logger.ts";

/** Refused clients retry, so not every refusal is logged. */
const REFUSAL_WARNING_INTERVAL_MS = 10_000;

/**
 * Creates the accounts that track how much memory each client connection uses. All client ports of a member share them.
 * The limits depend on the member's memory, and a warning is logged when a connection is refused or closed to enforce them.
 */
export function clientAccounts(memoryBytes: number, logger: Logger): SocketAccounts {
  const limits = memoryLimits(memoryBytes);
  let nextWarningMs = -Infinity;
  const memory = new ClientMemory(limits, nodeClock, {
    onEviction({ link, ledger }, reason) {
      const fields = { "remote-host": link.host, reason, "held-bytes": ledger.chargedBytes };
      logger.warn("client memory limit exceeded; closed a connection", fields);
    },
    onRefusal(host) {
      if (nodeClock.monotonicMs() < nextWarningMs) return;
      nextWarningMs = nodeClock.monotonicMs() + REFUSAL_WARNING_INTERVAL_MS;
      const fields = { "remote-host": host, "limit-bytes": Math.floor(limits.connectionBudgetBytes) };
      logger.warn("too many client connections; refusing new ones. To allow more, raise the memory limit", fields);
    },
  });
  return new SocketAccounts(memory);
}
