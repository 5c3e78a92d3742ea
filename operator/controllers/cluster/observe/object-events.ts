import { SHORT_CALL_LIMITS } from "../../../kube/api-call.ts";
import { eventKind } from "../../../kube/kinds.ts";
import type { KubeClient } from "../../../kube/kube-client.ts";

/**
 * The length to which a storage provider's message is truncated. One condition may have to hold a message for every
 * claim.
 */
const MAX_MESSAGE_LENGTH = 300;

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

/** Formats the reason and the message of an event or a condition, for use in a message. */
export function eventText(reason: string, message = ""): string {
  if (message === "") return reason;
  return `${reason}: ${message.length > MAX_MESSAGE_LENGTH ? `${message.slice(0, MAX_MESSAGE_LENGTH)}…` : message}`;
}

function eventTimeMs({ series, deprecatedLastTimestamp, eventTime, metadata }: StoredEvent): number {
  const time = series?.lastObservedTime ?? deprecatedLastTimestamp ?? eventTime ?? metadata.creationTimestamp;
  return time === undefined ? 0 : new Date(time).getTime();
}
