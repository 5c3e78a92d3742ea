import { assert, must } from "../base/assert.ts";
import { SMALL_BYTES } from "./client-limits.ts";
import type { Claim, Holder, Holding, HoldingCall, Share } from "./share.ts";

/** The bytes that one call has in one share. It has at most one waiting claim. A closed call holds nothing. */
export class Reservation implements Holder {
  bytes = 0;
  readonly call: HoldingCall;
  readonly #holding: Holding;
  readonly #share: Share;
  #claim: Claim | undefined;

  constructor(call: HoldingCall, holding: Holding) {
    this.call = call;
    this.#holding = holding;
    this.#share = holding.share;
  }

  get isWaiting(): boolean {
    return this.#claim !== undefined;
  }

  /** Checks whether the share has room for more bytes, regardless of whose turn it is. */
  fits(bytes: number): boolean {
    return this.#share.fits(this.#holding, bytes, this.#isPreferred(bytes));
  }

  /** Checks whether bytes fit, and no earlier claim of this connection waits for them. */
  hasRoom(bytes: number): boolean {
    return !this.#share.isWaiting(this.call.connection.link.host, this.#laneOf(bytes)) && this.fits(bytes);
  }

  /** Adds bytes, unless they would have to wait. */
  tryGrow(bytes: number): boolean {
    const share = this.#share;
    const mayGrow = share.overdraft === this || this.hasRoom(bytes);
    if (!mayGrow && (share.isContended || !share.mayOverdraw(this, bytes))) return false;
    this.#add(bytes);
    return true;
  }

  /** Adds bytes, and returns a promise if they must wait. It also resolves when the call finishes. */
  grow(bytes: number): Promise<void> | undefined {
    return this.tryGrow(bytes) ? undefined : new Promise((resolve) => this.wait(bytes, resolve));
  }

  /** Queues a claim. Calls `onGranted` once the bytes are added, or the call has finished. */
  wait(bytes: number, onGranted: () => void): void {
    assert(!this.#claim, "a reservation has one claim at a time");
    if (this.call.isClosed) return onGranted();
    const { host } = this.call.connection.link;
    this.#claim = { host, connection: this.#laneOf(bytes), reservation: this, bytes, onGranted };
    this.call.usage?.waitFor("memory");
    this.#share.enqueue(this.#claim);
  }

  /** Grants the waiting claim. It takes the overdraft if it does not fit. */
  grant(): void {
    const { bytes, onGranted } = must(this.#claim);
    this.withdraw();
    this.#add(bytes);
    onGranted();
  }

  /** Drops the waiting claim, if there is one. */
  withdraw(): void {
    if (!this.#claim) return;
    this.call.usage?.waitFor(undefined);
    this.#share.dequeue(this.#claim);
    this.#claim = undefined;
  }

  /** Replaces the size, and never waits. Use it to shrink, or for bytes that are already allocated. */
  set(bytes: number): void {
    const isOverdraft = this.#share.overdraft === this && bytes > 0 && !this.#share.fits(this.#holding, bytes, true);
    this.#count(bytes, isOverdraft);
  }

  /** Moves the bytes into the share, if it has room for them now. */
  leaveOverdraft(): void {
    if (this.#share.fits(this.#holding, this.bytes, false)) this.#count(this.bytes, false);
  }

  /** Releases the bytes, and ends the wait. */
  close(): void {
    const claim = this.#claim;
    this.withdraw();
    this.#count(0, false);
    claim?.onGranted();
  }

  /** Small claims are preferred, and so are those that let a large reservation finish. */
  #isPreferred(bytes: number): boolean {
    return bytes <= SMALL_BYTES || this.bytes > SMALL_BYTES;
  }

  #laneOf(bytes: number): object {
    return this.#isPreferred(bytes) ? this.#holding : this.call.connection;
  }

  #add(bytes: number): void {
    this.#count(this.bytes + bytes, this.#share.overdraft === this || !this.fits(bytes));
  }

  #count(wantedBytes: number, wantsOverdraft: boolean): void {
    const share = this.#share;
    const bytes = this.call.isClosed ? 0 : Math.ceil(wantedBytes);
    const [wasOverdraft, isOverdraft] = [share.overdraft === this, wantsOverdraft && bytes > 0];
    if (bytes === this.bytes && wasOverdraft === isOverdraft) return;
    this.#holding.reservedBytes += (isOverdraft ? 0 : bytes) - (wasOverdraft ? 0 : this.bytes);
    this.bytes = bytes;
    if (isOverdraft) share.overdraft = this;
    else if (wasOverdraft) {
      share.overdraft = undefined;
      share.scheduleAdmit();
    }
    this.call.connection.recount(this.#holding);
    if (isOverdraft) share.onOverdraft();
  }
}
