import { parseIdJson } from "../../lib/base/id-json.ts";
import type { NodeId } from "../../lib/base/ids.ts";
import { decodeUtf8 } from "../../lib/base/utf8-text.ts";
import type { ConfState } from "../../lib/proto/raft-message.ts";

interface ConfStateJson {
  readonly voters?: readonly NodeId[];
  readonly learners?: readonly NodeId[];
  readonly voters_outgoing?: readonly NodeId[];
  readonly learners_next?: readonly NodeId[];
  readonly auto_leave?: boolean;
}

/**
 * Encodes the row `confState` of bucket `meta` as etcd does. Empty lists are omitted, and IDs are JSON numbers that may
 * exceed 2^53.
 */
export function confStateJson(state: ConfState): Uint8Array {
  const lists = [
    formatIdList("voters", state.voters),
    formatIdList("learners", state.learners),
    formatIdList("voters_outgoing", state.votersOutgoing),
    formatIdList("learners_next", state.learnersNext),
  ].join("");
  return new TextEncoder().encode(`{${lists}"auto_leave":${state.autoLeave}}`);
}

/** Decodes the row that `confStateJson` encodes. */
export function parseConfState(row: Uint8Array): ConfState {
  const json = parseIdJson(decodeUtf8(row)) as ConfStateJson;
  return {
    voters: json.voters ?? [],
    learners: json.learners ?? [],
    votersOutgoing: json.voters_outgoing ?? [],
    learnersNext: json.learners_next ?? [],
    autoLeave: json.auto_leave ?? false,
  };
}

function formatIdList(name: string, ids: readonly NodeId[]): string {
  return ids.length === 0 ? "" : `"${name}":[${ids.join(",")}],`;
}
