import type { ClientRequest } from "node:http";
import type { Clock, Timer } from "../../lib/ports/clock.ts";
import type { SnapshotBody } from "../../lib/ports/network.ts";
import type { Message } from "../../lib/proto/raft-message.ts";
import { encodeMessageFrame } from "./message-codec.ts";
import { messageHeaders, type NetworkIdentity } from "./network-identity.ts";
import { awaitResponse, type PeerResponse, type PeerClient } from "./peer-client.ts";
import type { PeerDataCheck } from "./safeguards/peer-data-check.ts";
import { PROGRESS_HEADER } from "./snapshot-progress.ts";

/**
 * A transfer is aborted if the peer accepts no data for this long. A peer that is otherwise active gets more time,
 * because it may be busy with another snapshot.
 */
const STALL_TIMEOUT_MS = 30_000;
const MAX_STALLS_WHILE_ACTIVE = 20;
/** How long a peer that has received the whole snapshot may take without responding or reporting progress. */
const INSTALL_TIMEOUT_MS = 10 * 60 * 1000;

export interface SnapshotTransfer {
  readonly url: string;
  readonly message: Message;
  readonly body: SnapshotBody;
  readonly identity: NetworkIdentity;
  readonly dataCheck: PeerDataCheck;
  readonly client: PeerClient;
  readonly clock: Clock;
  /** Checks whether the peer is reachable on its other channels. */
  readonly isPeerActive: () => boolean;
  /** Aborts the transfer. */
  readonly signal: AbortSignal;
  readonly onSent: (bytes: number) => void;
}

/**
 * Streams a snapshot by POST /raft/snapshot: first the Raft message, then the data, as fast as the peer accepts it.
 * Resolves with the peer's response. If the transfer fails or stalls, it rejects and aborts the request, so that the
 * peer never mistakes a partial snapshot for a complete one.
 */
export async function sendSnapshot(transfer: SnapshotTransfer): Promise<PeerResponse> {
  const { url, identity, dataCheck, message, client, signal } = transfer;
  signal.throwIfAborted();
  const request = client.open({
    method: "POST",
    url,
    path: "/raft/snapshot",
    headers: {
      "Content-Type": "application/octet-stream",
      [PROGRESS_HEADER]: "1",
      ...messageHeaders(identity, message),
      ...dataCheck.headersFor(message.to),
    },
  });
  const onAbort = (): void => {
    request.destroy(new Error("stopped"));
  };
  signal.addEventListener("abort", onAbort);
  const response = awaitResponse(request);
  // Avoid an unhandled rejection if the response fails before it is awaited.
  response.catch(() => undefined);
  let isWritten = false;
  const written = writeBody(request, transfer).then(() => {
    isWritten = true;
  });
  try {
    await Promise.race([written, response]);
    if (!isWritten) return await handleEarlyResponse(response);
    return await awaitImport(request, response, transfer.clock);
  } finally {
    signal.removeEventListener("abort", onAbort);
    request.destroy();
    // Wait until the reader of the body has closed its file, because the caller releases the body next.
    await written.catch(() => undefined);
  }
}

/** Waits for the peer's response. Each progress report restarts the timeout. */
function awaitImport(request: ClientRequest, response: Promise<PeerResponse>, clock: Clock): Promise<PeerResponse> {
  const startTimer = (): Timer =>
    clock.after(INSTALL_TIMEOUT_MS, () => {
      request.destroy(new Error(`no response within ${String(INSTALL_TIMEOUT_MS)} ms`));
    });
  let timer = startTimer();
  request.on("information", () => {
    timer.cancel();
    timer = startTimer();
  });
  return response.finally(() => {
    timer.cancel();
  });
}

/** Handles a response that arrives before all data was sent, which can only be a rejection. */
async function handleEarlyResponse(response: Promise<PeerResponse>): Promise<PeerResponse> {
  const { status, ...rest } = await response;
  if (status === 204) throw new Error("the peer responded before it had received the whole snapshot");
  return { status, ...rest };
}

async function writeBody(request: ClientRequest, transfer: SnapshotTransfer): Promise<void> {
  const { message, body, onSent } = transfer;
  const write = async (chunk: Uint8Array): Promise<void> => {
    if (request.destroyed) throw new Error("the connection was closed");
    onSent(chunk.length);
    await writeSnapshotChunk(request, chunk, transfer);
  };
  await write(encodeMessageFrame(message));
  let sentBytes = 0;
  for await (const chunk of body.read()) {
    sentBytes += chunk.length;
    await write(chunk);
  }
  if (sentBytes !== body.sizeBytes)
    throw new Error(`the snapshot has ${String(sentBytes)} bytes instead of ${String(body.sizeBytes)}`);
  request.end();
}

/** Writes a chunk, and resolves when the kernel has accepted it, so that its buffer can be reused. */
async function writeSnapshotChunk(
  request: ClientRequest,
  chunk: Uint8Array,
  { clock, isPeerActive }: SnapshotTransfer,
): Promise<void> {
  let stalls = 0;
  const timer = clock.every(STALL_TIMEOUT_MS, () => {
    if (++stalls <= MAX_STALLS_WHILE_ACTIVE && isPeerActive()) return;
    request.destroy(new Error(`the peer accepted no data for ${String(stalls * STALL_TIMEOUT_MS)} ms`));
  });
  const onClose = Promise.withResolvers<void>();
  request.once("close", onClose.resolve);
  const flushed = new Promise<void>((resolve) => {
    // A failed write is reported through the request's "error" event. This callback only means that the buffer is free
    // again.
    request.write(chunk, () => {
      resolve();
    });
  });
  try {
    await Promise.race([flushed, onClose.promise]);
  } finally {
    timer.cancel();
    request.off("close", onClose.resolve);
  }
}
