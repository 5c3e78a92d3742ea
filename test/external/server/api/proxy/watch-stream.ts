import { onTestFinished } from "vitest";
import type { Client } from "#/server/client/client.ts";
import type { WatchResponse } from "#/server/lib/proto/gen/rpc_pb.js";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { comparable } from "./comparable.ts";

type Request = Parameters<ReturnType<Client["watch"]["watch"]>["send"]>[0];
type CreateRequest = Extract<NonNullable<Request["requestUnion"]>, { readonly case: "createRequest" }>["value"];

/** A client's watch stream that records all responses. */
export interface RecordedWatchStream {
  create(value: CreateRequest): Promise<void>;
  cancel(watchId: bigint): Promise<void>;
  /** Waits until at least the given numbers of responses, events and canceled watches have arrived. */
  waitFor(counts: {
    readonly responses?: number;
    readonly events?: number;
    readonly cancellations?: number;
  }): Promise<void>;
  /** Returns each watcher's creation and cancellation responses so far, and its events in order. */
  summarize(): unknown;
}

/** Opens a watch stream, which is canceled when the test finishes. */
export function openWatchStream(client: Client, token?: string): RecordedWatchStream {
  const stream = client.watch.watch(token === undefined ? {} : { metadata: { token } });
  const responses: WatchResponse[] = [];
  const read = async (): Promise<void> => {
    for await (const response of stream) responses.push(response);
  };
  read().catch(() => undefined);
  onTestFinished(() => stream.cancel());
  const canceledCount = (): number => responses.filter(({ canceled }) => canceled).length;
  const eventCount = (): number => responses.reduce((sum, response) => sum + response.events.length, 0);
  return {
    create: (value) => stream.send({ requestUnion: { case: "createRequest", value } }),
    cancel: (watchId) => stream.send({ requestUnion: { case: "cancelRequest", value: { watchId } } }),
    async waitFor(counts) {
      await waitUntil(
        JSON.stringify(counts),
        () => {
          const { responses: minResponses = 0, events: minEvents = 0, cancellations: minCanceled = 0 } = counts;
          return responses.length >= minResponses && eventCount() >= minEvents && canceledCount() >= minCanceled
            ? true
            : undefined;
        },
        { everyMs: 10 },
      ).catch((error: unknown) => {
        throw new Error(`so far: ${JSON.stringify(comparable(responses))}`, { cause: error });
      });
    },
    summarize() {
      const ids = [...new Set(responses.map(({ watchId }) => watchId))].toSorted((a, b) => Number(a - b));
      return ids.map((id) => {
        const watcherResponses = responses.filter(({ watchId }) => watchId === id);
        // Compare states and events separately, because the grouping of events into responses depends on timing.
        const states = watcherResponses.filter(
          (response) => response.created || response.canceled || response.compactRevision > 0n,
        );
        return comparable({
          id,
          states: states.map(({ created, canceled, compactRevision }) => ({ created, canceled, compactRevision })),
          events: watcherResponses.flatMap((response) => response.events),
        });
      });
    },
  };
}
