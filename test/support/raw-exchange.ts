import { Metadata, type Client } from "@grpc/grpc-js";

const TIMEOUT_MS = 60_000;
/** A stream that was read as far as wanted is left: whatever it would have said at its end is not compared. */
const ABANDONED_STATUS = { code: -1, details: "left" };

/** A call whose messages are bytes: they need not be valid. */
export interface RawCall {
  /** `/package.Service/Method` */
  readonly path: string;
  readonly requests: readonly Uint8Array[];
  /** Answers to read of a stream that does not end by itself. */
  readonly responses?: number;
  /** Whether the client says that it has no more requests; if not given, where every answer is read. */
  readonly isEnded?: boolean;
}

/** The status that a call has ended with, -1 if it was left, and what was answered before. */
export interface RawResult {
  readonly code: number;
  readonly details: string;
  readonly messages: readonly Uint8Array[];
}

/** Whatever kind of call it is, its bytes go as a stream does. */
export function rawExchange(
  client: Client,
  { path, requests, responses, isEnded = responses === undefined }: RawCall,
  metadata = new Metadata(),
): Promise<RawResult> {
  return new Promise((resolve) => {
    const messages: Uint8Array[] = [];
    const stream = client.makeBidiStreamRequest(path, identity, identity, metadata, {
      deadline: Date.now() + TIMEOUT_MS,
    });
    stream.on("data", (bytes: Buffer) => {
      messages.push(bytes);
      if (messages.length !== responses) return;
      resolve({ ...ABANDONED_STATUS, messages });
      stream.cancel();
    });
    // The status tells it, too.
    stream.on("error", () => undefined);
    stream.on("status", ({ code, details }) => {
      resolve({ code, details, messages });
    });
    for (const request of requests) stream.write(Buffer.from(request));
    if (isEnded) stream.end();
  });
}

/** Bytes are what is sent and what comes. */
function identity(bytes: Buffer): Buffer {
  return bytes;
}
