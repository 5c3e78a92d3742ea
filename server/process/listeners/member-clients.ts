import type { ActivityRecorder } from "../../api/activity/activity-recorder.ts";
import { SocketAccounts } from "../../api/grpc/listener/socket-accounts.ts";
import { nodeClock } from "../../lib/system/node-clock.ts";
import { clientLimits } from "../../lib/memory/client-limits.ts";
import { ClientMemory, SHARE_NAMES } from "../../lib/memory/client-memory.ts";
import { TOO_LARGE_REMEDY } from "../../lib/memory/response-limit.ts";
import type { Node } from "../../member/assembly/node.ts";
import type { LogFields, Logger } from "../../lib/ports/logger.ts";
import type { Metrics } from "../../lib/ports/metrics.ts";

/** Refused clients retry, so not every refusal is logged. */
const WARNING_INTERVAL_MS = 10_000;

/** The memory of a member's clients, on all its client ports, and the warnings and metrics about it. */
export class MemberClients {
  readonly accounts: SocketAccounts;
  readonly #logger: Logger;
  readonly #nextWarningMs = new Map<string, number>();
  #node: Node | undefined;
  #recorder: ActivityRecorder | undefined;
  #refusals = 0;
  #evictions = 0;

  constructor(memoryBytes: number, logger: Logger) {
    this.#logger = logger;
    const divide = (standingBytes: number) => clientLimits(memoryBytes, this.#indexBytes, standingBytes);
    const memory: ClientMemory = new ClientMemory(divide, nodeClock, {
      onEviction: ({ link, standingBytes, inputBytes, responses }, reason) => {
        this.#evictions++;
        const fields = {
          "remote-host": link.host,
          reason,
          "held-bytes": standingBytes + inputBytes + responses.reservedBytes,
        };
        logger.warn("client memory limit exceeded; closed a connection", fields);
      },
      onBacklog: (account) => this.#recorder?.onBacklog(account),
      onSpare: (bytes) => this.#node?.machine.mvcc.limitCache(bytes),
      onRefusal: (host) => {
        this.#refusals++;
        const fields = { "remote-host": host, "limit-bytes": Math.floor(memory.limits.connectionBytes) };
        this.#warn("too many client connections; refusing new ones. To allow more, raise the memory limit", fields);
      },
      onTooLarge: (remote, neededBytes) => {
        const sizes = { "needed-bytes": neededBytes, "limit-bytes": Math.floor(memory.limits.maxResponseBytes) };
        const fields = { remote, ...sizes, remedy: TOO_LARGE_REMEDY };
        this.#warn("refused a response that is too large for this member's memory", fields);
      },
    });
    this.accounts = new SocketAccounts(memory);
  }

  /** From now on, the clients get only what this node's key index leaves, and the recorder learns of those that do not read. */
  shareWith(node: Node, recorder: ActivityRecorder): void {
    this.#recorder = recorder;
    this.#node = node;
  }

  registerMetrics(metrics: Metrics): void {
    const { memory } = this.accounts;
    metrics.counterFunc(
      "kvorum_client_connections_refused_total",
      "The total number of client connections that were refused for lack of memory.",
      () => this.#refusals,
    );
    metrics.counterFunc(
      "kvorum_client_connections_evicted_total",
      "The total number of client connections that were closed to free their memory.",
      () => this.#evictions,
    );
    metrics.gaugeFunc(
      "kvorum_client_memory_waiting_calls",
      "The number of calls that wait for each share of the memory.",
      () => SHARE_NAMES.map((share) => ({ labels: { share }, value: memory[share].claims.size })),
    );
  }

  /** An incoming snapshot's index counts as large as the member's own from the start, so that clients make room in time. */
  get #indexBytes(): number {
    const ownBytes = this.#node?.machine.indexMemory.usedBytes ?? 0;
    const incoming = this.#node?.state.installer.incomingMachine;
    return ownBytes + (incoming ? Math.max(ownBytes, incoming.indexMemory.usedBytes) : 0);
  }

  #warn(message: string, fields: LogFields): void {
    const nowMs = nodeClock.monotonicMs();
    if (nowMs < (this.#nextWarningMs.get(message) ?? -Infinity)) return;
    this.#nextWarningMs.set(message, nowMs + WARNING_INTERVAL_MS);
    this.#logger.warn(message, fields);
  }
}
