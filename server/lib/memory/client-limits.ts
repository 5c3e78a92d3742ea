import { pooledBytes } from "./limits.ts";

const KIB = 1024;
const MIB = 1024 * KIB;

/** How the memory for clients is divided at one moment. */
export interface ClientLimits {
  /** For connections, with their streams and watchers. */
  readonly connectionBytes: number;
  /** For all that follows, and for input that clients send unasked. */
  readonly trafficBytes: number;
  /** The capacities of the three shares. */
  readonly requestBytes: number;
  readonly eventBytes: number;
  readonly responseBytes: number;
  /** The largest response. One at a time may be built beyond the share for responses. */
  readonly maxResponseBytes: number;
  /** Whether the data and the connections keep `maxResponseBytes` below a quarter of the member's memory. */
  readonly isResponseLimitReduced: boolean;
  /** What the shares and ordinary input leave. The value cache has it until an overdraft or further input needs it. */
  readonly spareBytes: number;
  /** The most input that the member holds, even if more is free, because its size is only estimated. */
  readonly maxInputBytes: number;
}

export const UNLIMITED: ClientLimits = {
  connectionBytes: Infinity,
  trafficBytes: Infinity,
  requestBytes: Infinity,
  eventBytes: Infinity,
  responseBytes: Infinity,
  maxResponseBytes: Infinity,
  isResponseLimitReduced: false,
  spareBytes: Infinity,
  maxInputBytes: Infinity,
};

/** A larger share would only let more work wait for the one thread. */
const MAX_SHARE_BYTES = 256 * MIB;
/**
 * A leader holds about six copies of the writes that all members have in progress, and their timeout runs. Further
 * writes therefore wait before they arrive, where they cost nothing.
 */
const MAX_REQUEST_SHARE_BYTES = 24 * MIB;
/** The clients of a member that holds two full key indexes get this much, which its idle Raft log leaves. */
const MIN_CLIENT_BYTES = 32 * MIB;
/** The fraction of the traffic that input always gets, including the share for requests. */
export const MIN_INPUT_FRACTION = 3 / 16;

/**
 * Divides what the key index and the leases leave of a member's memory. Connections go first, so that traffic never
 * displaces an established client. The value cache goes last, so no limit depends on its size.
 */
export function clientLimits(memoryBytes: number, indexBytes: number, standingBytes: number): ClientLimits {
  const clientBytes = Math.max(pooledBytes(memoryBytes) - indexBytes, Math.min(memoryBytes / 8, MIN_CLIENT_BYTES));
  const minTrafficBytes = Math.min(memoryBytes / 16, clientBytes / 2);
  const trafficBytes = Math.max(clientBytes - standingBytes, minTrafficBytes);
  const eventBytes = Math.min(trafficBytes / 16, MAX_SHARE_BYTES);
  const responseBytes = Math.min(trafficBytes / 8, MAX_SHARE_BYTES);
  const maxResponseBytes = Math.min((trafficBytes * 5) / 8, memoryBytes / 4);
  return {
    connectionBytes: Math.min(clientBytes - minTrafficBytes, memoryBytes / 2),
    trafficBytes,
    requestBytes: Math.min(trafficBytes / 16, MAX_REQUEST_SHARE_BYTES),
    eventBytes,
    responseBytes,
    maxResponseBytes,
    isResponseLimitReduced: maxResponseBytes < memoryBytes / 4,
    spareBytes: clientBytes - standingBytes - eventBytes - responseBytes - trafficBytes * MIN_INPUT_FRACTION,
    maxInputBytes: Math.min(trafficBytes / 2, Math.max(4 * MAX_SHARE_BYTES, minTrafficBytes)),
  };
}

/** The memory for unfinished handshakes on the peer port. It is enough for about 400 ordinary ones. */
export const MAX_PEER_HANDSHAKE_BYTES = 32 * MIB;

/** A request or a response up to this size never waits. The memory of its call or stream covers it. */
export const TINY_BYTES = 4 * KIB;
/** One up to this size does not wait behind larger ones. */
export const SMALL_BYTES = 64 * KIB;

/** HTTP input without a declared length reserves `UNDECLARED_REQUEST_BYTES` once this much of it is unanswered. */
export const MAX_UNDECLARED_BYTES = 32 * KIB;
/** The JSON for the largest request that etcd accepts by default. */
export const UNDECLARED_REQUEST_BYTES = 2 * MIB;

/** The estimated memory of an open call, in addition to its headers and messages. */
export const UNARY_CALL_BYTES = 4 * KIB;
export const STREAM_BYTES = 12 * KIB;
/** The memory of an idle connection, and the additional memory for TLS. */
export const SOCKET_BYTES = 8 * KIB;
export const TLS_BYTES = 64 * KIB;
/**
 * The objects of a connection, a stream or a watcher count this many times. V8 needs room for garbage in proportion to
 * its live objects, and its heap may use only half of the memory. TLS state is outside that heap.
 */
export const HEAP_FACTOR = 2;

/** The member measures a client's pace in polls, so that its own pauses do not count against the client. */
export const POLL_MS = 250;
/** A client has stalled if it transfers less than `MIN_PROGRESS_BYTES` in this many polls. Pings transfer less. */
export const STALL_POLLS = 5000 / POLL_MS;
export const MIN_PROGRESS_BYTES = 4 * KIB;

/** Once a limit is exceeded, the member frees memory until this fraction of the limit is in use. */
export const EVICTION_TARGET = 7 / 8;
