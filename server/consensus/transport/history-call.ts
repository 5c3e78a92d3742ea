import { type ClusterId, hexId, parseHexId } from "../../lib/base/ids.ts";
import { formatTermHistory, parseTermHistory } from "../../lib/base/term-history.ts";
import type { LogHistory } from "../../lib/ports/log-comparison.ts";
import { PeerCallError } from "../../lib/ports/peer-call-error.ts";
import { requireMethod, sendBody, type Exchange } from "./http-exchange.ts";
import { getHeader } from "./network-identity.ts";
import type { PeerClient, PeerResponse } from "./peer-client.ts";

/** Kvorum's own path for a member's term history. */
export const HISTORY_PATH = "/kvorum/history";
/** The cluster's and the member's IDs, the commit index and the last index, separated by spaces. */
const POSITION_HEADER = "X-Kvorum-Position";
/** A call may have to open a connection to the other site first. */
const TIMEOUT_MS = 3000;

/** Responds with this member's history. It does so for any caller, because an older copy may not know the caller. */
export function serveHistory(exchange: Exchange, clusterId: ClusterId, history: LogHistory): void {
  if (!requireMethod(exchange, "GET")) return;
  const { memberId, commit, lastIndex, terms } = history;
  exchange.response.setHeader(POSITION_HEADER, [hexId(clusterId), hexId(memberId), commit, lastIndex].join(" "));
  sendBody(exchange, "application/json", formatTermHistory(terms));
}

/** Requests the history from the first of these URLs at which a member of this cluster responds. */
export async function fetchHistory(
  client: PeerClient,
  clusterId: ClusterId,
  urls: readonly string[],
): Promise<LogHistory> {
  for (const url of new Set(urls)) {
    const call = { method: "GET", url, path: HISTORY_PATH, headers: {}, timeoutMs: TIMEOUT_MS } as const;
    const response = await client.call({ ...call, isIdempotent: true }).catch(() => undefined);
    const history = response?.status === 200 ? parseHistory(response, clusterId) : undefined;
    if (history) return history;
  }
  throw new PeerCallError(`GET ${HISTORY_PATH}: no member of this cluster responded at ${urls.join(",")}`);
}

function parseHistory({ headers, body }: PeerResponse, clusterId: ClusterId): LogHistory | undefined {
  const [, cluster = "", member = "", commit, lastIndex] =
    /^(\S+) (\S+) (\d{1,15}) (\d{1,15})$/.exec(getHeader(headers, POSITION_HEADER) ?? "") ?? [];
  const [memberId, terms] = [parseHexId(member), parseTermHistory(body.toString("utf8"))];
  if (parseHexId(cluster) !== clusterId || memberId === undefined || !terms) return undefined;
  return { memberId, terms, commit: Number(commit), lastIndex: Number(lastIndex) };
}
