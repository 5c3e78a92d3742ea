import { hexId, type NodeId } from "../../lib/base/ids.ts";
import type { PeerEvents } from "../../lib/ports/peer-handlers.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import type { SnapshotBody } from "../../lib/ports/network.ts";
import type { Message } from "../../lib/proto/raft-message.ts";
import type { NetworkMetrics } from "./network-metrics.ts";
import type { PeerStatus } from "./peer-status.ts";
import { describeRejection, isRemovalReport } from "./pipeline.ts";
import { sendSnapshot, type SnapshotTransfer } from "./snapshot-sender.ts";
import type { UrlPicker } from "./url-picker.ts";

export interface SnapshotChannelOptions extends Pick<SnapshotTransfer, "identity" | "dataCheck" | "client" | "clock"> {
  readonly peerId: NodeId;
  readonly urls: UrlPicker;
  readonly status: PeerStatus;
  readonly logger: Logger;
  readonly metrics: NetworkMetrics;
  readonly events: PeerEvents;
}

/** Sends snapshots to one peer, one at a time, and reports the outcome of each. */
export class SnapshotChannel {
  readonly #options: SnapshotChannelOptions;
  readonly #closing = new AbortController();
  #transfer: { readonly done: Promise<void>; readonly abort: AbortController } | undefined;

  constructor(options: SnapshotChannelOptions) {
    this.#options = options;
  }

  /** Aborts the transfer in progress, and then starts this one. */
  send(message: Message, body: SnapshotBody): void {
    const previous = this.#transfer;
    previous?.abort.abort();
    const abort = new AbortController();
    const signal = AbortSignal.any([abort.signal, this.#closing.signal]);
    const done = (async () => {
      await previous?.done;
      await this.#transferSnapshot(message, body, signal);
    })();
    this.#transfer = { done, abort };
  }

  /** Aborts the transfer in progress, and resolves when it has ended. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#transfer?.done;
  }

  async #transferSnapshot(message: Message, body: SnapshotBody, signal: AbortSignal): Promise<void> {
    const { peerId, logger, clock, metrics } = this.#options;
    const startMs = clock.monotonicMs();
    const fields = {
      "remote-peer-id": hexId(peerId),
      "snapshot-index": message.snapshot?.metadata.index,
      "snapshot-size": body.sizeBytes,
    };
    let isDelivered = false;
    const endInFlight = metrics.sendingSnapshot(peerId);
    try {
      logger.info("sending database snapshot", fields);
      await this.#postSnapshot(message, body, signal);
      isDelivered = true;
      logger.info("sent database snapshot", fields);
    } catch (error) {
      logger.warn("failed to send database snapshot", { ...fields, error: (error as Error).message });
    }
    try {
      await body.release();
    } catch (error) {
      logger.warn("failed to release database snapshot", { ...fields, error: (error as Error).message });
    }
    endInFlight();
    metrics.snapshotSent(peerId, isDelivered, (clock.monotonicMs() - startMs) / 1000);
    this.#options.events.onSnapshotSent(peerId, isDelivered);
  }

  async #postSnapshot(message: Message, body: SnapshotBody, signal: AbortSignal): Promise<void> {
    const { peerId, urls, status, identity, dataCheck, client, clock, metrics, events } = this.#options;
    const url = urls.pick();
    const onSent = (bytes: number): void => {
      metrics.sentBytes(peerId, bytes);
    };
    const isPeerActive = (): boolean => status.activeSinceMs !== undefined;
    try {
      const response = await sendSnapshot({
        url,
        message,
        body,
        identity,
        dataCheck,
        client,
        clock,
        signal,
        isPeerActive,
        onSent,
      });
      if (isRemovalReport(response, message, identity)) events.onRemoved(peerId);
      if (response.status !== 204) throw new Error(describeRejection(response));
      status.markActive();
    } catch (error) {
      urls.markUnreachable(url);
      status.recordFailure((error as Error).message);
      throw error;
    }
  }
}
