import { atEnd } from "#/test/support/harness/lifetime.ts";
import { Cluster } from "#/test/support/members/cluster.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { TcpProxy } from "#/test/support/network/tcp-proxy.ts";
import type { LoggedProcess } from "#/test/support/processes/logged-process.ts";
import type { ShortLivedCredentials } from "./short-lived-credentials.ts";
import type { SoakContext } from "./soak-part.ts";
import { startSourceProgram } from "./source-program.ts";

/** A running proxy, and the URL at which clients reach it. */
export interface SoakProxy extends LoggedProcess {
  readonly url: string;
}

/** Members with mutual TLS. Their clients and peers connect through relays, which can close every connection. */
export class RelayedCluster {
  readonly credentials: ShortLivedCredentials;
  /** The client URLs that lead through relays. */
  readonly endpoints: string[] = [];
  readonly #context: SoakContext;
  readonly #relays: TcpProxy[] = [];

  constructor(context: SoakContext, credentials: ShortLivedCredentials) {
    this.#context = context;
    this.credentials = credentials;
  }

  async start(size: number, flags: readonly string[]): Promise<void> {
    const cluster = await Cluster.create({
      binary: serverBinary("source-3.7"),
      size,
      tls: this.credentials.tlsOf("member"),
      flags: ["--unsafe-no-fsync", ...flags],
      advertisedPeerPort: (_index, port) => this.#startRelay(port),
    });
    atEnd(() => cluster.destroy(this.#context.keep));
    await cluster.start();
    for (const url of cluster.endpoints) this.endpoints.push(await this.relayed(url));
  }

  /** Returns a URL that leads to the same server through a relay. */
  async relayed(url: string): Promise<string> {
    const { protocol, port } = new URL(url);
    return `${protocol}//127.0.0.1:${String(await this.#startRelay(Number(port)))}`;
  }

  cutConnections(): void {
    for (const relay of this.#relays) relay.cutAll();
  }

  /** Starts a proxy in front of the members. Its clients connect through a relay too. */
  async startProxy(name: "gateway" | "grpc-proxy"): Promise<SoakProxy> {
    const [port = 0] = await freePorts(1);
    const address = `127.0.0.1:${String(port)}`;
    const url = await this.relayed(`https://${address}`);
    const { caFile, certFile, keyFile } = this.credentials.tlsOf("proxy");
    const grpcFlags = [
      ["--advertise-client-url", url, "--cacert", caFile, "--cert", certFile, "--key", keyFile],
      ["--trusted-ca-file", caFile, "--cert-file", certFile, "--key-file", keyFile],
    ].flat();
    const flags = ["--listen-addr", address, "--endpoints", this.endpoints.join()];
    const args = [name, "start", ...flags, ...(name === "gateway" ? [] : grpcFlags)];
    const readyText = name === "gateway" ? "ready to proxy client requests" : "started gRPC proxy";
    return Object.assign(await startSourceProgram(this.#context, { name, program: "etcd", args, readyText }), { url });
  }

  async #startRelay(port: number): Promise<number> {
    const relay = await TcpProxy.start(port, () => undefined);
    atEnd(() => relay.stop());
    this.#relays.push(relay);
    return relay.port;
  }
}
