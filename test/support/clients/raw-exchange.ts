import { Metadata, type Client } from "@grpc/grpc-js";

const TIMEOUT_MS = 60_000;
/**
 * The status that is reported for a stream that the client canceled after the requested number of responses. It
 * replaces the stream's real final status, so that tests do not compare that status.
 */
const ABANDONED_STATUS = { code: -1, details: "left" };

/** A call whose messages are raw bytes, which need not be valid. */
export interface RawCall {
  /** `/package.Service/Method` */
  readonly path: string;
  readonly requests: readonly Uint8Array[];
  /** The number of responses to read from a stream that does not end on its own. */
  readonly responses?: number;
  /** Whether the client half-closes the stream after its requests. Defaults to true if `responses` is not set. */
  readonly isEnded?: boolean;
}

/** A call's final status and the messages received before it. The code is -1 if the client abandoned the stream. */
export interface RawResult {
  readonly code: number;
  readonly details: string;
  readonly messages: readonly Uint8Array[];
}

/** Makes a call of any kind as a bidirectional stream of raw bytes. */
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
    // The status event reports the same error.
    stream.on("error", () => undefined);
    stream.on("status", ({ code, details }) => {
      resolve({ code, details, messages });
    });
    for (const request of requests) stream.write(Buffer.from(request));
    if (isEnded) stream.end();
  });
}

/** Serves as both serializer and deserializer, because the messages are already bytes. */
function identity(bytes: Buffer): Buffer {
  return bytes;
}
