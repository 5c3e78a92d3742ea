import type { Clock } from "../../lib/ports/clock.ts";
import type { LivePeers } from "./live-peers.ts";

/** How long a stream that the peer has opened proves that it is alive. A dead peer's stream can stay open for minutes. */
const MAX_ATTACH_AGE_MS = 5000;
/** Each member opens two streams to the other. */
const STREAMS_PER_LINK = 4;

/** Records what the streams between this member and one peer have shown since this process started. */
export class PeerLink {
  readonly #clock: Clock;
  readonly #openedStreams = new Set<string>();
  #attachedMs = Number.NEGATIVE_INFINITY;
  #sourceAddress: string | undefined;
  #livePeers: LivePeers | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether all streams in both directions have been opened. It stays true if the peer fails later. */
  get wasEstablished(): boolean {
    return this.#openedStreams.size === STREAMS_PER_LINK;
  }

  get isRecentlyAttached(): boolean {
    return this.#clock.monotonicMs() - this.#attachedMs < MAX_ATTACH_AGE_MS;
  }

  /** The address from which the peer opened its latest stream. */
  get sourceAddress(): string | undefined {
    return this.#sourceAddress;
  }

  /** The peers that the peer listed when it last accepted a stream. */
  get livePeers(): LivePeers | undefined {
    return this.#livePeers;
  }

  /** Records a stream that the peer has opened. */
  onAttached(kind: string, sourceAddress: string | undefined): void {
    this.#openedStreams.add(`attached ${kind}`);
    this.#attachedMs = this.#clock.monotonicMs();
    this.#sourceAddress = sourceAddress;
  }

  /** Records a stream that the peer has accepted. */
  onAccepted(kind: string, livePeers: LivePeers | undefined): void {
    this.#openedStreams.add(`accepted ${kind}`);
    this.#livePeers = livePeers;
  }
}
