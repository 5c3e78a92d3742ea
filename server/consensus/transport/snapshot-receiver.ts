import { messageOf } from "../../lib/base/message-of.ts";
import { hexId, type NodeId } from "../../lib/base/ids.ts";
import type { Clock } from "../../lib/ports/clock.ts";
import { decodeMessage } from "../../lib/proto/raft-codec.ts";
import { MessageType, type Message } from "../../lib/proto/raft-message.ts";
import { sendError, type Exchange } from "./http-exchange.ts";
import type { PeerPortOptions } from "./peer-port-options.ts";
import { snapshotProgress } from "./snapshot-progress.ts";

/** The size limit of the Raft message that precedes the snapshot data (etcd's snapshotLimitByte). */
const MAX_ENVELOPE_BYTES = 64 * 1024 * 1024;
/** A transfer is aborted if a read gets no data for this long (etcd's connection read deadline). */
const SILENCE_DEADLINE_MS = 5000;

/** A transfer whose Raft message has arrived. Its data is being imported, or is waiting to be imported. */
interface IncomingTransfer {
  readonly exchange: Exchange;
  readonly message: Message;
  readonly body: SnapshotStream;
}

/**
 * Receives snapshots one at a time: first the Raft message, then the data, as fast as the disk allows. A second
 * transfer waits if the current snapshot is still useful. Otherwise the current transfer is aborted. Only one transfer
 * can wait, and the one from the latest leader takes precedence.
 */
export class SnapshotReceiver {
  readonly #options: PeerPortOptions;
  #currentTransfer: IncomingTransfer | undefined;
  #waitingTransfer: IncomingTransfer | undefined;
  /** Resolves when the current transfer is over. It never rejects. */
  #currentTransferDone: Promise<void> = Promise.resolve();

  constructor(options: PeerPortOptions) {
    this.#options = options;
  }

  async receive(exchange: Exchange): Promise<void> {
    const { clock, handlers, onMemberConnection } = this.#options;
    const body = new SnapshotStream(exchange, clock);
    const message = await this.#readEnvelope(exchange, body);
    if (!message) return;
    if (handlers.isKnown(message.from)) onMemberConnection(exchange.request.socket);
    const transfer = { exchange, message, body };
    if (this.#waitingTransfer && this.#waitingTransfer.message.term > message.term) {
      exchange.request.destroy();
      return;
    }
    this.#waitingTransfer?.exchange.request.destroy();
    this.#waitingTransfer = transfer;
    if (this.#currentTransfer && !handlers.isSnapshotStillUseful(this.#currentTransfer.message, message)) {
      this.#currentTransfer.exchange.request.destroy();
    }
    while (this.#currentTransfer && this.#waitingTransfer === transfer) await this.#currentTransferDone;
    if (this.#waitingTransfer !== transfer) return;
    this.#waitingTransfer = undefined;
    if (exchange.request.destroyed) return;
    this.#currentTransfer = transfer;
    const importing = this.#importSnapshot(transfer);
    this.#currentTransferDone = importing
      .catch(() => undefined)
      .then(() => {
        this.#currentTransfer = undefined;
      });
    await importing;
  }

  async #importSnapshot({ exchange, message, body }: IncomingTransfer): Promise<void> {
    const { network, logger, clock, handlers } = this.#options;
    const startMs = clock.monotonicMs();
    const { from, snapshot } = message;
    const fields = { "remote-snapshot-sender-id": hexId(from), "incoming-snapshot-index": snapshot?.metadata.index };
    logger.info("receiving database snapshot", fields);
    let failure: string | undefined;
    const endInFlight = network.metrics.receivingSnapshot(from);
    try {
      await handlers.onSnapshot(message, body.readData(), snapshotProgress(exchange, clock));
    } catch (error) {
      failure = messageOf(error);
    }
    endInFlight();
    network.metrics.receivedBytes(from, body.readBytes);
    network.metrics.snapshotReceived(from, failure === undefined, (clock.monotonicMs() - startMs) / 1000);
    if (failure === undefined) {
      logger.info("received database snapshot", fields);
      exchange.response.writeHead(204).end();
    } else {
      logger.warn("failed to save incoming database snapshot", { ...fields, error: failure });
      sendError(exchange, 500, `failed to save KV snapshot (${failure})`);
    }
  }

  /**
   * Reads the Raft message that precedes the data. If it is invalid, this sends an error response and returns
   * undefined.
   */
  async #readEnvelope(exchange: Exchange, body: SnapshotStream): Promise<Message | undefined> {
    const { network, logger } = this.#options;
    let message: Message;
    try {
      message = decodeMessage(await body.readEnvelope());
    } catch (error) {
      sendError(exchange, 400, `failed to decode raft message (${(error as Error).message})`);
      return undefined;
    }
    if (message.type !== MessageType.Snap || !message.snapshot) {
      sendError(exchange, 400, "wrong raft message type");
      return undefined;
    }
    const problem = network.validateMessage(message, true);
    if (problem === undefined) return message;
    logRejection(logger, message.from, problem);
    sendError(exchange, 500, `failed to process raft message (${problem})`);
    return undefined;
  }
}

function logRejection(logger: PeerPortOptions["logger"], from: NodeId, reason: string): void {
  logger.warn("refused database snapshot", { "remote-snapshot-sender-id": hexId(from), reason });
}

/** Reads the body of a snapshot request sequentially. */
class SnapshotStream {
  readonly #exchange: Exchange;
  readonly #clock: Clock;
  readonly #chunks: AsyncIterator<Buffer>;
  #buffered: Buffer = Buffer.alloc(0);
  readBytes = 0;

  constructor(exchange: Exchange, clock: Clock) {
    this.#exchange = exchange;
    this.#clock = clock;
    this.#chunks = (exchange.request as AsyncIterable<Buffer>)[Symbol.asyncIterator]();
  }

  async readEnvelope(): Promise<Uint8Array> {
    const length = (await this.#readExactly(8)).readBigUInt64BE();
    if (length > MAX_ENVELOPE_BYTES) throw new Error(`the message exceeds ${String(MAX_ENVELOPE_BYTES)} bytes`);
    return this.#readExactly(Number(length));
  }

  /** Yields the data after the Raft message. Throws if it is truncated. */
  async *readData(): AsyncGenerator<Uint8Array> {
    if (this.#buffered.length > 0) yield this.#buffered;
    for (;;) {
      const chunk = await this.#readChunk();
      if (!chunk) return;
      yield chunk;
    }
  }

  async #readExactly(length: number): Promise<Buffer> {
    const chunks = [this.#buffered];
    let bufferedBytes = this.#buffered.length;
    while (bufferedBytes < length) {
      const chunk = await this.#readChunk();
      if (!chunk) throw new Error("unexpected EOF");
      chunks.push(chunk);
      bufferedBytes += chunk.length;
    }
    const all = Buffer.concat(chunks);
    this.#buffered = all.subarray(length);
    return all.subarray(0, length);
  }

  async #readChunk(): Promise<Buffer | undefined> {
    const timer = this.#clock.after(SILENCE_DEADLINE_MS, () => {
      this.#exchange.request.destroy(new Error(`no data received for ${String(SILENCE_DEADLINE_MS)} ms`));
    });
    try {
      const { done, value } = await this.#chunks.next();
      if (done === true) return undefined;
      this.readBytes += value.length;
      return value;
    } finally {
      timer.cancel();
    }
  }
}
