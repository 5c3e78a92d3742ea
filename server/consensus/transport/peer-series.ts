import { Distribution } from "../../lib/base/distribution.ts";
import type { NodeId } from "../../lib/base/ids.ts";
import type { LabeledValue, Metrics } from "../../lib/ports/metrics.ts";

const PREFIX = "etcd_network_";

/** Returns the labels of a peer's series. */
export type LabelsOf = (peer: NodeId) => Readonly<Record<string, string>>;

/** Returns a peer's value of a counter or a gauge, which the caller changes. The first call creates the series. */
export type ValueOf = (peer: NodeId) => { value: number };

/**
 * Registers metrics that have one series for each peer. Some change with every message, so they hold plain numbers and
 * get their labels only at a scrape.
 */
export class PeerSeries {
  readonly #metrics: Metrics | undefined;
  readonly #isRemoved: (id: NodeId) => boolean;
  readonly #tables: Map<NodeId, unknown>[] = [];

  constructor(metrics: Metrics | undefined, isRemoved: (id: NodeId) => boolean) {
    this.#metrics = metrics;
    this.#isRemoved = isRemoved;
  }

  counter(name: string, help: string, labelsOf: LabelsOf): ValueOf {
    const { table, entryOf } = this.#addTable(() => ({ value: 0 }));
    this.#metrics?.counterFunc(PREFIX + name, help, () => labeledValues(table, labelsOf));
    return entryOf;
  }

  gauge(name: string, help: string, labelsOf: LabelsOf): ValueOf {
    const { table, entryOf } = this.#addTable(() => ({ value: 0 }));
    this.#metrics?.gaugeFunc(PREFIX + name, help, () => labeledValues(table, labelsOf));
    return entryOf;
  }

  /** Returns the function that observes a value. */
  histogram(
    name: string,
    help: string,
    labelsOf: LabelsOf,
    bounds: readonly number[],
  ): (peer: NodeId, value: number) => void {
    const { table, entryOf } = this.#addTable(() => new Distribution(bounds));
    this.#metrics?.histogramFunc(PREFIX + name, help, () =>
      Array.from(table, ([peer, distribution]) => ({ labels: labelsOf(peer), distribution })),
    );
    return (peer, value) => entryOf(peer).observe(value);
  }

  /** Drops a peer's series from every metric. */
  forget(peer: NodeId): void {
    for (const table of this.#tables) table.delete(peer);
  }

  #addTable<T>(create: () => T): { readonly table: ReadonlyMap<NodeId, T>; readonly entryOf: (peer: NodeId) => T } {
    const table = new Map<NodeId, T>();
    this.#tables.push(table);
    const add = (peer: NodeId): T => {
      const entry = create();
      // A removed member's transfers end after its removal, and it may keep sending.
      if (!this.#isRemoved(peer)) table.set(peer, entry);
      return entry;
    };
    return { table, entryOf: (peer) => table.get(peer) ?? add(peer) };
  }
}

function labeledValues(table: ReadonlyMap<NodeId, { value: number }>, labelsOf: LabelsOf): readonly LabeledValue[] {
  return Array.from(table, ([peer, { value }]) => ({ labels: labelsOf(peer), value }));
}
