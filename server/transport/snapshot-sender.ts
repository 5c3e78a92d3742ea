import type { ClientRequest } from "node:http";
import type { Clock, Timer } from "../ports/clock.ts";
import type { SnapshotBody } from "../ports/network.ts";
import type { Message } from "../proto/raft-message.ts";
import { encodeMessageFrame } from "./message-codec.ts";
import { raftHeaders, type NetworkIdentity } from "./network-identity.ts";
import { answerTo, type PeerAnswer, type PeerClient } from "./peer-client.ts";
import type { PeerData } from "./peer-data.ts";
import { PROGRESS_HEADER } from "./snapshot-progress.ts";

/** A peer that takes none of the database for so long is given up, unless it is heard: it may be busy with another one. */
const STALL_MS = 30_000;
const MAX_HEARD_STALLS = 20;
/** How long a peer that has the whole database may take without responding or reporting progress. */
const INSTALL_TIMEOUT_MS = 10 * 60 * 1000;

export interface SnapshotTransfer {
  readonly url: string;
  readonly message: Message;
  readonly body: SnapshotBody;
  readonly identity: NetworkIdentity;
  readonly data: PeerData;
  readonly client: PeerClient;
  readonly clock: Clock;
  /** Whether the peer is there, as far as its other channels tell. */
  readonly isHeard: () => boolean;
  /** Ends the transfer early. */
  readonly signal: AbortSignal;
  readonly onSent: (bytes: number) => void;
}

/**
 * Streams a snapshot by POST /raft/snapshot: the message, then the database as fast as the peer
 * takes it. Resolves with the peer's answer; a transfer that fails or stalls rejects, and its request is cut short,
 * so that the peer never takes a part for the whole.
 */
export async function sendSnapshot(transfer: SnapshotTransfer): Promise<PeerAnswer> {
  const { url, identity, data, message, client, signal } = transfer;
  signal.throwIfAborted();
  const request = client.open({
    method: "POST",
    url,
    path: "/raft/snapshot",
    headers: {
      "Content-Type": "application/octet-stream",
      [PROGRESS_HEADER]: "1",
      ...raftHeaders(identity),
      ...data.headersFor(message.to),
    },
  });
  const onAbort = (): void => {
    request.destroy(new Error("stopped"));
  };
  signal.addEventListener("abort", onAbort);
  const answer = answerTo(request);
  // Whoever awaits it may come later than its failure.
  answer.catch(() => undefined);
  let isWritten = false;
  const written = writeBody(request, transfer).then(() => {
    isWritten = true;
  });
  try {
    await Promise.race([written, answer]);
    if (!isWritten) return await early(answer);
    return await awaitImport(request, answer, transfer.clock);
  } finally {
    signal.removeEventListener("abort", onAbort);
    request.destroy();
    // The body must have closed its file before the caller releases it.
    await written.catch(() => undefined);
  }
}

/** Waits for the peer's response. Each progress report restarts the timeout. */
function awaitImport(request: ClientRequest, answer: Promise<PeerAnswer>, clock: Clock): Promise<PeerAnswer> {
  const start = (): Timer =>
    clock.after(INSTALL_TIMEOUT_MS, () => {
      request.destroy(new Error(`no response within ${String(INSTALL_TIMEOUT_MS)} ms`));
    });
  let timer = start();
  request.on("information", () => {
    timer.cancel();
    timer = start();
  });
  return answer.finally(() => {
    timer.cancel();
  });
}

/** An answer before the database was there can only be a refusal. */
async function early(answer: Promise<PeerAnswer>): Promise<PeerAnswer> {
  const { status, ...rest } = await answer;
  if (status === 204) throw new Error("the peer responded before it had received the whole snapshot");
  return { status, ...rest };
}

async function writeBody(request: ClientRequest, transfer: SnapshotTransfer): Promise<void> {
  const { message, body, onSent } = transfer;
  const write = async (piece: Uint8Array): Promise<void> => {
    if (request.destroyed) throw new Error("the connection was closed");
    onSent(piece.length);
    await writePiece(request, piece, transfer);
  };
  await write(encodeMessageFrame(message));
  let sentBytes = 0;
  for await (const piece of body.read()) {
    sentBytes += piece.length;
    await write(piece);
  }
  if (sentBytes !== body.sizeBytes)
    throw new Error(`the snapshot has ${String(sentBytes)} bytes instead of ${String(body.sizeBytes)}`);
  request.end();
}

/** Writes a piece; resolves when the kernel has it, so that its array may be used again. */
async function writePiece(
  request: ClientRequest,
  piece: Uint8Array,
  { clock, isHeard }: SnapshotTransfer,
): Promise<void> {
  let stalls = 0;
  const timer = clock.every(STALL_MS, () => {
    if (++stalls <= MAX_HEARD_STALLS && isHeard()) return;
    request.destroy(new Error(`the peer accepted no data for ${String(stalls * STALL_MS)} ms`));
  });
  const onClose = Promise.withResolvers<void>();
  request.once("close", onClose.resolve);
  const taken = new Promise<void>((resolve) => {
    // A failure is told by the request itself; here it only means that nobody reads the array any more.
    request.write(piece, () => {
      resolve();
    });
  });
  try {
    await Promise.race([taken, onClose.promise]);
  } finally {
    timer.cancel();
    request.off("close", onClose.resolve);
  }
}
