import { MessageChannel, Worker } from "node:worker_threads";
import { must } from "../base/assert.ts";
import { ExplainedError } from "../base/explained-error.ts";
import type { Config } from "../config/config.ts";
import { nodeClock } from "../host/node-clock.ts";
import type { SpareRoom } from "../host/spare-room.ts";
import type { Log, LogStart } from "../ports/log.ts";
import type { Logger } from "../ports/logger.ts";
import type { LogParts } from "../node/node-options.ts";
import type { ScrapableMetrics } from "../observability/prometheus-metrics.ts";
import { DistantLog } from "../threads/distant-log.ts";
import { Link } from "../threads/link.ts";
import { buffersOf, packEntries } from "../threads/packed.ts";
import { SharedBoard } from "../threads/shared-board.ts";
import type { Failure } from "./fatal.ts";
import type { LogHome, OpenLog, PeerSettings } from "./log-home.ts";
import type { PeerTlsSettings } from "./peer-tls.ts";
import { portChannel } from "./port-channel.ts";
import type { SmallAnswer } from "./small-http.ts";
import type { ProcessCalls, ThreadCalls, ThreadSetup } from "./thread-calls.ts";

/** The same module is TypeScript in the repository and JavaScript when built. */
const WORKER_FILE = new URL(
  import.meta.url.endsWith(".ts") ? "./log-thread-worker.ts" : "./log-thread-worker.js",
  import.meta.url,
);

/** What passes through the log is short-lived, and there is little of it at a time. */
const YOUNG_MB = 12;

export interface LogThreadOptions {
  readonly config: Config;
  readonly tls: PeerTlsSettings;
  readonly logger: Logger;
  readonly metrics: ScrapableMetrics;
  readonly onBug: () => void;
  readonly onFatal: (error: unknown) => void;
  /** Ends the process for a failure of the thread. */
  readonly end: (failure: Failure) => void;
}

/**
 * The log in a thread of its own, with raft, its disk and its peers: heartbeats, votes and syncs wait for nobody's request. The
 * thread says by a message why it ends, and the process ends with it.
 */
export class LogThread implements LogHome {
  readonly #options: LogThreadOptions;
  readonly #link: Link<ProcessCalls, ThreadCalls>;
  #spare: Pick<SpareRoom, "release"> | undefined;
  #answer: SmallAnswer | undefined;

  constructor(options: LogThreadOptions) {
    this.#options = options;
    const { config, tls, metrics, onFatal, end } = options;
    const { port1, port2 } = new MessageChannel();
    const { listenPeerUrls, unsafeNoFsync, logLevel } = config;
    const workerData: ThreadSetup = {
      tls,
      config: { listenPeerUrls, unsafeNoFsync, logLevel },
      port: port2,
      clockZeroMs: nodeClock.monotonicMs() - Number(process.hrtime.bigint()) / 1e6,
    };
    const resourceLimits = { maxYoungGenerationSizeMb: YOUNG_MB };
    const worker = new Worker(WORKER_FILE, { workerData, resourceLimits, transferList: [port2] });
    worker.on("message", end);
    worker.on("error", onFatal);
    worker.on("exit", () => {
      onFatal(new Error("the log's thread has ended"));
    });
    this.#link = new Link<ProcessCalls, ThreadCalls>(portChannel(port1), nodeClock, this.#calls(), onFatal);
    metrics.include(() => this.#link.ask("metrics"));
  }

  async listen(): Promise<void> {
    try {
      await this.#link.ask("listen");
    } catch (error) {
      throw new ExplainedError((error as Error).message, { cause: error });
    }
  }

  callers(): Promise<readonly string[]> {
    return this.#link.ask("callers");
  }

  serve(answer: SmallAnswer): void {
    this.#answer = answer;
    this.#link.tell("serve", []);
  }

  async prepare(settings: PeerSettings, spare: Pick<SpareRoom, "release">): Promise<OpenLog> {
    this.#spare = spare;
    return (start, parts) => this.#open(start, parts, settings);
  }

  stop(): void {
    this.#link.tell("stop", []);
  }

  #open(start: LogStart, { wal, tallies, client }: LogParts, settings: PeerSettings): Log {
    const { onFatal: onFailure } = this.#options;
    const { port1, port2 } = new MessageChannel();
    const board = new SharedBoard();
    const { hardState } = start.recovered;
    board.write({ leader: 0n, term: hardState.term, commit: hardState.commit });
    const { entries, ...recovered } = start.recovered;
    wal.handOver().then((handover) => {
      const packed = packEntries(entries);
      const log = { start: { ...start, recovered }, entries: packed, wal: handover, settings, port: port2 };
      const shared = { board: board.memory, tallies: tallies.memory };
      this.#link.tell("open", [{ ...log, ...shared }], [port2, ...buffersOf(packed)]);
    }, onFailure);
    return new DistantLog({ board, client, onFailure, channel: portChannel(port1), clock: nodeClock });
  }

  #calls(): ProcessCalls {
    const { logger, onBug } = this.#options;
    return {
      log: (level, message, fields) => {
        logger[level](message, fields);
      },
      releaseSpare: async () => (await this.#spare?.release()) ?? false,
      answer: (request) => must(this.#answer, "it was told to ask")(request),
      bug: onBug,
    };
  }
}
