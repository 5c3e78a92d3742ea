import { connect, type Socket } from "node:net";
import type { Clock } from "../../ports/clock.ts";
import { enableTcpKeepalive } from "../../ports/tcp-keepalive.ts";
import type { Remote } from "./remote-picker.ts";

/** How long a member may take to accept a connection. The kernel would try a dead node for two minutes. */
export const DIAL_TIMEOUT_MS = 10_000;
/** Go's default, which etcd's gateway has on both of its sides. */
const KEEPALIVE_IDLE_MS = 15_000;

/** A connection to a member, from the dial until it closes. It may carry one client's connection. */
export class Link {
  readonly remote: Remote;
  readonly member: Socket;
  /** Resolves once the member has accepted the connection. */
  readonly connected: Promise<void>;
  #client: Socket | undefined;

  constructor(remote: Remote, clock: Clock) {
    const member = connect({ host: remote.host, port: remote.port, allowHalfOpen: true, noDelay: true });
    const timer = clock.after(DIAL_TIMEOUT_MS, () => this.cancelDial("the connection attempt timed out"));
    this.remote = remote;
    this.member = member;
    this.connected = new Promise((resolve, reject) => {
      member.on("error", reject).once("close", () => timer.cancel());
      member.once("connect", () => {
        timer.cancel();
        resolve();
      });
    });
  }

  /** Pipes data in both directions. When either socket fails, the other is destroyed. */
  carry(client: Socket): void {
    this.#client = client;
    if (client.destroyed) return void this.member.destroy();
    for (const [from, to] of [
      [client, this.member],
      [this.member, client],
    ] as const) {
      enableTcpKeepalive(from, KEEPALIVE_IDLE_MS);
      from.pipe(to);
      // After an orderly close in both directions, the other socket may still have data to send. It closes by itself.
      from.on("close", (hadError) => {
        if (hadError || !from.readableEnded || !from.writableFinished) to.destroy();
      });
    }
  }

  /** Makes `connected` reject. It does nothing once the member has accepted the connection. */
  cancelDial(reason: string): void {
    if (this.member.connecting) this.member.destroy(new Error(reason));
  }

  /**
   * Resets the client's connection and the member's. Unlike a close, that discards the requests which the kernel has not
   * delivered, so a machine that returns cannot apply a write long after its client was told of the failure.
   */
  reset(): void {
    if (!this.#client) return;
    for (const socket of [this.member, this.#client]) {
      // libuv refuses to reset a socket whose shutdown is pending.
      if (socket.destroyed || socket.writableEnded !== socket.writableFinished) socket.destroy();
      else socket.resetAndDestroy();
    }
  }
}
