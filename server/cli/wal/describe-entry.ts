import { unreachable } from "../../lib/base/assert.ts";
import { hexId } from "../../lib/base/ids.ts";
import { utf8Text } from "../../lib/base/utf8-text.ts";
import { requestOfEntry } from "../../lib/proto/entry-request.ts";
import { decodeConfChange, decodeConfChangeV2 } from "../../lib/proto/raft-codec-confchange.ts";
import {
  ConfChangeTransition,
  ConfChangeType,
  EntryType,
  type ConfChangeSingle,
  type ConfChangeV2,
  type Entry,
} from "../../lib/proto/raft-message.ts";

/** Returns a human-readable description of a Raft log entry: its type, and its content as one line of JSON. */
export function describeEntry(entry: Entry): { readonly type: string; readonly json: string } {
  switch (entry.type) {
    case EntryType.Normal:
      return describeRequest(entry);
    case EntryType.ConfChange: {
      const { id, type, nodeId, context } = decodeConfChange(entry.data);
      const change = { id: hexId(id), change: changeName(type), node: hexId(nodeId), context: contextToJson(context) };
      return { type: "conf-change", json: JSON.stringify(change) };
    }
    case EntryType.ConfChangeV2: {
      const change = decodeConfChangeV2(entry.data);
      const { transition, changes, context } = change;
      const summary = {
        phase: changePhase(change),
        transition: transitionName(transition),
        changes: changes.map(describeChange),
      };
      return { type: "conf-change-v2", json: JSON.stringify({ ...summary, context: contextToJson(context) }) };
    }
    default:
      return unreachable(entry.type);
  }
}

function describeRequest(entry: Entry): { readonly type: string; readonly json: string } {
  const { data } = entry;
  // A new leader begins its term with an empty entry.
  if (data === undefined || data.length === 0) return { type: "empty", json: "{}" };
  const request = requestOfEntry(entry);
  return { type: request ? "request" : "undecodable", json: JSON.stringify(request ?? { data }, jsonReplacer) };
}

/** Omits default values, as protobuf does, and shows byte strings as text if they are printable. */
function jsonReplacer(key: string, value: unknown): unknown {
  if (key === "$typeName" || key === "$unknown") return undefined;
  if (value instanceof Uint8Array) return value.length === 0 ? undefined : bytesToJson(value);
  if (typeof value === "bigint") return value === 0n ? undefined : value.toString();
  if (isOneof(value)) return oneofToJson(value);
  if (Array.isArray(value)) return value.length === 0 ? undefined : value;
  return value === "" || value === 0 || value === false ? undefined : value;
}

interface Oneof {
  readonly case: string | undefined;
  readonly value?: unknown;
}

/** Shows the selected field of a oneof, even if its value is zero. */
function oneofToJson({ case: name, value }: Oneof): unknown {
  if (name === undefined) return undefined;
  return { [name]: typeof value === "bigint" ? value.toString() : value };
}

function isOneof(value: unknown): value is Oneof {
  return typeof value === "object" && value !== null && "case" in value;
}

function bytesToJson(bytes: Uint8Array): unknown {
  const text = utf8Text(bytes);
  if (text !== undefined && !/\p{Cc}/u.test(text)) return text;
  return { base64: Buffer.from(bytes).toString("base64") };
}

/** Returns the phase of a membership change. A joint consensus change has two phases, and a simple change has one. */
function changePhase({ transition, changes }: ConfChangeV2): string {
  if (changes.length === 0) return "leave-joint";
  return transition === ConfChangeTransition.Auto && changes.length === 1 ? "simple" : "enter-joint";
}

function describeChange({ type, nodeId }: ConfChangeSingle): unknown {
  return { change: changeName(type), node: hexId(nodeId) };
}

function changeName(type: ConfChangeType): string {
  const names = {
    [ConfChangeType.AddNode]: "add-node",
    [ConfChangeType.RemoveNode]: "remove-node",
    [ConfChangeType.UpdateNode]: "update-node",
    [ConfChangeType.AddLearnerNode]: "add-learner-node",
  };
  return names[type];
}

function transitionName(transition: ConfChangeTransition): string {
  const names = {
    [ConfChangeTransition.Auto]: "auto",
    [ConfChangeTransition.JointImplicit]: "joint-implicit",
    [ConfChangeTransition.JointExplicit]: "joint-explicit",
  };
  return names[transition];
}

/**
 * Returns the context of a change without parsing it. The context is JSON itself, but its IDs are too large for
 * JavaScript's numbers.
 */
function contextToJson(context: Uint8Array | undefined): unknown {
  return context === undefined || context.length === 0 ? undefined : bytesToJson(context);
}
