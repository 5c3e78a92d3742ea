import { setTimeout as sleep } from "node:timers/promises";
import { seededRandom, type Random } from "../../../server/base/prng.ts";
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

/** Who writes how much, and where. */
export interface ChurnOptions {
  readonly api: KubeApi;
  readonly namespace: string;
  readonly seed: number;
  readonly writers: number;
  /** Each writer's own: nobody else writes them. */
  readonly objectsPerWriter: number;
  readonly pauseMs: number;
  readonly times: WriteTimes;
}

/**
 * Writers that create, change and delete ConfigMaps and Secrets, each its own, and remember every answer. What an unanswered
 * write did is settled by a quorum read; at the end every object is read once more.
 */
export class ObjectChurn {
  readonly #options: ChurnOptions;
  readonly #model = new ObjectModel();
  readonly #violations: string[] = [];
  #isStopped = false;
  #unanswered = 0;
  #running: Promise<unknown> = Promise.resolve();
  #writes = 0;

  constructor(options: ChurnOptions) {
    this.#options = options;
  }

  /** What no answer may say of an object that only its writer writes. */
  get violations(): readonly string[] {
    return this.#violations;
  }

  get unanswered(): number {
    return this.#unanswered;
  }

  start(): void {
    const { writers, seed } = this.#options;
    this.#running = Promise.all(Array.from({ length: writers }, (_, n) => this.#write(n, seededRandom(seed + n))));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  /** Reads every object that was ever written, at a quorum, and lists what nobody wrote. */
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
        if (!this.#model.keys.includes(`${kind}/${name}`)) mismatches.push(`${kind}/${name}: nobody wrote it`);
      }
    }
    return { objects: this.#model.keys.length, mismatches };
  }

  async #write(writer: number, random: Random): Promise<void> {
    const { objectsPerWriter, pauseMs } = this.#options;
    while (!this.#isStopped) {
      const kind = KINDS[random.below(KINDS.length)] ?? "secrets";
      const key = `${kind}/churn-${String(writer)}-${String(random.below(objectsPerWriter))}`;
      // An object that is there is deleted now and then.
      await this.#change(key, kind, random.below(4) === 0);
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
        this.#unanswered++;
        this.#model.recordUnanswered(key, desired);
      } else if (failure.status === NOT_FOUND || failure.status === CONFLICT) {
        // Nobody else writes it and its state was known.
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
    const name = nameOf(key);
    if (desired === "absent") {
      await api.call("DELETE", `${collectionPath}/${name}`, { body: deleteOptions(current) });
      return "absent";
    }
    const body = objectBody(kind, name, desired.content, current);
    const written =
      current === "absent"
        ? await api.call("POST", collectionPath, { body })
        : await api.call("PUT", `${collectionPath}/${name}`, { body });
    return { content: desired.content, resourceVersion: written.metadata.resourceVersion };
  }

  /** Reads what an unanswered write has left, and takes up from there: the next write names the version that was read. */
  async #resolveUncertainWrite(key: string): Promise<void> {
    try {
      const found = await this.#read(key);
      const problem = this.#model.recordRead(key, found);
      if (problem !== undefined) this.#recordViolation(problem);
      if (this.#model.isCertain(key)) return;
      // It may still take effect. A write over what was read decides: if it is acknowledged, the other one never will be.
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
        return stateOf(await api.call("GET", `/api/v1/namespaces/${namespace}/${key}`));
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

function nameOf(key: string): string {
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

function stateOf({ kind, metadata, data }: KubeObject & { readonly kind?: string }): ObjectState {
  const value = data?.["content"] ?? "";
  const content = kind === "Secret" ? Buffer.from(value, "base64").toString() : value;
  return { content, resourceVersion: metadata.resourceVersion };
}
