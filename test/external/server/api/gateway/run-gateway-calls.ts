import { GATEWAY_CALLS, type GatewayCallCase } from "./gateway-calls.ts";

/** A server's response, with server-specific values masked: IDs, terms, sizes and hashes. */
export interface GatewayResult {
  readonly call: string;
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  /** One value for each line of the body. */
  readonly body: readonly unknown[];
}

const COMPARED_HEADERS = [
  "content-type",
  "grpc-metadata-content-type",
  "access-control-allow-origin",
  "access-control-allow-methods",
  "access-control-allow-headers",
];
/** Fields whose values depend on the server, its address or its disk. */
const SERVER_SPECIFIC_FIELDS = new Set(
  "cluster_id member_id raft_term ID leader raftIndex raftTerm raftAppliedIndex dbSize dbSizeInUse hash peerURLs clientURLs".split(
    " ",
  ),
);
const TIMEOUT_MS = 60_000;

/** Makes all calls in `GATEWAY_CALLS` against a new server. */
export async function runGatewayCalls(endpoint: string): Promise<readonly GatewayResult[]> {
  const results: GatewayResult[] = [];
  for (const call of GATEWAY_CALLS) results.push(await runCall(endpoint, call));
  return results;
}

async function runCall(endpoint: string, call: GatewayCallCase): Promise<GatewayResult> {
  const { path, method = "POST", headers = {}, lines, body, text = JSON.stringify(body) } = call;
  const abort = new AbortController();
  const timer = setTimeout(() => {
    abort.abort(new Error(`${path} ${text}: no response`));
  }, TIMEOUT_MS);
  try {
    const response = await fetch(`${endpoint}${path}`, {
      method,
      headers,
      signal: abort.signal,
      ...(method !== "GET" && method !== "OPTIONS" && { body: text }),
    });
    const bodyLines = await readLines(response, lines);
    return {
      call: `${method} ${path} ${text ?? ""} ${JSON.stringify(headers)}`,
      status: response.status,
      headers: Object.fromEntries(
        COMPARED_HEADERS.flatMap((name) => {
          const value = response.headers.get(name);
          return value === null ? [] : [[name, value]];
        }),
      ),
      body: bodyLines.map((line) => normalizeLine(line, call.isMessageIgnored === true)),
    };
  } finally {
    clearTimeout(timer);
    abort.abort();
  }
}

async function readLines(response: Response, count: number | undefined): Promise<readonly string[]> {
  let text = "";
  const decoder = new TextDecoder();
  for await (const chunk of (response.body ?? []) as AsyncIterable<Uint8Array>) {
    text += decoder.decode(chunk, { stream: true });
    const lines = text.split("\n").filter((line) => line !== "");
    if (count !== undefined && lines.length >= count && text.endsWith("\n")) return lines.slice(0, count);
  }
  return text.split("\n").filter((line) => line !== "");
}

interface ResultWithEvents {
  readonly events: unknown;
  readonly header: { revision?: unknown };
}

/** Checks whether a result has watch events. The header revision of such a result is left out of the comparison. */
function hasEvents(value: unknown): value is ResultWithEvents {
  return typeof value === "object" && value !== null && "events" in value;
}

function normalizeLine(line: string, isMessageIgnored: boolean): unknown {
  try {
    return JSON.parse(line, (key, value: unknown) => {
      if (key === "result" && hasEvents(value)) delete value.header.revision;
      if (SERVER_SPECIFIC_FIELDS.has(key) && value !== "7" && value !== "99" && value !== "11") return "own";
      return key === "message" && isMessageIgnored ? "own words" : value;
    });
  } catch {
    return line;
  }
}
