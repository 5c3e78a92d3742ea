import { connect, type Socket } from "node:net";
import type { Clock } from "../../../lib/ports/clock.ts";
import { enableTcpKeepalive } from "../../../lib/ports/tcp-keepalive.ts";
import type { Remote } from "./remote-picker.ts";

/** How long a member may take to accept a connection. The kernel would try a dead node for two minutes. */
export const DIAL_TIMEOUT_MS = 10_000;
/** Go's default, which etcd's gateway has on both of its sides. */
const KEEPALIVE_IDLE_MS = 15_000;
/** A connection gets the larger buffer once a read has filled the first. */
const FIRST_BUFFER_BYTES = 2 * 1024;
const BUFFER_BYTES = 64 * 1024;

/** A connection to a member, from the dial until it closes. It may carry one client's connection. */
export class Link {
  readonly remote: Remote;
  readonly member: Socket;
  /** Resolves once the member has accepted the connection. */
  readonly connected: Promise<void>;
  #client: Socket | undefined;
  #onMemberData: (() => void) | undefined;
  /** Receives all of the member's data. Node would allocate a buffer for each read, which costs a quarter of the CPU time. */
  #buffer = Buffer.allocUnsafeSlow(FIRST_BUFFER_BYTES);

  constructor(remote: Remote, clock: Clock) {
    const onread = { buffer: () => this.#buffer, callback: (length: number) => this.#relayResponses(length) };
    const member = connect({ host: remote.host, port: remote.port, allowHalfOpen: true, noDelay: true, onread });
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
  carry(client: Socket, onMemberData?: () => void): void {
    this.#client = client;
    this.#onMemberData = onMemberData;
    if (client.destroyed) return void this.member.destroy();
    client.pipe(this.member);
    this.member.once("end", () => client.end()).resume();
    for (const [from, to] of [
      [client, this.member],
      [this.member, client],
    ] as const) {
      enableTcpKeepalive(from, KEEPALIVE_IDLE_MS);
      // After an orderly close in both directions, the other socket may still have data to send. It closes by itself.
      from.on("close", (hadError) => {
        if (hadError || !from.readableEnded || !from.writableFinished) to.destroy();
      });
    }
  }

  /** Returns false to stop reading while the client's socket still needs the buffer. */
  #relayResponses(length: number): boolean {
    const [client, bytes] = [this.#client, this.#buffer.subarray(0, length)];
    if (!client) return true;
    this.#onMemberData?.();
    if (length === this.#buffer.length && length < BUFFER_BYTES) this.#buffer = Buffer.allocUnsafeSlow(BUFFER_BYTES);
    client.write(bytes, this.#onWritten);
    return client.writableLength === 0;
  }

  readonly #onWritten = (): void => {
    if (this.#client?.writableLength === 0) this.member.resume();
  };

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
