import { create } from "@bufbuild/protobuf";
import type { Revision } from "#/server/lib/base/ids.ts";
import { WatchRequestSchema, type WatchResponse } from "#/server/lib/proto/gen/rpc_pb.js";
import type { ClientWorld } from "./client-world.ts";
import { eventsToChanges, Violation } from "./history.ts";
import type { SimulatedMember } from "./simulated-member.ts";
import { openStream, type ClientStream } from "./stream-client.ts";
import { WatchRecord } from "./watch-checker.ts";

const RECONNECT_MS = 30;

/**
 * A watch of one key that resumes on another member as etcd's Go client does. It checks that a move keeps its place,
 * and that it gets an empty response only when a move needs one.
 */
export class ResumingWatch {
  readonly record: WatchRecord;
  /** Resolves when the watch has ended for its application. */
  readonly closed: Promise<"compacted" | "canceled">;
  readonly #world: ClientWorld;
  readonly #key: string;
  readonly #onEvent: () => void;
  #nextRevision: Revision;
  /** The highest revision that a member had applied when it began to move this watch. */
  #movedAtRevision: Revision = 0;
  #stream: ClientStream | undefined;
  #ending: "compacted" | "canceled" | undefined;

  constructor(world: ClientWorld, key: string, from: Revision, onEvent = (): void => undefined) {
    this.#world = world;
    this.#key = key;
    this.#nextRevision = from;
    this.#onEvent = onEvent;
    this.record = new WatchRecord(`resuming watch of ${key}`, from, (other) => other === key);
    this.closed = this.#run();
  }

  cancel(): void {
    this.#ending ??= "canceled";
    this.#stream?.cancel();
  }

  async #run(): Promise<"compacted" | "canceled"> {
    for (; this.#ending === undefined; await this.#world.time.sleep(RECONNECT_MS)) {
      const member = this.#world.pickMember();
      if (member) await this.#watchOn(member);
    }
    return this.#ending;
  }

  async #watchOn(member: SimulatedMember): Promise<void> {
    const node = member.node!;
    let appliedRevision = node.machine.mvcc.currentRevision;
    const stopListening = node.impairment.onChange(() => (appliedRevision = node.machine.mvcc.currentRevision));
    const stream = openStream(member, "Watch", (response: WatchResponse) => {
      try {
        this.#onResponse(member, response);
      } catch (error) {
        this.#world.fail(error);
      }
    });
    this.#stream = stream;
    const value = { key: Buffer.from(this.#key), startRevision: BigInt(this.#nextRevision) };
    stream.send(create(WatchRequestSchema, { requestUnion: { case: "createRequest", value } }));
    const fault = await stream.ended;
    stopListening();
    if (fault !== "impaired") return;
    this.#world.count("moved watch");
    this.#movedAtRevision = Math.max(this.#movedAtRevision, appliedRevision);
  }

  #onResponse(member: SimulatedMember, { header, created, canceled, compactRevision, events }: WatchResponse): void {
    const name = `${this.record.watcherName} at ${member.name}`;
    if (canceled) {
      if (compactRevision <= this.#movedAtRevision) {
        throw new Violation(
          `${name} lost its place at ${this.#nextRevision} in a move: the member had applied ${this.#movedAtRevision}, and the cluster has compacted ${compactRevision}`,
        );
      }
      this.#ending = "compacted";
      return this.cancel();
    }
    if (created) return;
    for (const event of events) this.record.recordDelivery(Number(event.kv!.modRevision), eventsToChanges([event]));
    if (events.length === 0) {
      if (!member.node?.impairment.movesStreams || header!.revision < this.#nextRevision)
        throw new Violation(`${name} got an empty response that no move needed`);
      this.#world.count("progress before a move");
      this.record.lastRevision = Number(header!.revision);
    }
    this.#nextRevision = this.record.lastRevision + 1;
    if (events.length > 0) this.#onEvent();
  }
}
