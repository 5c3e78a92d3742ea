import { doublingBounds } from "../../lib/base/distribution.ts";
import { hexId, type NodeId } from "../../lib/base/ids.ts";
import type { Metrics } from "../../lib/ports/metrics.ts";
import { PeerSeries, type LabelsOf } from "./peer-series.ts";

const SNAPSHOT_BOUNDS_S = doublingBounds(0.1, 10);
const ROUND_TRIP_BOUNDS_S = doublingBounds(0.0001, 16);

/** The metrics of the peer network, under etcd's names. */
export interface NetworkMetrics {
  sentBytes(to: NodeId, bytes: number): void;
  receivedBytes(from: NodeId, bytes: number): void;
  sendFailed(to: NodeId): void;
  receiveFailed(from: NodeId): void;
  connected(peer: NodeId): void;
  disconnected(peer: NodeId): void;
  roundTrip(to: NodeId, seconds: number): void;
  /** Counts a snapshot as in flight. Call the returned function when the transfer is over. */
  sendingSnapshot(to: NodeId): () => void;
  receivingSnapshot(from: NodeId): () => void;
  snapshotSent(to: NodeId, isDelivered: boolean, seconds: number): void;
  snapshotReceived(from: NodeId, isAccepted: boolean, seconds: number): void;
  /** Drops the series of a removed member. etcd keeps them, and so its scrapes grow with each replacement. */
  forget(peer: NodeId): void;
}

/** Registers the network metrics, if there is a registry. They ignore events that concern a removed member. */
export function networkMetrics(
  metrics: Metrics | undefined,
  selfId: NodeId,
  isRemoved: (id: NodeId) => boolean,
  onRoundTrip?: NetworkMetrics["roundTrip"],
): NetworkMetrics {
  const series = new PeerSeries(metrics, isRemoved);
  const link: LabelsOf = (peer) => ({ Local: hexId(selfId), Remote: hexId(peer) });
  const active = series.gauge("active_peers", "The current number of active peer connections.", link);
  const disconnects = series.counter("disconnected_peers_total", "The total number of disconnected peers.", link);
  const sent = series.counter("peer_sent_bytes_total", "The total number of bytes sent to peers.", to);
  const received = series.counter("peer_received_bytes_total", "The total number of bytes received from peers.", from);
  const sendFailures = series.counter("peer_sent_failures_total", "The total number of send failures from peers.", to);
  const receiveFailures = series.counter(
    "peer_received_failures_total",
    "The total number of receive failures from peers.",
    from,
  );
  const [sends, receives] = [snapshotMetrics(series, "send", to), snapshotMetrics(series, "receive", from)];
  const observeRoundTrip = series.histogram(
    "peer_round_trip_time_seconds",
    "Round-Trip-Time histogram between peers",
    to,
    ROUND_TRIP_BOUNDS_S,
  );
  return {
    sentBytes: (peer, bytes) => (sent(peer).value += bytes),
    receivedBytes: (peer, bytes) => (received(peer).value += bytes),
    sendFailed: (peer) => sendFailures(peer).value++,
    receiveFailed: (peer) => receiveFailures(peer).value++,
    connected: (peer) => (active(peer).value = 1),
    disconnected(peer) {
      active(peer).value = 0;
      disconnects(peer).value++;
    },
    roundTrip(peer, seconds) {
      observeRoundTrip(peer, seconds);
      onRoundTrip?.(peer, seconds);
    },
    sendingSnapshot: sends.begin,
    receivingSnapshot: receives.begin,
    snapshotSent: sends.record,
    snapshotReceived: receives.record,
    forget: (peer) => series.forget(peer),
  };
}

function snapshotMetrics(series: PeerSeries, direction: "send" | "receive", labelsOf: LabelsOf) {
  const name = `snapshot_${direction}`;
  const inFlight = series.gauge(`${name}_inflights_total`, `Total number of inflight snapshot ${direction}s`, labelsOf);
  const successes = series.counter(`${name}_success`, `Total number of successful snapshot ${direction}s`, labelsOf);
  const failures = series.counter(`${name}_failures`, `Total number of snapshot ${direction} failures`, labelsOf);
  const observe = series.histogram(
    `${name}_total_duration_seconds`,
    `Total latency distributions of v3 snapshot ${direction}s`,
    labelsOf,
    SNAPSHOT_BOUNDS_S,
  );
  return {
    begin: (peer: NodeId): (() => void) => {
      const transfers = inFlight(peer);
      transfers.value++;
      return () => transfers.value--;
    },
    record: (peer: NodeId, isSuccess: boolean, seconds: number): void => {
      (isSuccess ? successes : failures)(peer).value++;
      if (isSuccess) observe(peer, seconds);
    },
  };
}

function to(peer: NodeId): Readonly<Record<string, string>> {
  return { To: hexId(peer) };
}

function from(peer: NodeId): Readonly<Record<string, string>> {
  return { From: hexId(peer) };
}
