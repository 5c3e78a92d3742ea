import { equalBytes } from "../../lib/base/bytes.ts";
import { Flag, FrameType } from "./frame.ts";
import type { Output } from "./output.ts";

/** The payload of the pings with which grpc-go measures the bandwidth. It sets no timeout for their ACKs. */
export const BANDWIDTH_PING_DATA = Uint8Array.of(2, 4, 16, 16, 9, 14, 7, 7);
/**
 * How many seconds the ACK of such a ping may wait for other output. A lease of 10 s is renewed every 3 to 4 s, and with
 * kubeadm's flags an idle watch gets a progress notification every 5 to 6 s.
 */
export const MAX_HELD_ACK_TICKS = 8;

/**
 * Acknowledges a connection's pings, with as few writes as possible. grpc-go measures the bandwidth with a ping whenever
 * it receives data and has no ping outstanding. A prompt ACK therefore causes a ping, and another write, for nearly every
 * response. One ACK can be delayed for a short time. If it answers such a ping, it is then held for the next write.
 */
export class PingAcks {
  readonly #output: Output;
  /** The payload of the ping that has no ACK yet. */
  #pending: Uint8Array | undefined;
  /** The number of ticks for which its ACK has been held, or undefined during the short delay. */
  #heldTicks: number | undefined;

  constructor(output: Output) {
    this.#output = output;
  }

  get isDelayed(): boolean {
    return this.#pending !== undefined && this.#heldTicks === undefined;
  }

  get isHeld(): boolean {
    return this.#heldTicks !== undefined;
  }

  /** Acknowledges a ping, after any earlier one. */
  add(data: Uint8Array, mayDelay: boolean): void {
    const isDelayed = mayDelay && !this.isDelayed;
    this.release();
    if (isDelayed) this.#pending = data.slice();
    else this.#output.frame(FrameType.PING, Flag.ACK, 0, data);
  }

  endDelay(): void {
    if (this.#pending && equalBytes(this.#pending, BANDWIDTH_PING_DATA)) this.#heldTicks ??= 0;
    else this.release();
  }

  /** Adds a held ACK to the output, if there is other output. */
  beforeWrite(): void {
    if (this.isHeld && this.#output.length > 0) this.release();
  }

  tick(): void {
    if (this.#heldTicks !== undefined && ++this.#heldTicks >= MAX_HELD_ACK_TICKS) this.release();
  }

  release(): void {
    if (this.#pending) this.#output.frame(FrameType.PING, Flag.ACK, 0, this.#pending);
    this.drop();
  }

  drop(): void {
    this.#pending = undefined;
    this.#heldTicks = undefined;
  }
}
