import { SocketAccounts } from "../grpc/socket-accounts.ts";
import { machineMemoryBytes } from "../host/machine-memory.ts";
import type { Logger } from "../ports/logger.ts";
import { ClientMemory, type ClientMemoryLimits } from "../rpc/client-memory.ts";

/** Answers may take this part of the machine's memory before further ones wait, */
const ROOM_SHARE = 1 / 16;
/** and no more than so much. */
const MAX_ROOM_BYTES = 256 * 1024 * 1024;
/** Everything together may take so many times that, or `ROOM_SHARE` of a large machine: it may have millions of watchers. */
const ROOMS_IN_ALL = 4;

/** The accounts of all client ports of a member, with limits that suit its machine. */
export function clientAccounts(logger: Logger): SocketAccounts {
  const memory = new ClientMemory(limitsFor(machineMemoryBytes()), ({ link, totals }, reason) => {
    const fields = { "remote-host": link.host, reason, "held-bytes": totals.heldBytes };
    logger.warn("clients hold too much memory; closed a connection", fields);
  });
  return new SocketAccounts(memory);
}

function limitsFor(memoryBytes: number): ClientMemoryLimits {
  const roomBytes = Math.min(MAX_ROOM_BYTES, memoryBytes * ROOM_SHARE);
  return { roomBytes, maxBytes: Math.max(ROOMS_IN_ALL * roomBytes, memoryBytes * ROOM_SHARE) };
}
