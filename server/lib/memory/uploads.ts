import { EVICTION_TARGET, MIN_PROGRESS_BYTES, SMALL_BYTES, STALL_POLLS } from "./client-limits.ts";
import type { ConnectionAccount } from "./connection-account.ts";
import type { Reservation } from "./reservation.ts";
import type { Share } from "./share.ts";
import type { IncomingRequest } from "./transport.ts";

/** The polls that an admitted request may take to reach its speed. */
const GRACE_POLLS = 4;
/** A client that resumes after a pause answers one ping at once, but sends its data before it answers the next. */
const ANSWERS_WHEN_BLOCKED = 2;
/** One connection may have wide windows for each such part of the limit on input. It can then send half of it unasked. */
const BYTES_PER_WIDE_CONNECTION = 8 * 1024 * 1024;

interface UploadsOwner {
  readonly requests: Share;
  readonly inputBytes: number;
  readonly maxInputBytes: number;
}

interface UploadingCall {
  readonly connection: ConnectionAccount;
  readonly request: Reservation;
  readonly chargedBytes: number;
  promise(bytes: number): void;
}

/** A request that is arriving, or waits for its turn to arrive. */
export interface Upload {
  readonly call: UploadingCall;
  readonly input: IncomingRequest;
  readonly bytes: number;
  /** The polls since its admission, and since it last received anything. */
  polls: number;
  silentPolls: number;
  receivedAtAdmission: number;
  receivedAtProgress: number;
}

interface Sender {
  readonly uploads: Set<Upload>;
  /** The pings that the client has answered since its admitted requests last received anything. */
  answers: number | undefined;
}

/**
 * Paces the requests that arrive in parts. Each reserves its whole size first, so an admitted one can always complete.
 * Three kinds of sender would keep the share from others, and their requests count as plain input instead:
 *
 * - A slow one, while input takes less than a quarter of its limit.
 * - A stalled one. Only what it has sent stays counted.
 * - A blocked one. HAProxy stops reading a whole connection while one of its streams has no window, so no request on it
 *   can wait. Unlike a client that has paused, it still answers pings. What does not fit is refused.
 */
export class Uploads {
  readonly #memory: UploadsOwner;
  readonly #senders = new Map<ConnectionAccount, Sender>();
  readonly #wideConnections = new Set<ConnectionAccount>();
  readonly #onceBlocked = new Set<ConnectionAccount>();

  constructor(memory: UploadsOwner) {
    this.#memory = memory;
  }

  /** Whether an open connection has been blocked. The input may then be twice as large. */
  get hasBlockedSender(): boolean {
    return this.#onceBlocked.size > 0;
  }

  /** Whether requests may have to wait again soon. */
  get isBusy(): boolean {
    const { usedBytes, capacityBytes, isContended } = this.#memory.requests;
    return isContended || usedBytes >= capacityBytes / 4;
  }

  /** Checks whether a large or a small request of this connection waits. */
  holdsBack(connection: ConnectionAccount): boolean {
    const { link, requests } = connection;
    return requests.share.isWaiting(link.host, connection) || requests.share.isWaiting(link.host, requests);
  }

  begin(call: UploadingCall, bytes: number, input: IncomingRequest): Upload {
    const receivedAtAdmission = input.receivedBytes();
    const upload = {
      call,
      input,
      bytes,
      polls: 0,
      silentPolls: 0,
      receivedAtAdmission,
      receivedAtProgress: receivedAtAdmission,
    };
    const sender = this.#senders.get(call.connection) ?? { uploads: new Set(), answers: undefined };
    this.#senders.set(call.connection, sender);
    sender.uploads.add(upload);
    const wasBlocked = this.#onceBlocked.has(call.connection);
    if (wasBlocked ? this.#tryPromise(upload, EVICTION_TARGET) : call.request.tryGrow(bytes)) return upload;
    call.request.wait(bytes, () => input.onAdmitted());
    return upload;
  }

  /** Stops pacing a request. It keeps its reservation. */
  end(upload: Upload): void {
    const { call } = upload;
    const sender = this.#senders.get(call.connection);
    if (sender?.uploads.delete(upload) === true && sender.uploads.size === 0) this.#senders.delete(call.connection);
    call.request.withdraw();
    call.promise(0);
  }

  /** Returns true once for a connection that sends large requests, while few others have wide windows. */
  grantWideWindows(connection: ConnectionAccount): boolean {
    if (connection.requests.bytes <= SMALL_BYTES || this.#wideConnections.has(connection)) return false;
    if (this.#wideConnections.size * BYTES_PER_WIDE_CONNECTION >= this.#memory.maxInputBytes) return false;
    this.#wideConnections.add(connection);
    return true;
  }

  forget(connection: ConnectionAccount): void {
    this.#wideConnections.delete(connection);
    this.#onceBlocked.delete(connection);
  }

  poll(): void {
    for (const [connection, sender] of this.#senders) {
      const admitted = [...sender.uploads].filter(({ call }) => !call.request.isWaiting);
      for (const upload of admitted) this.#pollAdmitted(upload);
      const owed = admitted.filter(({ input }) => input.isIncomplete);
      const isSilent = admitted.length < sender.uploads.size && owed.length > 0 && owed.every(isSilentUpload);
      // An answer that is already there belongs to an earlier silence.
      const isAnswered = isSilent && connection.ping?.() === true;
      sender.answers = isSilent ? (sender.answers === undefined ? 0 : sender.answers + Number(isAnswered)) : undefined;
      if ((sender.answers ?? 0) >= ANSWERS_WHEN_BLOCKED) this.#unblock(connection, sender);
    }
  }

  #pollAdmitted(upload: Upload): void {
    const { call, input, bytes } = upload;
    const receivedBytes = input.receivedBytes();
    const isArriving = receivedBytes - upload.receivedAtProgress >= MIN_PROGRESS_BYTES;
    if (isArriving) upload.receivedAtProgress = receivedBytes;
    upload.silentPolls = isArriving ? 0 : upload.silentPolls + 1;
    // At its rate so far, a slow request would need longer than a stall.
    const isSlow =
      ++upload.polls >= GRACE_POLLS &&
      (receivedBytes - upload.receivedAtAdmission) * STALL_POLLS < bytes * upload.polls;
    if (upload.silentPolls >= STALL_POLLS) call.promise(0);
    else if (!isSlow || !input.isIncomplete || call.request.bytes === 0 || !this.#tryPromise(upload, 1 / 4)) return;
    if (call.request.bytes === 0) return;
    call.request.set(0);
    // The claims that have waited beside this one may all be of its kind.
    this.#memory.requests.admitNewest();
  }

  #unblock(connection: ConnectionAccount, sender: Sender): void {
    if (!connection.isClosed) this.#onceBlocked.add(connection);
    for (const upload of sender.uploads) {
      if (!upload.call.request.isWaiting) {
        if (upload.silentPolls < STALL_POLLS) upload.call.promise(upload.bytes);
        continue;
      }
      upload.call.request.withdraw();
      if (this.#tryPromise(upload, EVICTION_TARGET)) upload.input.onAdmitted();
      else upload.input.refuse();
    }
  }

  #tryPromise({ call, bytes }: Upload, fraction: number): boolean {
    if (this.#memory.inputBytes + bytes - call.chargedBytes > this.#memory.maxInputBytes * fraction) return false;
    call.promise(bytes);
    return true;
  }
}

function isSilentUpload({ silentPolls }: Upload): boolean {
  return silentPolls > 0;
}
