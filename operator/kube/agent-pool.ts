import { Agent as HttpAgent } from "node:http";
import { Agent as HttpsAgent, type AgentOptions } from "node:https";
import type { Credentials, TlsMaterial } from "./connection.ts";

/**
 * The maximum number of connections for ordinary calls. Further calls wait for a free one. Watches use separate
 * connections.
 */
const CALL_CONNECTIONS_MAX = 32;
/** The TCP keep-alive delay for idle connections. */
const KEEP_ALIVE_MS = 30_000;

/** Whether a connection carries ordinary calls or a watch. */
export type ConnectionPurpose = "call" | "watch";

type Agents = Readonly<Record<ConnectionPurpose, HttpAgent>>;

/** Holds the keep-alive HTTP agents for the API server, and re-creates them when the TLS certificates change. */
export class AgentPool {
  readonly #isTls: boolean;
  #agents: Agents | undefined;
  #fingerprint = "";

  constructor(server: URL) {
    this.#isTls = server.protocol === "https:";
  }

  /** Returns the agent to use with these credentials. */
  agentFor(credentials: Credentials, purpose: ConnectionPurpose): HttpAgent {
    if (credentials.agent) return credentials.agent;
    const fingerprint = tlsFingerprint(credentials.tls);
    if (!this.#agents || fingerprint !== this.#fingerprint) {
      this.#closeIdleSockets();
      this.#fingerprint = fingerprint;
      this.#agents = {
        call: this.#createAgent(credentials.tls, CALL_CONNECTIONS_MAX),
        watch: this.#createAgent(credentials.tls),
      };
    }
    return this.#agents[purpose];
  }

  /** Closes every connection, including those in use. */
  close(): void {
    for (const agent of Object.values(this.#agents ?? {})) agent.destroy();
    this.#agents = undefined;
  }

  #createAgent(tls: TlsMaterial, maxSockets = Infinity): HttpAgent {
    const options: AgentOptions = { ...tls, keepAlive: true, keepAliveMsecs: KEEP_ALIVE_MS, maxSockets };
    return this.#isTls ? new HttpsAgent(options) : new HttpAgent(options);
  }

  /** Closes the idle connections. Those in use are left to finish, and their agent gets no new requests. */
  #closeIdleSockets(): void {
    for (const agent of Object.values(this.#agents ?? {})) {
      for (const socket of Object.values(agent.freeSockets).flat()) socket?.destroy();
    }
  }
}

function tlsFingerprint({ ca, cert, key, servername, rejectUnauthorized }: TlsMaterial): string {
  const encoded = [ca, cert, key].map((material) => material?.toString("base64") ?? "");
  return [...encoded, servername, rejectUnauthorized].join("|");
}
