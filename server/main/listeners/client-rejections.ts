import type { Protocols } from "../../grpc/shared-listener.ts";
import type { Logger } from "../../ports/logger.ts";

/** Logs a client that was turned away, in etcd's words. */
export function logRejection(logger: Logger): Protocols["onRejected"] {
  return (error, remote) => {
    logger.warn("rejected connection on client endpoint", { "remote-addr": remote, error: error.message });
  };
}
