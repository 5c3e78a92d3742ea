import type { Agent } from "node:http";

/** The certificates and options for a TLS connection to the API server. */
export interface TlsMaterial {
  readonly ca?: string | Buffer;
  readonly cert?: string | Buffer;
  readonly key?: string | Buffer;
  readonly servername?: string;
  readonly rejectUnauthorized?: boolean;
}

/** The current credentials for a request. Tokens are renewed and certificates are rotated while the operator runs. */
export interface Credentials {
  readonly headers: Readonly<Record<string, string>>;
  readonly tls: TlsMaterial;
  /** The HTTP agent to use instead of the default one when requests go through a proxy. */
  readonly agent?: Agent;
}

/** The API server's address, and the credentials for it. */
export interface Connection {
  /** The URL of the API server: `https://host:port`, followed by a path if the API server is behind a reverse proxy. */
  readonly server: string;
  /** The namespace of the operator itself, or of the kubeconfig's context. */
  readonly namespace: string | undefined;
  credentials(): Promise<Credentials>;
  /** Called when the API server has refused the credentials, so that cached ones are not used again. */
  onUnauthorized?(): void;
}

/** Thrown when the configuration does not allow a connection to the API server. The message is meant for the user. */
export class ConnectionError extends Error {
  override readonly name = "ConnectionError";
}

/** Thrown when the kubeconfig lacks the requested context. */
export class UnknownContextError extends ConnectionError {}
