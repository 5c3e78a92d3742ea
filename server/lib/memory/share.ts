import type { CallUsage } from "../base/call-usage.ts";
import { FairQueue, type Origin } from "../base/fair-queue.ts";
import { fitsThreshold } from "../base/fits-threshold.ts";
import type { Clock } from "../ports/clock.ts";
import { SMALL_BYTES } from "./client-limits.ts";
import type { ClientLink, IncomingRequest, OutgoingStream } from "./transport.ts";

/** The limits on the waiters that resume in one event-loop iteration. The one that crosses the second still resumes. */
const MAX_ADMITTED_CLAIMS = 256;
const MAX_ADMITTED_BYTES = 16 * 1024 * 1024;
/** The most that one host can reserve. Bytes beyond it are events that many streams share, or unreserved output. */
const MAX_HOST_FRACTION = 4 / 5;
/** A connection with this much unsent output is limited by its client, so more memory would not help it. */
const MAX_BACKLOG_BYTES = 4 * SMALL_BYTES;

/** What the connections of one host hold in a share, and how much of that counts against other hosts. */
export class HostHolding {
  bytes = 0;
  countedBytes = 0;
}

/** What one connection holds in a share. */
export class Holding {
  /** The sum of its reservations, apart from the overdraft. */
  reservedBytes = 0;
  /** The same, or its unsent output if that is more. */
  bytes = 0;
  readonly share: Share;
  readonly host: HostHolding;

  constructor(share: Share, host: HostHolding) {
    this.share = share;
    this.host = host;
  }
}

export interface HoldingConnection {
  readonly link: ClientLink;
  readonly unsentBytes: number;
  /** Called when the reservations in a holding have changed. */
  recount(holding: Holding): void;
}

export interface HoldingCall {
  readonly connection: HoldingConnection;
  readonly isClosed: boolean;
  readonly chargedBytes: number;
  readonly input: IncomingRequest | undefined;
  readonly output: OutgoingStream | undefined;
  readonly usage?: CallUsage | undefined;
}

/** The side of a `Reservation` that a share uses. */
export interface Holder {
  readonly call: HoldingCall;
  readonly bytes: number;
  fits(bytes: number): boolean;
  grant(): void;
  set(bytes: number): void;
  leaveOverdraft(): void;
}

/** A reservation's wish to grow. Each connection has one lane for its preferred claims, and one for the others. */
export interface Claim extends Origin {
  readonly reservation: Holder;
  readonly bytes: number;
  readonly onGranted: () => void;
}

/**
 * One part of the memory for clients. Work reserves bytes here before it allocates them, and waits while they do not
 * fit. Hosts take turns, and so do the connections of a host.
 *
 * A connection can fill half of the share, and a host two thirds. Preferred claims may fill two thirds and four fifths.
 *
 * One reservation at a time may grow outside the share. This overdraft serves a claim that is too large for the share,
 * and keeps reservations that grow in steps from deadlocking. It moves into the share once it fits and others wait.
 */
export class Share {
  capacityBytes = Infinity;
  usedBytes = 0;
  overdraft: Holder | undefined;
  /** The output that no reservation covers. It may be the end of a huge response, which keeps all of that in memory. */
  unreservedBytes = 0;
  /** The waiting claims, in order of arrival. */
  readonly claims = new Set<Claim>();
  /** Called when the overdraft has a new size. */
  readonly onOverdraft: () => void;
  readonly #queue = new FairQueue<Claim>();
  readonly #clock: Pick<Clock, "nextIteration">;
  #isAdmitScheduled = false;

  constructor(clock: Pick<Clock, "nextIteration">, onOverdraft = (): void => undefined) {
    this.onOverdraft = onOverdraft;
    this.#clock = clock;
  }

  get isContended(): boolean {
    return this.claims.size > 0;
  }

  /** The memory that the share and its overdraft take from the rest of the traffic. */
  get heldBytes(): number {
    return Math.min(this.usedBytes, this.capacityBytes) + this.outsideBytes;
  }

  /** The overdraft, and the unreserved output that takes its place. */
  get outsideBytes(): number {
    return (this.overdraft?.bytes ?? 0) + Math.max(0, this.unreservedBytes - this.capacityBytes);
  }

  get #maxHostBytes(): number {
    return Math.floor(this.capacityBytes * MAX_HOST_FRACTION);
  }

  resize(capacityBytes: number): void {
    if (capacityBytes > this.capacityBytes) this.scheduleAdmit();
    this.capacityBytes = capacityBytes;
  }

  /** Sets what a connection holds. */
  count(holding: Holding, bytes: number): void {
    const { host } = holding;
    if (bytes < holding.bytes) this.scheduleAdmit();
    host.bytes += bytes - holding.bytes;
    holding.bytes = bytes;
    const countedBytes = Math.min(host.bytes, this.#maxHostBytes);
    this.usedBytes += countedBytes - host.countedBytes;
    host.countedBytes = countedBytes;
  }

  fits({ bytes: connectionBytes, host }: Holding, bytes: number, isPreferred: boolean): boolean {
    if (host.bytes + bytes > this.#maxHostBytes) return false;
    const ownBytes = (connectionBytes + host.bytes) / (isPreferred ? 4 : 2);
    return fitsThreshold(this.capacityBytes - this.usedBytes, ownBytes, bytes);
  }

  mayOverdraw({ call, bytes: heldBytes }: Holder, bytes: number): boolean {
    if (this.overdraft || this.unreservedBytes > this.capacityBytes) return false;
    const quarter = this.capacityBytes / 4;
    // Work that has begun must be able to finish beside a stream that its client has paused.
    return call.connection.unsentBytes < Math.max(MAX_BACKLOG_BYTES, heldBytes > 0 ? quarter : 0) || bytes > quarter;
  }

  /** Checks whether a claim waits in this lane. */
  isWaiting(host: string, lane: object): boolean {
    return this.isContended && this.#queue.firstOf(host, lane) !== undefined;
  }

  enqueue(claim: Claim): void {
    this.claims.add(claim);
    this.#queue.add(claim);
    this.scheduleAdmit();
  }

  dequeue(claim: Claim): void {
    this.claims.delete(claim);
    this.#queue.delete(claim);
    this.scheduleAdmit();
  }

  /** Grants the newest claim out of turn, if it fits. */
  admitNewest(): void {
    const newest = [...this.claims].at(-1);
    if (newest?.reservation.fits(newest.bytes)) newest.reservation.grant();
  }

  scheduleAdmit(): void {
    if (this.#isAdmitScheduled || !this.isContended) return;
    this.#isAdmitScheduled = true;
    this.#clock.nextIteration(this.#admit);
  }

  readonly #admit = (): void => {
    this.overdraft?.leaveOverdraft();
    for (let count = 0, total = 0; count < MAX_ADMITTED_CLAIMS && total < MAX_ADMITTED_BYTES; count++) {
      const next = this.#queue.take(
        ({ reservation, bytes }) => reservation.fits(bytes) || this.mayOverdraw(reservation, bytes),
      );
      if (!next) return void (this.#isAdmitScheduled = false);
      total += next.bytes;
      next.reservation.grant();
    }
    this.#isAdmitScheduled = false;
    this.scheduleAdmit();
  };
}
