import { MessageChannel } from "node:worker_threads";
import { must } from "../base/assert.ts";
import { ExplainedError } from "../base/explained-error.ts";
import type { Config } from "../config/config.ts";
import { nodeClock } from "../host/node-clock.ts";
import type { ReservedSpace } from "../host/disk/reserved-space.ts";
import type { Log, LogStart } from "../ports/log.ts";
import type { LogParts } from "../node/node-options.ts";
import type { ScrapableMetrics } from "../observability/prometheus-metrics.ts";
import { DistantLog } from "../threads/distant-log.ts";
import { Link } from "../threads/link.ts";
import { buffersOf, packEntries } from "../threads/packed.ts";
import { SharedBoard } from "../threads/shared-board.ts";
import type { LogHome, OpenLog, PeerSettings } from "./log-home.ts";
import { startThread, type ThreadOwner } from "./member-thread.ts";
import type { PeerTlsSettings } from "./listeners/peer-tls.ts";
import { portChannel } from "./port-channel.ts";
import type { SmallAnswer } from "./pod/small-http.ts";
import type { ProcessCalls, ThreadCalls, ThreadSetup } from "./thread-calls.ts";

export interface LogThreadOptions extends ThreadOwner {
  readonly config: Config;
  readonly tls: PeerTlsSettings;
  readonly metrics: ScrapableMetrics;
}

/** The log in a thread of its own, with raft, its disk and its peers: heartbeats, votes and syncs wait for nobody's request. */
export class LogThread implements LogHome {
  readonly #options: LogThreadOptions;
  readonly #link: Link<ProcessCalls, ThreadCalls>;
  #spare: Pick<ReservedSpace, "release"> | undefined;
  #answer: SmallAnswer | undefined;

  constructor(options: LogThreadOptions) {
    this.#options = options;
    const { config, tls, metrics, onFatal } = options;
    const { port1, port2 } = new MessageChannel();
    const { listenPeerUrls, unsafeNoFsync, logLevel } = config;
    const workerData: ThreadSetup = {
      tls,
      config: { listenPeerUrls, unsafeNoFsync, logLevel },
      port: port2,
      clockZeroMs: nodeClock.monotonicMs() - Number(process.hrtime.bigint()) / 1e6,
    };
    startThread("log", workerData, options);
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

  async prepare(settings: PeerSettings, spare: Pick<ReservedSpace, "release">): Promise<OpenLog> {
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
    return {
      releaseSpare: async () => this.#spare?.release(),
      answer: (request) => must(this.#answer, "it was told to ask")(request),
    };
  }
}
