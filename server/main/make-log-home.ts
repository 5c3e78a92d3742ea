import type { Config } from "../config/config.ts";
import { memberClock } from "../host/node-clock.ts";
import type { ProcessGuard } from "../host/process-guard.ts";
import type { ScrapableMetrics } from "../observability/prometheus-metrics.ts";
import type { Logger } from "../ports/logger.ts";
import type { LogHome } from "./log-home.ts";
import { PeerServer } from "./listeners/peer-server.ts";
import { LogThread } from "./log-thread.ts";
import type { PeerTlsSettings } from "./listeners/peer-tls.ts";

export interface LogHomeOptions {
  readonly config: Config;
  readonly tls: PeerTlsSettings;
  readonly logger: Logger;
  readonly guard: ProcessGuard;
  readonly metrics: ScrapableMetrics;
  readonly onFatal: (error: unknown) => void;
}

/** The log's place as configured: with the replicated state, or in a thread of its own. */
export function makeLogHome(options: LogHomeOptions): LogHome {
  return options.config.featureGates.ConsensusThread
    ? new LogThread(options)
    : new PeerServer({ ...options, clock: memberClock });
}
