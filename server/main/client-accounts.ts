import { SocketAccounts } from "../grpc/socket-accounts.ts";
import { nodeClock } from "../host/node-clock.ts";
import { ClientMemory } from "../memory/client-memory.ts";
import { memoryLimits } from "../memory/limits.ts";
import type { Logger } from "../ports/logger.ts";

/**
 * Creates the accounts that track how much memory each client connection uses. All client ports of a member share them.
 * The limits depend on the member's memory, and a warning is logged when a connection is closed to enforce them.
 */
export function clientAccounts(memoryBytes: number, logger: Logger): SocketAccounts {
  const memory = new ClientMemory(memoryLimits(memoryBytes), nodeClock, ({ link, ledger }, reason) => {
    const fields = { "remote-host": link.host, reason, "held-bytes": ledger.chargedBytes };
    logger.warn("client memory limit exceeded; closed a connection", fields);
  });
  return new SocketAccounts(memory);
}
