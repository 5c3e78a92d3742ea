import type { IncomingHttpHeaders } from "node:http";
import { promisify } from "node:util";
import { constants, gzip } from "node:zlib";

/** Metrics in the Prometheus text format, and their content type. */
export interface MetricsText {
  readonly contentType: string;
  readonly text: string;
}

/** The headers and the body that answer a scrape. */
export interface ScrapeResponse {
  readonly headers: Readonly<Record<string, string | number>>;
  readonly body: string | Uint8Array;
}

/** Matches an item of Accept-Encoding that allows gzip. */
const ACCEPTS_GZIP = /^gzip(?:;q=(?!0(?:\.0*)?$)[\d.]+)?$/i;

/** Scrapes that share a text also share its compression, so that they cannot fill the thread pool. */
const compressed = new WeakMap<MetricsText, Promise<Uint8Array>>();

/** Encodes metrics for a request. If it accepts gzip, the thread pool compresses them. */
export async function scrapeResponse(metrics: MetricsText, request: IncomingHttpHeaders): Promise<ScrapeResponse> {
  const encodings = (request["accept-encoding"] ?? "").replaceAll(/\s/g, "").split(",");
  const isCompressed = encodings.some((encoding) => ACCEPTS_GZIP.test(encoding));
  const body = isCompressed ? await compress(metrics) : metrics.text;
  const headers = { "Content-Type": metrics.contentType, "Content-Length": Buffer.byteLength(body) };
  return { headers: isCompressed ? { ...headers, "Content-Encoding": "gzip" } : headers, body };
}

function compress(metrics: MetricsText): Promise<Uint8Array> {
  const body = compressed.get(metrics) ?? promisify(gzip)(metrics.text, { level: constants.Z_BEST_SPEED });
  compressed.set(metrics, body);
  return body;
}
