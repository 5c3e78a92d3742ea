import { podKind } from "../../kube/kinds.ts";
import { resourcePath } from "../../kube/resource-kind.ts";
import { statusMessage, type StatusBody } from "../../kube/status-fault.ts";
import { getText } from "../kubectl/get-text.ts";
import type { MemberPod, Session } from "../session.ts";

/** The most that the plugin reads of one log. By default, the kubelet rotates a log at 10 MiB. */
export const MAX_LOG_BYTES = 64 * 2 ** 20;
const LOG_TIMEOUT_MS = 60_000;

/** The parameters of a request for a pod's log, under the names that Kubernetes uses. */
export interface LogQuery {
  readonly container: string;
  readonly previous: boolean;
  readonly tailLines?: number;
  readonly sinceTime?: string;
  readonly timestamps?: boolean;
  readonly limitBytes?: number;
}

/** Reads the log of a container. Rejects with the API server's message. */
export async function readPodLog(session: Session, { metadata }: MemberPod, query: LogQuery): Promise<string> {
  const { name, namespace = "" } = metadata;
  const parameters = Object.entries({ limitBytes: MAX_LOG_BYTES, ...query }).map(([key, value]) => [
    key,
    String(value),
  ]);
  const path = `${resourcePath(podKind, { namespace, name, subresource: "log" })}?${new URLSearchParams(parameters).toString()}`;
  const { status, text } = await getText(session.connection, path, AbortSignal.timeout(LOG_TIMEOUT_MS));
  if (status === 200) return text;
  throw new Error(text.startsWith("{") ? statusMessage(status, JSON.parse(text) as StatusBody) : text.trim());
}
