/** The metric families that Kvorum exposes and etcd does not. */
export const KVORUM_ONLY: Readonly<Record<string, string>> = {
  "kvorum_*": "specific to Kvorum",
  "nodejs_*": "the standard metrics of the Node runtime",
  process_cpu_user_seconds_total: "the metrics library exposes both components of process_cpu_seconds_total",
  process_cpu_system_seconds_total: "the metrics library exposes both components of process_cpu_seconds_total",
  process_heap_bytes: "added by the metrics library",
};

/**
 * The metric families that appear on either server only after a failure, such as a send to a peer that has not started
 * yet.
 */
export const ONLY_AFTER_FAILURES: Readonly<Record<string, string>> = {
  etcd_network_peer_sent_failures_total: "a peer that has not started yet",
  etcd_network_peer_received_failures_total: "a peer's message that could not be read",
  etcd_network_disconnected_peers_total: "a peer whose connection broke",
  etcd_network_server_stream_failures_total: "a client's stream that broke",
};

/** Checks whether a table lists a metric name. */
export function isListed(table: Readonly<Record<string, string>>, name: string): boolean {
  return Object.keys(table).some((key) => (key.endsWith("*") ? name.startsWith(key.slice(0, -1)) : key === name));
}
