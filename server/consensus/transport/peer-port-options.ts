import type { Socket } from "node:net";
import type { Clock } from "../../lib/ports/clock.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import type { PeerHandlers } from "../../lib/ports/peer-handlers.ts";
import type { PeerNetwork } from "./peer-network.ts";

/** The dependencies of the handlers on the peer port. */
export interface PeerPortOptions {
  readonly handlers: PeerHandlers;
  readonly network: PeerNetwork;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called when a known member has sent Raft traffic over this connection. */
  readonly onMemberConnection: (connection: Socket) => void;
}
