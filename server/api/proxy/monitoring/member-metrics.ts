import { get as getHttp } from "node:http";
import { get as getHttps } from "node:https";
import { isEncrypted } from "../../../client/grpc-target.ts";
import type { MetricsText } from "../../../observability/metrics/scrape-response.ts";
import type { UpstreamTls } from "../upstream/upstream-channel.ts";

/** How long a member may take to respond. */
const TIMEOUT_MS = 10_000;

/** Fetches a member's metrics over HTTP, or over HTTPS if the gRPC connection to it also uses TLS. */
export function fetchMemberMetrics(endpoint: string, tls: UpstreamTls | undefined): Promise<MetricsText> {
  const scheme = isEncrypted(endpoint, tls) ? "https" : "http";
  const base = /^https?:/.test(endpoint) ? endpoint : `${scheme}://${endpoint}`;
  const url = new URL("/metrics", base);
  const options = url.protocol === "https:" ? { ...tls?.pems(), rejectUnauthorized: !tls?.isUnverified } : {};
  return new Promise((resolve, reject) => {
    const request = (url.protocol === "https:" ? getHttps : getHttp)(url, options, (response) => {
      const chunks: Buffer[] = [];
      response.on("data", (chunk: Buffer) => chunks.push(chunk));
      response.on("error", reject);
      response.on("end", () => {
        resolve({ contentType: "text/plain; version=0.0.4", text: Buffer.concat(chunks).toString("utf8") });
      });
    });
    request.setTimeout(TIMEOUT_MS, () => request.destroy(new Error(`${url.href} does not respond`)));
    request.on("error", reject);
  });
}
