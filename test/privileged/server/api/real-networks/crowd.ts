import { once } from "node:events";
import { connect } from "node:http2";

const CONCURRENT_HANDSHAKES = 20;

/** Connections that each hold an open gRPC stream. They make a member's stop long. */
export class Crowd implements Disposable {
  readonly #sessions = [];
  /** The number of connections that have got a GOAWAY. */
  drained = 0;

  static async connect(url: string, count: number, tls = {}): Promise<Crowd> {
    const crowd = new Crowd();
    while (crowd.#sessions.length < count)
      await Promise.all(Array.from({ length: CONCURRENT_HANDSHAKES }, () => crowd.#add(url, tls)));
    return crowd;
  }

  [Symbol.dispose](): void {
    for (const session of this.#sessions) session.destroy();
  }

  async #add(url: string, tls): Promise<void> {
    const session = connect(url, tls).on("error", () => undefined);
    this.#sessions.push(session);
    session.once("goaway", () => this.drained++);
    await once(session, "remoteSettings");
    const headers = { ":method": "POST", ":path": "/etcdserverpb.Watch/Watch", "content-type": "application/grpc" };
    const stream = session.request(headers).on("error", () => undefined);
    stream.once("response", () => stream.close()).resume();
  }
}
