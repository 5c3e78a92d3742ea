const IDLE_MS = 30_000;
const PROBE_INTERVAL_MS = 15_000;
const MAX_PROBES = 9;

interface KeepaliveSocket {
  setKeepAlive(enable: boolean, idleMs: number, intervalMs: number, probes: number): unknown;
}

/**
 * Enables TCP keepalive with etcd's settings. The probes keep a quiet connection in the tables of firewalls and NATs, and
 * end it if the other machine has died. Node's default of one probe a second would end it after a short outage.
 */
export function enableTcpKeepalive(socket: KeepaliveSocket, idleMs: number = IDLE_MS): void {
  socket.setKeepAlive(true, idleMs, PROBE_INTERVAL_MS, MAX_PROBES);
}
