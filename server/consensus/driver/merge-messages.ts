import { MessageType, type Message } from "../../lib/proto/raft-message.ts";
import { payloadSize } from "../../lib/proto/payload-size.ts";

/** Appends are merged up to this many bytes of entries. Above that, the overhead of another message is negligible. */
const MAX_MERGED_BYTES = 64 * 1024;

/**
 * Merges consecutive appends, or consecutive acknowledgements, to the same peer. Raft sends an append for each batch of
 * proposals and for each commit, and a follower acknowledges each one. A merged message is one that Raft could have
 * sent itself.
 */
export function mergeMessages(messages: readonly Message[]): readonly Message[] {
  if (messages.length < 2) return messages;
  const result: Message[] = [];
  for (const message of messages) {
    const position = result.findLastIndex(({ to }) => to === message.to);
    const previous = position < 0 ? undefined : result[position];
    const merged = previous && tryMerge(previous, message);
    if (merged) result[position] = merged;
    else result.push(message);
  }
  return result;
}

function tryMerge(first: Message, second: Message): Message | undefined {
  if (first.type !== second.type || first.term !== second.term) return undefined;
  if (first.type === MessageType.App) return tryMergeAppends(first, second);
  const areAcknowledgements = first.type === MessageType.AppResp && !first.reject && !second.reject;
  return areAcknowledgements && first.index <= second.index ? second : undefined;
}

function tryMergeAppends(first: Message, second: Message): Message | undefined {
  if (second.index !== first.index + first.entries.length) return undefined;
  if (first.entries.length === 0) return second;
  if (second.entries.length === 0) return { ...first, commit: second.commit };
  if (payloadSize(first.entries) + payloadSize(second.entries) > MAX_MERGED_BYTES) return undefined;
  return { ...first, entries: first.entries.concat(second.entries), commit: second.commit };
}
