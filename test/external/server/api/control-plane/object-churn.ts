import { setTimeout as sleep } from "node:timers/promises";
import { seededRandom, type Random } from "#/server/lib/base/prng.ts";
import { KubeFailure, type KubeApi, type KubeObject } from "./kube-api.ts";
import { ObjectModel, type StateOrAbsent, type ObjectState } from "./object-model.ts";
import type { WriteTimes } from "./write-times.ts";

const RETRY_PAUSE_MS = 100;
const VALUE_BYTES = 1000;
const MAX_VIOLATIONS = 100;
const KINDS = ["configmaps", "secrets"] as const;
type Kind = (typeof KINDS)[number];

const NOT_FOUND = 404;
const CONFLICT = 409;

/** The number of writers, their pace, and the namespace that they write to. */
export interface ChurnOptions {
  readonly api: KubeApi;
  readonly namespace: string;
  readonly seed: number;
  readonly writers: number;
  /** The number of objects that each writer owns. No other writer changes them. */
  readonly objectsPerWriter: number;
  readonly pauseMs: number;
  readonly times: WriteTimes;
}

/** A write that failed. */
export interface FailedWrite {
  readonly key: string;
  readonly error: string;
  readonly startedAt: Date;
  readonly tookMs: number;
}

/**
 * Runs writers that create, update and delete their own ConfigMaps and Secrets, and records every response. A quorum
 * read determines the outcome of a write that got no response. At the end, every object is read once more.
 */
export class ObjectChurn {
  /** The resourceVersions of all acknowledged creations and updates. */
  readonly acknowledgedVersions: string[] = [];
  /** The writes that `unanswered` counts, in the order in which they failed. */
  readonly failedWrites: FailedWrite[] = [];
  readonly #options: ChurnOptions;
  readonly #model = new ObjectModel();
  readonly #violations: string[] = [];
  #isStopped = false;
  #running: Promise<unknown> = Promise.resolve();
  #writes = 0;

  constructor(options: ChurnOptions) {
    this.#options = options;
  }

  /** Descriptions of the responses that should be impossible, given that each object has a single writer. */
  get violations(): readonly string[] {
    return this.#violations;
  }

  get unanswered(): number {
    return this.failedWrites.length;
  }

  start(): void {
    const { writers, seed } = this.#options;
    this.#running = Promise.all(Array.from({ length: writers }, (_, n) => this.#write(n, seededRandom(seed + n))));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  /**
   * Reads every object that was ever written, with a quorum read. Returns the number of objects, and a mismatch for
   * each state or object that no write can have produced.
   */
  async verify(): Promise<{ readonly objects: number; readonly mismatches: readonly string[] }> {
    const { api, namespace } = this.#options;
    const mismatches: string[] = [];
    for (const key of this.#model.keys) {
      const problem = this.#model.recordRead(key, await this.#read(key));
      if (problem !== undefined) mismatches.push(problem);
    }
    for (const kind of KINDS) {
      const { items } = await api.list(`/api/v1/namespaces/${namespace}/${kind}`);
      const names = items.map(({ metadata }) => metadata.name).filter((name) => name.startsWith("churn-"));
      for (const name of names) {
        if (!this.#model.keys.includes(`${kind}/${name}`)) mismatches.push(`${kind}/${name}: no writer created it`);
      }
    }
    return { objects: this.#model.keys.length, mismatches };
  }

  async #write(writer: number, random: Random): Promise<void> {
    const { objectsPerWriter, pauseMs } = this.#options;
    while (!this.#isStopped) {
      const kind = KINDS[random.below(KINDS.length)] ?? "secrets";
      const key = `${kind}/churn-${String(writer)}-${String(random.below(objectsPerWriter))}`;
      // One change in four deletes the object, if it exists.
      await this.#change(key, kind, random.below(4) === 0 && this.#model.mayDelete(key));
      await sleep(pauseMs);
    }
  }

  async #change(key: string, kind: Kind, isDeletion: boolean): Promise<void> {
    if (!this.#model.isCertain(key)) return this.#resolveUncertainWrite(key);
    const current = this.#model.possibleStates(key)[0] ?? "absent";
    const content = `write ${String(++this.#writes)} `.padEnd(VALUE_BYTES, ".");
    const desired: StateOrAbsent = isDeletion && current !== "absent" ? "absent" : { content };
    const startMs = performance.now();
    try {
      this.#model.recordAcknowledged(key, await this.#send(key, kind, current, desired));
      this.#options.times.record(startMs, performance.now());
    } catch (error) {
      const failure = asFailure(error);
      if (failure.isUncertain) {
        const tookMs = performance.now() - startMs;
        this.failedWrites.push({ key, error: failure.message, startedAt: new Date(Date.now() - tookMs), tookMs });
        this.#model.recordUnanswered(key, desired);
      } else if (failure.status === NOT_FOUND || failure.status === CONFLICT) {
        // This failure is a violation, because the object has no other writer and its state was known.
        this.#recordViolation(
          `${key}: ${desired === "absent" ? "its deletion" : "its write"} over ${JSON.stringify(current).slice(0, 80)} was refused: ${failure.message}`,
        );
        this.#model.recordUnanswered(key, desired);
      }
      await sleep(RETRY_PAUSE_MS);
    }
  }

  async #send(key: string, kind: Kind, current: StateOrAbsent, desired: StateOrAbsent): Promise<StateOrAbsent> {
    const { api, namespace } = this.#options;
    const collectionPath = `/api/v1/namespaces/${namespace}/${kind}`;
    const name = objectName(key);
    if (desired === "absent") {
      await api.call("DELETE", `${collectionPath}/${name}`, { body: deleteOptions(current) });
      return "absent";
    }
    const body = objectBody(kind, name, desired.content, current);
    const written =
      current === "absent"
        ? await api.call("POST", collectionPath, { body })
        : await api.call("PUT", `${collectionPath}/${name}`, { body });
    this.acknowledgedVersions.push(written.metadata.resourceVersion);
    return { content: desired.content, resourceVersion: written.metadata.resourceVersion };
  }

  /**
   * Reads the state that an unanswered write left behind and continues from it. The next write carries the version that
   * was read.
   */
  async #resolveUncertainWrite(key: string): Promise<void> {
    try {
      const found = await this.#read(key);
      const problem = this.#model.recordRead(key, found);
      if (problem !== undefined) this.#recordViolation(problem);
      if (this.#model.isCertain(key)) return;
      // The unanswered write may still take effect, so overwrite the version that was read. Once the overwrite is
      // acknowledged, the earlier write cannot succeed.
      await this.#overwrite(key, found);
    } catch (error) {
      if (!(error instanceof KubeFailure)) throw error;
    }
    await sleep(RETRY_PAUSE_MS);
  }

  async #overwrite(key: string, found: StateOrAbsent): Promise<void> {
    const kind = KINDS.find((candidate) => key.startsWith(candidate)) ?? "secrets";
    const desired = { content: `write ${String(++this.#writes)} `.padEnd(VALUE_BYTES, ".") };
    try {
      this.#model.recordAcknowledged(key, await this.#send(key, kind, found, desired));
    } catch (error) {
      if (asFailure(error).isUncertain) this.#model.recordUnanswered(key, desired);
    }
  }

  async #read(key: string): Promise<StateOrAbsent> {
    const { api, namespace } = this.#options;
    for (;;) {
      try {
        return toObjectState(await api.call("GET", `/api/v1/namespaces/${namespace}/${key}`));
      } catch (error) {
        if (asFailure(error).status === NOT_FOUND) return "absent";
        await sleep(RETRY_PAUSE_MS);
      }
    }
  }

  #recordViolation(message: string): void {
    if (this.#violations.length < MAX_VIOLATIONS) this.#violations.push(message);
  }
}

function asFailure(error: unknown): KubeFailure {
  if (error instanceof KubeFailure) return error;
  throw error;
}

function objectName(key: string): string {
  return key.slice(key.indexOf("/") + 1);
}

function objectBody(kind: Kind, name: string, content: string, current: StateOrAbsent): unknown {
  const version = current === "absent" ? undefined : current.resourceVersion;
  const isSecret = kind === "secrets";
  return {
    apiVersion: "v1",
    kind: isSecret ? "Secret" : "ConfigMap",
    metadata: { name, ...(version !== undefined && { resourceVersion: version }) },
    data: { content: isSecret ? Buffer.from(content).toString("base64") : content },
  };
}

function deleteOptions(current: StateOrAbsent): unknown {
  const resourceVersion = current === "absent" ? undefined : current.resourceVersion;
  return { apiVersion: "v1", kind: "DeleteOptions", preconditions: { resourceVersion } };
}

function toObjectState({ kind, metadata, data }: KubeObject & { readonly kind?: string }): ObjectState {
  const value = data?.["content"] ?? "";
  const content = kind === "Secret" ? Buffer.from(value, "base64").toString() : value;
  return { content, resourceVersion: metadata.resourceVersion };
}
