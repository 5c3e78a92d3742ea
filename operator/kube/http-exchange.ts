import { request as httpRequest, type Agent, type IncomingMessage } from "node:http";
import { request as httpsRequest } from "node:https";
import { KubeError } from "./kube-error.ts";

/** The maximum size of a response. A list page of 500 objects fits only if few of them have the maximum object size. */
const MAX_RESPONSE_BYTES = 256 * 1024 * 1024;

/** One HTTP request. */
export interface HttpCall {
  readonly method: string;
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | undefined;
  readonly agent: Agent;
  readonly signal: AbortSignal;
}

/** Sends a request, and resolves with the response as soon as its headers have arrived. */
export function openExchange({ method, url, headers, body, agent, signal }: HttpCall): Promise<IncomingMessage> {
  const send = url.protocol === "https:" ? httpsRequest : httpRequest;
  return new Promise((resolve, reject) => {
    const request = send(url, { method, headers, agent, signal }, resolve);
    request.on("error", reject);
    request.end(body);
  });
}

/** Reads the whole body of a response. */
export async function readBody(response: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > MAX_RESPONSE_BYTES) {
      throw new KubeError({ kind: "Invalid", causes: [] }, `the response exceeds ${String(MAX_RESPONSE_BYTES)} bytes`);
    }
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString("utf8");
}

/** Error codes that mean that no connection was established, so the server has not seen the request. */
const NOT_SENT_CODES: ReadonlySet<string> = new Set([
  "ECONNREFUSED",
  "ENOTFOUND",
  "EAI_AGAIN",
  "EHOSTUNREACH",
  "ENETUNREACH",
  "CERT_HAS_EXPIRED",
  "DEPTH_ZERO_SELF_SIGNED_CERT",
  "SELF_SIGNED_CERT_IN_CHAIN",
  "UNABLE_TO_GET_ISSUER_CERT_LOCALLY",
  "UNABLE_TO_VERIFY_LEAF_SIGNATURE",
  "ERR_TLS_CERT_ALTNAME_INVALID",
]);

/** Converts a connection error into a `KubeError`. */
export function connectionFault(error: unknown, server: string): KubeError {
  const code = error instanceof Error && "code" in error ? String(error.code) : "";
  const text = error instanceof Error ? error.message || code : String(error);
  return new KubeError(
    { kind: "Unavailable", isSent: !NOT_SENT_CODES.has(code) },
    `the API server at ${server} cannot be reached: ${text}`,
    { cause: error },
  );
}
