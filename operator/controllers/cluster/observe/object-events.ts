import { SHORT_CALL_LIMITS } from "../../../kube/api-call.ts";
import { eventKind } from "../../../kube/kinds.ts";
import type { KubeClient } from "../../../kube/kube-client.ts";

/** An event, as the API server returns it. */
export type StoredEvent = NonNullable<(typeof eventKind)["objects"]>;

/**
 * Lists the events about the objects of one kind, or about the one with this name, oldest first. Events only add detail
 * to a message, so a failed request counts as no events.
 */
export async function objectEvents(
  client: KubeClient,
  namespace: string,
  kind: string,
  name?: string,
): Promise<readonly StoredEvent[]> {
  const fieldSelector = `regarding.kind=${kind}${name === undefined ? "" : `,regarding.name=${name}`}`;
  const events = await client.list(eventKind, { namespace, fieldSelector }, SHORT_CALL_LIMITS).catch(() => undefined);
  return (events?.items ?? []).toSorted((a, b) => eventTimeMs(a) - eventTimeMs(b));
}

function eventTimeMs({ series, deprecatedLastTimestamp, eventTime, metadata }: StoredEvent): number {
  const time = series?.lastObservedTime ?? deprecatedLastTimestamp ?? eventTime ?? metadata.creationTimestamp;
  return time === undefined ? 0 : new Date(time).getTime();
}
