import { readFileSync } from "node:fs";
import { connect, type ClientHttp2Session } from "node:http2";
import { connect as connectTcp } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { connect as connectTls, createSecureContext, type SecureContext } from "node:tls";
import { fromBinary } from "@bufbuild/protobuf";
import { MessageReader } from "#/server/api/grpc/message-reader.ts";
import { Lease, LeaseKeepAliveResponseSchema, Watch } from "#/server/lib/proto/gen/rpc_pb.js";
import type { ClientTls } from "#/test/support/clients/etcd-client.ts";
import { atEnd } from "#/test/support/harness/lifetime.ts";
import { type RawCall, rawCall } from "#/test/support/network/greedy-host.ts";

const RETRY_MS = 5000;
const RENEW_EVERY_MS = 10_000;
/** All agents renew this lease. */
export const LEASE_ID = 7n;
const RENEWAL = rawCall(Lease.method.leaseKeepAlive, { ID: LEASE_ID });
const WATCH = rawCall(Watch.method.watch, {
  requestUnion: { case: "createRequest", value: { key: Buffer.from("a") } },
});

export function clientContext({ caFile, certFile, keyFile }: ClientTls): SecureContext {
  return createSecureContext({ ca: readFileSync(caFile), cert: readFileSync(certFile), key: readFileSync(keyFile) });
}

/** A client with one TLS connection, a lease and two watches. It reconnects until the test ends. */
export class Agent {
  /** Whether the current connection has had a renewal. */
  isServed = false;
  /** How often a connection was closed after it had been served. */
  cuts = 0;
  /** Resolves when the first connection has been served or closed. */
  readonly firstAttempt = Promise.withResolvers<void>();
  #session: ClientHttp2Session | undefined;
  #isStopped = false;

  constructor(url: string, localAddress: string, secureContext: SecureContext) {
    atEnd(() => this.stop());
    void this.#run(new URL(url), localAddress, secureContext);
  }

  stop(): void {
    this.#isStopped = true;
    this.#session?.destroy();
  }

  async #run(url: URL, localAddress: string, secureContext: SecureContext): Promise<void> {
    while (!this.#isStopped) {
      const socket = connectTcp({ host: url.hostname, port: Number(url.port), localAddress }).on("error", ignore);
      const options = { socket, secureContext, servername: "localhost", ALPNProtocols: ["h2"] };
      const session = connect(url, { createConnection: () => connectTls(options) }).on("error", ignore);
      this.#session = session;
      await this.#serve(session);
      this.firstAttempt.resolve();
      session.destroy();
      if (this.isServed) this.cuts++;
      this.isServed = false;
      await sleep(RETRY_MS, undefined, { ref: false });
    }
  }

  async #serve(session: ClientHttp2Session): Promise<void> {
    const open = ({ path }: RawCall) =>
      session.request({ ":method": "POST", ":path": path, "content-type": "application/grpc" }).on("error", ignore);
    open(WATCH)
      .resume()
      .write(Buffer.concat([WATCH.body, WATCH.body]));
    const [renewals, reader] = [open(RENEWAL), new MessageReader(1024)];
    renewals.on("data", (chunk: Buffer) =>
      reader.read(chunk, (message) => (this.isServed = fromBinary(LeaseKeepAliveResponseSchema, message).TTL > 0n)),
    );
    renewals.once("data", () => this.firstAttempt.resolve());
    renewals.write(RENEWAL.body);
    const timer = setInterval(() => renewals.write(RENEWAL.body), RENEW_EVERY_MS);
    await new Promise((resolve) => renewals.once("close", resolve));
    clearInterval(timer);
  }
}

function ignore(): void {}
