import type { ConfState, Snapshot, SnapshotMetadata } from "./raft-message.ts";
import { bigVarintSize, lengthDelimitedSize, readNested, varintSize, WireReader, WireWriter } from "./wire.ts";

/** The codec for raftpb's Snapshot, SnapshotMetadata and ConfState. It follows the rules in `raft-codec.ts`. */

/** The default for an absent field. */
const EMPTY_CONF_STATE: ConfState = {
  voters: [],
  learners: [],
  votersOutgoing: [],
  learnersNext: [],
  autoLeave: false,
};
const EMPTY_METADATA: SnapshotMetadata = {
  confState: EMPTY_CONF_STATE,
  index: 0,
  term: 0,
};

/** Returns the encoded size of a snapshot, without tag or length. */
export function snapshotSize(snapshot: Snapshot): number {
  const metadata = lengthDelimitedSize(metadataSize(snapshot.metadata));
  return snapshot.data === undefined ? metadata : metadata + lengthDelimitedSize(snapshot.data.length);
}

/** Writes a snapshot. The buffer must have `snapshotSize` bytes free. */
export function writeSnapshot(writer: WireWriter, snapshot: Snapshot): void {
  if (snapshot.data !== undefined) {
    writer.byte(0x0a);
    writer.bytes(snapshot.data);
  }
  writer.byte(0x12);
  writer.varint(metadataSize(snapshot.metadata));
  writeMetadata(writer, snapshot.metadata);
}

/** Reads the rest of the input as raftpb.Snapshot. */
export function readSnapshot(reader: WireReader): Snapshot {
  let data: Uint8Array | undefined;
  let metadata = EMPTY_METADATA;
  while (!reader.done) {
    const tag = reader.tag();
    if (tag === 0x0a) data = reader.bytes();
    else if (tag === 0x12) metadata = readNested(reader, readMetadata);
    else reader.skip(tag, 2);
  }
  return { data, metadata };
}

function metadataSize(metadata: SnapshotMetadata): number {
  const confState = lengthDelimitedSize(confStateSize(metadata.confState));
  return confState + 2 + varintSize(metadata.index) + varintSize(metadata.term);
}

function writeMetadata(writer: WireWriter, metadata: SnapshotMetadata): void {
  writer.byte(0x0a);
  writer.varint(confStateSize(metadata.confState));
  writeConfState(writer, metadata.confState);
  writer.byte(0x10);
  writer.varint(metadata.index);
  writer.byte(0x18);
  writer.varint(metadata.term);
}

function readMetadata(reader: WireReader): SnapshotMetadata {
  let confState = EMPTY_CONF_STATE;
  let index = 0;
  let term = 0;
  while (!reader.done) {
    const tag = reader.tag();
    if (tag === 0x0a) confState = readNested(reader, readConfState);
    else if (tag === 0x10) index = reader.varint();
    else if (tag === 0x18) term = reader.varint();
    else reader.skip(tag, 3);
  }
  return { confState, index, term };
}

function confStateSize(state: ConfState): number {
  let size = 2;
  for (const ids of [state.voters, state.learners, state.votersOutgoing, state.learnersNext])
    for (const id of ids) size += 1 + bigVarintSize(id);
  return size;
}

function writeConfState(writer: WireWriter, state: ConfState): void {
  const lists = [state.voters, state.learners, state.votersOutgoing, state.learnersNext];
  for (const [i, ids] of lists.entries())
    for (const id of ids) {
      writer.byte((i + 1) << 3);
      writer.bigVarint(id);
    }
  writer.byte(0x28);
  writer.byte(state.autoLeave ? 1 : 0);
}

/** Encodes a raftpb.ConfState. */
export function encodeConfState(state: ConfState): Uint8Array {
  const writer = new WireWriter(new Uint8Array(confStateSize(state)));
  writeConfState(writer, state);
  return writer.buffer;
}

/** Reads raftpb.ConfState. */
export function decodeConfState(bytes: Uint8Array): ConfState {
  return readConfState(new WireReader(bytes));
}

function readConfState(reader: WireReader): ConfState {
  const lists: bigint[][] = [[], [], [], []];
  let autoLeave = false;
  while (!reader.done) {
    const tag = reader.tag();
    const ids = lists[(tag >>> 3) - 1];
    if (ids !== undefined && (tag & 7) === 0) ids.push(reader.bigVarint());
    else if (ids !== undefined && (tag & 7) === 2) readPackedIds(reader, ids);
    else if (tag === 0x28) autoLeave = reader.bool();
    else reader.skip(tag, 5);
  }
  const [voters = [], learners = [], votersOutgoing = [], learnersNext = []] = lists;
  return { voters, learners, votersOutgoing, learnersNext, autoLeave };
}

/**
 * Reads a packed list of IDs. etcd writes them one by one, but every protobuf reader must also accept the packed
 * encoding.
 */
function readPackedIds(reader: WireReader, ids: bigint[]): void {
  const outer = reader.enter();
  while (!reader.done) ids.push(reader.bigVarint());
  reader.leave(outer);
}
