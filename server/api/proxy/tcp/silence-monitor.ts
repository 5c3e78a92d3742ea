import type { Clock, Timer } from "../../../lib/ports/clock.ts";
import { addressOf, type Remote } from "./remote-picker.ts";

/** The time between two rounds. A round sends one probe to each remote. */
export const PROBE_INTERVAL_MS = 250;
/** The time after its probes at which a round is judged. A later answer counts for a later round. */
export const ANSWER_WAIT_MS = 50;

/** How a machine has answered an attempt to connect. Both answers prove that it is alive. */
export type Answer = "accepted" | "refused";

/** Why a remote answers no probe: its accept queue is full, or its machine is gone. */
export type Silence = "busy" | "dead";

/** The probes of one remote. */
export interface Probe {
  /** Whether the machine has kept an earlier connection alive. Its kernel does that even if the accept queue is full. */
  readonly hasLiveConnection: boolean;
  send(): void;
  close(): void;
}

/** The dependencies of a monitor, and the receivers of its findings. */
export interface SilenceMonitorOptions {
  readonly timeoutMs: number;
  readonly clock: Clock;
  /** Returns the remotes to probe. It is called for each round, and may list one several times. */
  readonly remotes: () => readonly Remote[];
  readonly createProbe: (remote: Remote, onAnswer: (answer: Answer) => void) => Probe;
  readonly onAnswer: (remote: Remote, answer: Answer) => void;
  /** Called when a remote becomes busy or dead. */
  readonly onSilence: (remote: Remote, silence: Silence) => void;
}

interface Monitored {
  readonly remote: Remote;
  readonly probe: Probe;
  hasAnswered: boolean;
  /** The rounds since the last answer in which another remote has answered. */
  missedRounds: number;
  lastDataMs: number;
  silence: Silence | undefined;
}

/**
 * Decides which members' machines are dead. Such a machine has answered no probe for the timeout, has sent no data in
 * that time, and has let its idle connections time out.
 *
 * The silence is measured in rounds in which another remote has answered. It therefore does not grow while the
 * gateway's own link is down or its process is paused, and a sole remote is never dead.
 */
export class SilenceMonitor {
  readonly #options: SilenceMonitorOptions;
  readonly #monitored = new Map<string, Monitored>();
  readonly #rounds: Timer;

  constructor(options: SilenceMonitorOptions) {
    this.#options = options;
    this.#rounds = options.clock.every(PROBE_INTERVAL_MS, () => this.#runRound());
  }

  /** Records that a client's connection has received data from the remote with this address. */
  recordData(address: string): void {
    const monitored = this.#monitored.get(address);
    if (monitored) monitored.lastDataMs = this.#options.clock.monotonicMs();
  }

  close(): void {
    this.#rounds.cancel();
    this.#monitorOnly([]);
  }

  #runRound(): void {
    this.#monitorOnly(this.#options.remotes());
    for (const { probe } of this.#monitored.values()) probe.send();
    this.#options.clock.after(ANSWER_WAIT_MS, () => this.#judgeRound());
  }

  #monitorOnly(remotes: readonly Remote[]): void {
    const desired = new Map(remotes.map((remote) => [addressOf(remote), remote]));
    for (const [address, { probe }] of this.#monitored) {
      if (desired.has(address)) continue;
      probe.close();
      this.#monitored.delete(address);
    }
    for (const [address, remote] of desired)
      if (!this.#monitored.has(address)) this.#monitored.set(address, this.#monitor(remote));
  }

  #monitor(remote: Remote): Monitored {
    const probe = this.#options.createProbe(remote, (answer) => {
      monitored.hasAnswered = true;
      monitored.missedRounds = 0;
      monitored.silence = undefined;
      this.#options.onAnswer(remote, answer);
    });
    const monitored: Monitored = {
      remote,
      probe,
      hasAnswered: false,
      missedRounds: 0,
      lastDataMs: -Infinity,
      silence: undefined,
    };
    return monitored;
  }

  #judgeRound(): void {
    const all = [...this.#monitored.values()];
    const missing = all.filter(({ hasAnswered }) => !hasAnswered);
    for (const monitored of all) monitored.hasAnswered = false;
    if (missing.length === all.length) return;
    for (const monitored of missing) {
      monitored.missedRounds++;
      const silence = this.#silenceOf(monitored);
      if (silence === undefined || silence === monitored.silence) continue;
      monitored.silence = silence;
      this.#options.onSilence(monitored.remote, silence);
    }
  }

  #silenceOf({ missedRounds, lastDataMs, probe }: Monitored): Silence | undefined {
    const { timeoutMs, clock } = this.#options;
    // The silence is certain only from the first lost probe to the last.
    if ((missedRounds - 1) * PROBE_INTERVAL_MS < timeoutMs) return undefined;
    return probe.hasLiveConnection || clock.monotonicMs() - lastDataMs < timeoutMs ? "busy" : "dead";
  }
}
